"""Speakers that announce addresses to a real router (FRR), the clients' only way to them.

These tests, and those of these rules in tests/rules.toml, cover the BGP subjects of MetalLB's
end-to-end suite:

- traffic policies, shared addresses, unavailable nodes: B-3 to B-5, B-18, B-20, B-21
- sessions: router id, AS numbers, timers: B-1, B-8, B-37, B-62, B-65, B-67 to B-69, B-74, B-75
- communities, local preference, aggregation, both families: B-6, B-14 to B-16, B-70
- selectors for peers, nodes and Services: B-7, B-9 to B-13
- routes from a neighbour are rejected: B-72
- changed configuration, ServiceBGPStatus, metrics: B-76, this file
- BFD: with routers (`tests/interop/test_bfd_routers.py`), in the lab (`tests/lab/test_bfd.py`)
- graceful restart, unnumbered peers: restarts (`tests/lab/test_bgp_restart.py`)
- extra FRR configuration: not supported: C-9
"""

import os
import shutil
from collections.abc import Iterator

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.frr_k8s_cluster import endpoints
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import FAR, N1, N2, ROUTER, RoutedCluster, web
from tests.support.routing import bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab

pytestmark = [
    pytest.mark.skipif(shutil.which("zebra", path="/usr/lib/frr") is None, reason="needs frr"),
    pytest.mark.skipif(os.getuid() != 0, reason="FRR needs a user of its own"),
]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RoutedCluster]:
    folder = tmp_path_factory.mktemp("lab")
    listening = ("--bgp-listen-port=179",)
    options = lab_options(name="bgp", root=folder, nodes=2, speaker_arguments=listening)
    with Lab.up(options) as lab:
        up = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.start_router()
        up.apply(
            pool("far", FAR),
            peer_object(address=ROUTER, myASN=64513, peerASN=64512),
            bgp_ad(),
        )
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        up.wait_sessions(N2)
        with up.judged(N1):  # only n2's speaker is ever struck
            yield up


@pytest.mark.rule("B-21", "B-72")
def test_clients_reach_a_service_through_the_router(cluster: RoutedCluster) -> None:
    before = cluster.node_routes("n1")
    cluster.apply(web("shared"))
    ip = cluster.wait_address("shared")
    cluster.wait_led(ip, "n1", "n2")
    # the router has sent each of them the route via the other
    assert cluster.node_routes("n1") == before
    assert cluster.pod_reached(ip) == "web-1"
    cluster.kubectl("delete", "service", "shared")
    cluster.wait_led(ip)


def test_a_renamed_peer_keeps_its_session(cluster: RoutedCluster) -> None:
    def told() -> set[str]:
        statuses = cluster.get("servicebgpstatuses", "-n=metallb-system")["items"]
        return {name for one in statuses for name in one.get("status", {}).get("peers", ())}

    cluster.apply(web("renamed"))
    ip = cluster.wait_address("renamed")
    cluster.wait_led(ip, "n1", "n2")
    before = cluster.sessions()
    for old, new in (("router", "twin"), ("twin", "router")):
        cluster.apply(peer_object(new, ROUTER, myASN=64513, peerASN=64512))
        cluster.kubectl("delete", "bgppeer", old, "-n=metallb-system")
        wait_until(f"{new} has the routes", lambda name=new: told() == {name})
        assert (cluster.sessions(), cluster.nodes_leading_to(ip)) == (before, {"n1", "n2"})
    cluster.kubectl("delete", "service", "renamed")
    cluster.wait_led(ip)


@pytest.mark.rule("B-78")
def test_a_missing_secret_is_told_from_one_of_another_type(cluster: RoutedCluster) -> None:
    def wait_summary(text: str) -> None:
        where = ("configurationstate", "speaker-n1", "-n=metallb-system")
        wait_until(text, lambda: text in cluster.get(*where)["status"].get("errorSummary", ""))

    cluster.apply(peer_object("signed", "10.99.0.8", passwordSecret={"name": "key"}))
    wait_summary('error: parsing peer signed secret ref not found for peer config "metallb-system"')
    literal = "--from-literal=password=word"
    cluster.kubectl("create", "secret", "generic", "key", literal, "-n=metallb-system")
    wait_summary('error: parsing peer signed secret type mismatch on "metallb-system"/"key"')
    cluster.kubectl("delete", "bgppeer/signed", "secret/key", "-n=metallb-system")


@pytest.mark.rule("B-3", "B-21")
def test_with_local_traffic_only_nodes_with_an_endpoint_lead_there(cluster: RoutedCluster) -> None:
    cluster.apply(web("local", externalTrafficPolicy="Local"))
    ip = cluster.wait_address("local")
    cluster.wait_led(ip, "n1")
    assert cluster.pod_reached(ip) == "web-1"


