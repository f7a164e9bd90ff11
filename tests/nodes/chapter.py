"""The demo's Services on real nodes, asked from outside."""

import importlib.resources

from tests.nodes.conftest import PATIENCE
from tests.support.cluster import wait_until
from tests.support.lab_cluster import LabCluster

from ferrolb.sandbox.demo.steps import STEPS

_DNS = "172.31.249.8"
_PROXY_RULES = ["nft", "list", "table", "ip", "kube-proxy"]


def follow_chapter(cluster: LabCluster) -> None:
    """Do what the requirement's chapter says, and check that each address reaches its Pods."""
    manifests = importlib.resources.files("ferrolb.sandbox.demo") / "manifests"
    for step in STEPS:
        cluster.apply((manifests / step.manifest).read_text(encoding="utf-8"))
        for name, address in step.addresses:
            cluster.wait_address(name, address)
        for name, message in step.refused:
            cluster.wait_event(name, "AllocationFailed", message)
    cluster.kubectl("wait", "pods", "--all", "--for=condition=Ready", PATIENCE)

    assert cluster.curl("192.168.100.5")["pod"] in {"service-a", "service-b"}
    assert cluster.curl("192.168.100.20", port=8080)["pod"] == "specific-address"
    for port in (80, 443):
        assert cluster.curl("172.31.249.7", port=port)["pod"] in {"web-a", "web-b"}
    assert cluster.curl(_DNS, port=53)["pod"] == "dns"

    # A datagram is sent once, and kube-proxy may write that Service's rules a second later.
    owner = cluster.wait_owner(_DNS)
    wait_until(
        f"the proxy of {owner} has the UDP Service",
        lambda: f"{_DNS} . udp . 53 : goto" in cluster.lab.exec(owner, _PROXY_RULES).stdout,
    )
    assert cluster.ask_by_udp(_DNS, port=53)["pod"] == "dns"
