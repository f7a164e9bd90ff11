"""Nodes that come back, with a Pod network like Flannel's. The only Pod is on n2."""

import json

import pytest
from tests.support.checking import printed
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_cluster import SHORT_GRACE
from tests.support.lab_router import HAS_ROUTER, N1, N2, ROUTER, RoutedCluster, web
from tests.support.routing import bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab, LabOptions

pytestmark = pytest.mark.skipif(not HAS_ROUTER, reason="needs frr, and root")

IPS = ("192.168.100.10", "fd00:100::10")
"""n1 wins their election."""
ROUTED = "198.51.100.1"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    options = LabOptions(
        name="return", nodes=2, root=folder, has_overlay=True, speaker_arguments=SHORT_GRACE
    )
    with Lab.up(options) as lab:
        up = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.start_router()
        lab.add_pod("web", "n2", labels={"app": "web"})
        up.apply(
            pool("near", f"{IPS[0]}/32", f"{IPS[1]}/128"),
            pool("far", f"{ROUTED}/32"),
            advertisement("near", ipAddressPools=["near"]),
            bgp_ad(ipAddressPools=["far"]),
            peer_object("router", ROUTER, myASN=64513, peerASN=64512, connectTime="1s"),
            web("near", ipFamilyPolicy="RequireDualStack"),
            web("far", annotations={"metallb.io/address-pool": "far"}),
        )
        up.wait_members()
        wait_served_by(up, "n1")
        yield up


def run(cluster, host, script):
    done = cluster.lab.exec(host, ["sh", "-ec", script])
    assert done.returncode == 0, done.stderr


def explain(cluster, *words):
    return printed(cluster, "explain", *words)


def wait_served_by(cluster, node):
    cluster.wait_status("near", node)
    cluster.wait_led(ROUTED, node, "n2")
    assert [cluster.curl(ip)["pod"] for ip in IPS] == ["web", "web"]


def test_a_node_draws_no_traffic_until_its_pod_network_is_there(cluster):
    cluster.lab.fault("kill", "n1")
    cluster.lab.fault("no-overlay", "n1")
    wait_served_by(cluster, "n2")
    cluster.lab.heal("kill", "n1")
    cluster.wait_sessions(N1)
    for subject in (("node", "n1"), ("service", "default/far")):
        wait_until(
            "explain says why", lambda s=subject: "cannot reach the Pods" in explain(cluster, *s)
        )
    cluster.assert_answering(IPS[0], "n2")
    assert cluster.nodes_leading_to(ROUTED) == {"n2"}
    cluster.lab.heal("no-overlay", "n1")
    wait_served_by(cluster, "n1")


def test_a_speaker_does_not_wait_where_the_default_route_leads_to_the_pods(cluster):
    run(cluster, "router", f"ip route add 10.244.2.0/24 via {N2}")
    run(cluster, "router", "ip route add fd00:244:2::/64 via fd00:99::12")
    cluster.lab.fault("no-overlay", "n1")
    cluster.lab.fault("stop", "n1")
    wait_served_by(cluster, "n2")
    waits = cluster.lab.log("speaker-n1").count("other nodes are preferred")
    cluster.lab.heal("stop", "n1")
    wait_served_by(cluster, "n1")
    assert cluster.lab.log("speaker-n1").count("other nodes are preferred") == waits


def test_the_gossip_heals_when_a_node_gets_another_address(cluster):
    new = "10.99.0.77"
    run(cluster, "n1", f"ip address delete {N1}/24 dev eth0; ip address add {new}/24 dev eth0")
    run(cluster, "n1", f"ip route replace default via {ROUTER}")
    joins = cluster.lab.log("speaker-n2").count("node joined")
    status = json.dumps({"status": {"addresses": [{"type": "InternalIP", "address": new}]}})
    cluster.kubectl("patch", "node", "n1", "--subresource=status", "--type=merge", "-p", status)
    wait_until("n2 finds n1", lambda: cluster.lab.log("speaker-n2").count("node joined") > joins)
    cluster.wait_members()
    cluster.wait_status("near", "n1")
    cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
    cluster.wait_status("near", "n2")
    assert cluster.curl(IPS[0])["pod"] == "web"
