"""A node loses its own addresses and keeps its carrier, as while it waits for DHCP."""

from contextlib import contextmanager

import pytest
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_cluster import LabCluster
from tests.support.lab_router import ROUTER, web
from tests.support.repetitions import variants

IP = "192.168.100.1"


@pytest.fixture(scope="module")
def cluster(start_lab, tmp_path_factory):
    """The Pod is on n1, and n2 announces its address."""
    lab = start_lab(has_overlay=True)
    up = LabCluster(folder=tmp_path_factory.mktemp("kubectl"), kubeconfig=lab.kubeconfig, lab=lab)
    up.wait_members()
    lab.add_pod("web", "n1", labels={"app": "web"})
    preferred = {"weight": 100, "preference": {"matchLabels": {"kubernetes.io/hostname": "n2"}}}
    up.apply(pool("one", f"{IP}/32"), advertisement(preferredNodeSelectors=[preferred]), web("web"))
    up.wait_status("web", "n2")
    return up


@contextmanager
def unaddressed(cluster, name, *, keeps_ipv6):
    (node,) = (node for node in cluster.lab.status().nodes if node.name == name)

    def run(script):
        done = cluster.lab.exec(name, ["sh", "-ec", script])
        assert done.returncode == 0, done.stderr

    run(f"ip {'-4' if keeps_ipv6 else ''} address flush dev eth0 scope global")
    try:
        yield
    finally:
        run(f"ip address add {node.ipv4}/24 dev eth0; ip route add default via {ROUTER}")
        run(f"ip address replace {node.ipv6}/64 dev eth0")
        cluster.wait_members()
        wait_until("n2 alone answers", lambda: cluster.nodes_answering(IP) == {"n2"})


@pytest.mark.rule("L1")
def test_it_takes_no_address_from_a_healthy_node(cluster):
    with unaddressed(cluster, "n3", keeps_ipv6=False):
        alone = "ferrolb_gossip_members 1.0"
        wait_until("n3 has given the others up", lambda: alone in cluster.metrics("n3"))
        cluster.assert_answering(IP, "n2")


@pytest.mark.rule("L2")
@pytest.mark.parametrize("keeps_ipv6", variants(True, long=[False]))
def test_its_addresses_move_until_it_has_its_own_again(cluster, keeps_ipv6):
    with unaddressed(cluster, "n2", keeps_ipv6=keeps_ipv6):
        wait_until("another node answers", lambda: cluster.nodes_answering(IP) in ({"n1"}, {"n3"}))
        assert cluster.curl(IP)["pod"] == "web"
    assert cluster.curl(IP)["pod"] == "web"
