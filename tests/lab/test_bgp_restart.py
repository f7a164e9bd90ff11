"""Replaced speakers, unnumbered peers, MED and prepending, as FRR and BIRD see them.

Besides the lab's network, the router has two cables with only link-local addresses, the same on
both: `p2p` to n1 for iBGP, and `uplink` to n2 for eBGP.
"""

import os
import re
import sys
import time
from collections.abc import Iterator
from typing import Any

import pytest
from tests.lab.bgp_network import FOUR, OURS, P2P_NODE, P2P_ROUTER, SIX, Network, only, unnumbered
from tests.peers.bgp_routers import Bird, Frr
from tests.support.cluster import pool, service, wait_until
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import FAR, N1, ROUTER, web
from tests.support.repetitions import variants
from tests.support.routing import bfd_object, bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab
from ferrolb.speaker.bgp.component import SESSIONS_S

pytestmark = [
    pytest.mark.skipif(Frr.is_missing() or Bird.is_missing(), reason="needs frr and bird2"),
    pytest.mark.skipif(os.getuid() != 0, reason="FRR needs a user of its own"),
]

DETECTION_S = 3
"""Of BFD: 300 ms times 10, which also holds on a busy machine."""


@pytest.fixture(scope="module", params=variants("frr", long=["bird"]))
def lab(request: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="restart", root=folder, nodes=2)) as up:
        is_frr = request.param == "frr"
        network = Network(folder=folder, kubeconfig=up.kubeconfig, lab=up, is_frr=is_frr)
        network.start_router()
        up.add_pod("web-1", "n1", labels={"app": "web"})
        ports = [
            {"name": one.lower(), "protocol": one, "port": 80, "targetPort": 8080}
            for one in ("TCP", "UDP")
        ]
        network.apply(
            pool("far", FAR, f"{SIX}/124"),
            bgp_ad(),
            bfd_object("patient", detectMultiplier=10),
            service("web", ports=ports, ipFamilyPolicy="RequireDualStack"),
        )
        for ip in (FOUR, SIX):
            network.wait_forwarding(ip)
        yield network


@pytest.fixture
def network(lab: Network) -> Iterator[Network]:
    """Each test ends with the check that deleted peers leave no route."""
    yield lab
    lab.kubectl("delete", "bgppeers", "--all", OURS)
    lab.wait_both_led()


@pytest.mark.rule("B-111")
def test_a_rolling_update_without_graceful_restart_loses_no_request(network: Network) -> None:
    """By UDP: a TCP connection breaks if the router moves it to another node.

    By IPv4: BIRD deletes an IPv6 route from the kernel before it adds the new one.
    """
    network.connect()
    with network.losing_no_request("udp", FOUR):
        for node, other in (("n1", "n2"), ("n2", "n1")):
            network.lab.fault("stop", node)
            network.wait_both_led(other)
            network.lab.heal("stop", node)
            network.wait_both_led("n1", "n2")


@pytest.mark.rule("C-5", "C-8", "B-66")
def test_replacing_all_speakers_at_once_withdraws_no_route(network: Network) -> None:
    """By UDP too: when a session returns, the router may put its next hops in another order."""
    network.apply(web("outdated", ipFamilyPolicy="RequireDualStack"))
    network.connect(enableGracefulRestart=True, bfdProfile="patient")
    network.wait_address("outdated")
    status = network.get("service", "outdated")["status"]
    outdated = [one["ip"] for one in status["loadBalancer"]["ingress"]]
    for ip in outdated:
        network.wait_led(ip, "n1", "n2")
    network.wait_bfd(4)
    shown = network.ask(frr=f"show bgp neighbors {N1}", bird="show protocols all")
    assert re.search("Remote GR Mode: Restart|AF preserved: ipv4", shown)
    with network.losing_no_route(), network.losing_no_request("udp", FOUR, SIX):
        for node in ("n1", "n2"):
            network.lab.fault("stop", node)
        network.kubectl("delete", "service", "outdated")
        time.sleep(DETECTION_S)
        assert [network.nodes_leading_to(ip) for ip in outdated] == [{"n1", "n2"}] * 2
        for node in ("n1", "n2"):
            network.lab.heal("stop", node)
        for ip in outdated:
            network.wait_led(ip)  # by End-of-RIB, so all four sessions are back
        network.wait_bfd(4)