@pytest.mark.rule("B-85")
def test_traffic_leaves_a_node_whose_endpoint_terminates(cluster: RoutedCluster) -> None:
    def terminate(*nodes: str) -> None:
        ending = {"ready": False, "serving": True, "terminating": True}
        listed = [
            {"addresses": [ip], "nodeName": node, "conditions": ending if node in nodes else {}}
            for node, ip in (("n1", "10.244.1.9"), ("n2", "10.244.2.9"))
        ]
        cluster.apply({**endpoints("rollout"), "endpoints": listed})

    requested = {"metallb.io/address-pool": "rollout"}
    cluster.apply(
        pool("rollout", "192.168.100.40/32", autoAssign=False),
        advertisement("rollout", ipAddressPools=["rollout"]),
        service("rollout", annotations=requested, externalTrafficPolicy="Local", selector=None),
    )
    ip = cluster.wait_address("rollout")
    for ending, ready in (("n2", "n1"), ("n1", "n2")):
        terminate(ending)
        cluster.wait_led(ip, ready)
        wait_until(f"{ready} answers", lambda one=ready: cluster.nodes_answering(ip) == {one})
    # the terminating endpoint is better than a node without a session
    cluster.configure_router("bgp listen limit 1")
    cluster.on_router("vtysh", "-c", f"clear bgp {N2}")
    cluster.wait_led(ip, "n1")
    cluster.configure_router("no bgp listen limit")
    cluster.wait_led(ip, "n2")
    cluster.kubectl("delete", "service,endpointslice", "rollout")


def test_a_node_without_a_speaker_is_left_out_and_returns(cluster: RoutedCluster) -> None:
    cluster.apply(web("failover"))
    ip = cluster.wait_address("failover")
    cluster.wait_led(ip, "n1", "n2")
    cluster.lab.fault("kill", "n2")
    cluster.wait_led(ip, "n1")
    cluster.lab.heal("kill", "n2")
    cluster.wait_led(ip, "n1", "n2")


def test_metrics_and_state_say_so(cluster: RoutedCluster) -> None:
    lines = cluster.metrics("n1").splitlines()
    assert 'metallb_bgp_session_up{peer="10.99.0.2:179"} 1.0' in lines
    found = cluster.get("configurationstate", "speaker-n1", "-n=metallb-system")
    conditions = {one["type"]: one["status"] for one in found["status"]["conditions"]}
    assert conditions["ferrolb.io/bgpServed"] == "True"


def test_a_router_that_dials_has_its_session(cluster: RoutedCluster) -> None:
    """Where the speaker dials, nobody listens."""
    dialling = peer_object("dialling", "fd00:99::2", peerPort=1790, myASN=64513, peerASN=64512)
    cluster.apply(dialling)
    cluster.configure_router(
        "neighbor fd00:99::11 remote-as 64513",
        "address-family ipv6 unicast",
        "neighbor fd00:99::11 activate",
    )
    cluster.wait_sessions("fd00:99::11")
    cluster.configure_router("no neighbor fd00:99::11")
    cluster.kubectl("delete", "bgppeer", "dialling", "-n=metallb-system")


def test_bad_and_changed_peers_cost_no_other_session_and_no_address(cluster: RoutedCluster) -> None:
    second = peer_object("second", "fd00:99::2", myASN=64513, peerASN=64512)
    near = {"metallb.io/address-pool": "near"}
    cluster.apply(
        second,
        pool("near", "192.168.100.0/28", autoAssign=False),
        advertisement("near", ipAddressPools=["near"]),
        web("both-ways", annotations=near),
    )
    ip = cluster.wait_address("both-ways")
    cluster.wait_led(ip, "n1", "n2")
    owner = cluster.wait_owner(ip, among=("n1", "n2"))
    ours = ("fd00:99::11", "fd00:99::12")
    before = cluster.wait_sessions(N1, N2, *ours)

    second["spec"]["holdTime"] = "60s"
    no_router = peer_object("no-router", "10.99.0.9", myASN=64513, peerASN=64512)
    no_secret = peer_object("no-secret", "10.99.0.8", passwordSecret={"name": "none"})
    cluster.apply(second, no_router, no_secret, bgp_ad("no-community", communities=["none"]))

    def is_renewed() -> bool:
        now = cluster.sessions()
        return all(now.get(address) not in {None, before[address]} for address in ours)

    wait_until("the changed sessions are new", is_renewed)
    cluster.apply(web("afterwards"))
    cluster.wait_led(cluster.wait_address("afterwards"), "n1", "n2")
    after = cluster.sessions()
    assert [after[one] for one in (N1, N2)] == [before[one] for one in (N1, N2)]
    cluster.assert_answering(ip, owner)
