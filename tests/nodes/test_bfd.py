"""BFD and graceful restart in real Pods: the image, a read-only root, only NET_RAW, a rollout."""

import json
import re
from collections.abc import Iterator

import pytest
from tests.lab.bgp_network import FOUR, OURS, Network, only, unnumbered
from tests.nodes.conftest import IMAGE, MANIFEST, node_options, wait_installed
from tests.support.cluster import pool, wait_until
from tests.support.lab_router import FAR, ROUTER, web
from tests.support.repetitions import IS_LONG
from tests.support.routing import bfd_object, bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab

pytestmark = [
    pytest.mark.alone,
    pytest.mark.skipif(not IS_LONG, reason="left to `make test-manifests`"),
]


@pytest.fixture
def network(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    """Two real nodes with FerroLB's manifest, and FRR as their router."""
    folder = tmp_path_factory.mktemp("bfd")
    with Lab.up(node_options(name="bfd", root=folder, nodes=2, images=(IMAGE,))) as lab:
        up = Network(folder=folder, kubeconfig=lab.kubeconfig, lab=lab, is_frr=True)
        up.start_router()
        up.set_router_bfd(is_on=True)
        up.kubectl("apply", "-f", str(MANIFEST))
        wait_installed(up)
        yield up


def test_routes_outlast_a_rollout_and_go_when_a_node_dies(network: Network) -> None:
    spec = {"bfdProfile": "patient", "enableGracefulRestart": True}
    network.lab.add_pod("web-1", "n1", labels={"app": "web"})
    network.apply(pool("far", FAR), web("web"))
    network.wait_forwarding(FOUR)
    network.apply(
        bfd_object("patient", detectMultiplier=10, echoMode=True, echoInterval=300),
        peer_object(address=ROUTER, myASN=64513, peerASN=64512, connectTime="1s", **spec),
        unnumbered("p2p", peerASN=64512, nodeSelectors=[only("n1")], **spec),
        bgp_ad(peers=["router"]),
    )
    network.wait_led(FOUR, "n1", "n2")
    network.wait_bfd(3)

    with network.losing_no_route(), network.losing_no_request("tcp", FOUR):
        network.kubectl("rollout", "restart", "daemonset/speaker", OURS)
        wait_installed(network)
        network.wait_bfd(3)

    show = ("exec", "daemonset/speaker", OURS, "--", "ferrolb", "bgp", "-o", "json")
    returned = re.compile(r'"echoPacketInput": ?[1-9]')
    wait_until("echo packets return", lambda: returned.search(network.kubectl(*show)))
    log = network.kubectl("logs", "-l=component=speaker", "--tail=-1", OURS)
    assert [line for line in log.splitlines() if json.loads(line)["level"] == "error"] == []

    network.lab.fault("port-down", "n2")
    network.wait_led(FOUR, "n1")  # without BFD it would take the hold time and the restart time