@pytest.mark.rule("C-5")
def test_a_cordoned_node_leaves_no_route_behind(network: Network) -> None:
    network.kubectl("cordon", "n2")
    network.connect(enableGracefulRestart=True)
    network.lab.fault("stop", "n2")
    network.wait_both_led("n1")
    network.kubectl("uncordon", "n2")
    network.lab.heal("stop", "n2")


@pytest.mark.rule("B-113")
def test_med_and_prepending_reach_the_router(network: Network) -> None:
    def paths() -> str:
        return network.ask(frr=f"show bgp ipv4 unicast {FOUR}", bird=f"show route {FOUR}/32 all")

    network.apply(bgp_ad("backup", nodeSelectors=[only("n2")]))
    network.connect()
    annotate = ("annotate", "bgpadvertisement", "backup", OURS)
    network.kubectl(*annotate, "ferrolb.io/med=77", "ferrolb.io/as-path-prepend=2")
    network.wait_both_led("n1")
    assert re.search(r"(metric|med:) 77\b", paths())
    assert re.search(r"\D 64513 64513 64513\n", paths())
    network.kubectl(*annotate, "ferrolb.io/med-", "ferrolb.io/as-path-prepend-")
    network.wait_both_led("n1", "n2")


@pytest.mark.rule("C-8", "B-112")
def test_an_unnumbered_peer_with_bfd_gets_both_families(network: Network) -> None:
    network.apply(unnumbered("p2p", peerASN=64512, bfdProfile="patient"))
    network.wait_both_led(f"{P2P_NODE}%p2p")
    network.wait_bfd(1)
    neighbor = network.ask(frr="show bgp neighbors p2p", bird="show protocols all bgp1")
    assert re.search(rf"(remote router ID|Neighbor ID:) +{N1}\b", neighbor)
    shown = network.lab.exec("n1", (sys.executable, "-m", "ferrolb", "bgp")).stdout
    assert f"{P2P_ROUTER}%p2p" in shown
    missing = 'interface \\"p2p\\" does not exist'
    wait_until("n2 reports the cause", lambda: missing in network.lab.log("speaker-n2"))


@pytest.mark.rule("B-112")
def test_an_unnumbered_peer_is_found_again_at_another_address(network: Network) -> None:
    network.apply(unnumbered("uplink", myASN=64513, peerASN=0, dynamicASN="external"))
    network.wait_both_led(f"{P2P_NODE}%uplink")
    assert network.pod_reached(FOUR) == "web-1"
    network.on_router("ip", "link", "set", "uplink", "down")
    down = r"interface \"uplink\" is down"
    wait_until("n2 reports the cause", lambda: down in network.lab.log("speaker-n2"))
    network.wait_both_led()
    network.on_router("ip", "address", "add", "fe80::3/64", "dev", "uplink", "nodad")
    network.on_router("ip", "link", "set", "uplink", "up")
    network.wait_both_led(f"{P2P_NODE}%uplink")


@pytest.mark.rule("B-111")
@pytest.mark.parametrize("lab", ["frr"], indirect=True)
def test_a_speaker_waits_for_its_routers_but_becomes_ready_without_them(network: Network) -> None:
    network.apply(peer_object("closed", ROUTER, peerPort=9))
    network.lab.fault("kill", "n2")
    began = time.monotonic()
    network.lab.heal("kill", "n2")
    ask = ("curl", "-fsS", "http://127.0.0.1:17472/readyz")
    wait_until("n2 is ready", lambda: network.lab.exec("n2", ask).returncode == 0)
    assert time.monotonic() - began >= SESSIONS_S  # load can only make it longer


@pytest.mark.parametrize("lab", ["frr"], indirect=True)  # BIRD's `bfd graceful` keeps them
def test_bfd_removes_the_routes_of_a_dead_node_despite_graceful_restart(network: Network) -> None:
    """The last test of its lab: n2 stays dead."""
    network.connect(enableGracefulRestart=True, bfdProfile="patient")
    network.wait_bfd(4)
    network.lab.fault("port-down", "n2")
    network.wait_both_led("n1")
