"""Layer 2 behind host firewalls, and through edits of a Service: an address keeps its node."""

import time
from contextlib import contextmanager
from ipaddress import ip_address

import pytest
from tests.support.checking import printed
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.explaining import explain
from tests.support.lab_cluster import LabCluster, lab_options

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Judge, Lab, holding

pytestmark = pytest.mark.rule("L1", "L2")

NODES = ("n1", "n2", "n3")
IPV4, IPV6 = "192.168.100.10", "fd00:100::10"
OWNER, SUCCESSOR, THIRD = elect(ip_address(IPV6), NODES, scores={})

ONLY_THE_GOSSIP = "icmp type echo-request limit rate over 1/second drop; tcp dport 10250 reject"


def web(*families):
    return service(
        "web",
        ports=({"port": 80, "targetPort": 8080},),
        selector={"app": "web"},
        ipFamilies=families,
        ipFamilyPolicy="RequireDualStack" if families[1:] else "SingleStack",
    )


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="firewalls", root=folder)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.judge = Judge(lab)
        up.wait_members()
        lab.add_pod("web", THIRD, labels={"app": "web"})
        up.apply(pool("main", f"{IPV4}/32", f"{IPV6}/128"), advertisement(), web("IPv6"))
        up.wait_status("web", OWNER)
        up.curl(IPV6)
        yield up


def explained(cluster):
    return explain("default/web", f"--kubeconfig={cluster.kubeconfig}").text


def status_metadata(cluster):
    [status] = cluster.get("servicel2statuses", "-n=metallb-system")["items"]
    return status["metadata"]


def run(cluster, node, *argv):
    done = cluster.lab.exec(node, argv)
    assert done.returncode == 0, done.stderr


@contextmanager
def firewall(cluster, rules):
    chain = f"chain input {{ type filter hook input priority 0; {rules}; }}"
    run(cluster, OWNER, "nft", f"table inet host {{ {chain}; }}")
    try:
        yield
    finally:
        run(cluster, OWNER, "nft", "delete table inet host")


@contextmanager
def unmoved(cluster):
    began = time.monotonic()
    with holding(cluster.lab, IPV6, 20) as held:
        yield
    claims = cluster.judge.witness.claims(began)
    assert {claim.node for claim in claims if claim.kind.is_claim} <= {OWNER}
    assert held.broken == 0


def test_a_service_that_gains_ipv4_keeps_its_node_and_its_status_says_why(cluster):
    assert elect(ip_address(IPV4), NODES, scores={})[0] != OWNER
    with unmoved(cluster):
        cluster.apply(web("IPv6", "IPv4"))
        cluster.wait_owner(IPV4, among={OWNER})
        wait_until(
            "its status has it",
            lambda: "annotations" in status_metadata(cluster),
        )
    metadata = status_metadata(cluster)
    assert metadata["annotations"] == {"ferrolb.io/election-key": IPV6}
    assert [owner["kind"] for owner in metadata["ownerReferences"]] == ["Pod", "Node"]
    assert f"{SUCCESSOR}, {THIRD}, if {OWNER} fails" in explained(cluster)


def test_status_names_a_limit_on_ping_and_a_restart_behind_it_moves_nothing(cluster):
    def is_named():
        return f"to {OWNER} is dropped or limited" in " ".join(printed(cluster, "status").split())

    with firewall(cluster, ONLY_THE_GOSSIP), unmoved(cluster):
        cluster.judge.fault("stop", OWNER)
        wait_until("status names the firewall", is_named)
        cluster.judge.heal("stop", OWNER)
        cluster.wait_members()


def test_explain_names_a_gossip_port_that_is_open_only_for_udp(cluster):
    def is_named():
        return "open for UDP and not for TCP" in " ".join(explained(cluster).split())

    with firewall(cluster, "tcp dport 7946 tcp flags syn drop"):
        wait_until("explain names the protocol", is_named, deadline_s=90)
    wait_until("the finding ends", lambda: not is_named())


def test_a_node_without_a_link_local_address_gives_up_ipv6_and_explain_says_why(cluster):
    run(cluster, OWNER, "ip", "-6", "address", "flush", "dev", "eth0", "scope", "link")
    cluster.wait_status("web", SUCCESSOR)
    cluster.assert_answering(IPV6, SUCCESSOR)
    wait_until("explain says why", lambda: "no usable link-local address" in explained(cluster))
