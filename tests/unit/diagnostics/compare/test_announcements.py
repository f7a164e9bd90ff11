"""The speakers' observer beside statuses that are right, wrong, stale or missing."""

from hashlib import sha256

import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, node, pool
from tests.support.observing import (
    NODES,
    Observed,
    announced,
    custom,
    endpoints,
    metallb_pod,
    routed,
    served,
    state,
)

from ferrolb.model import EXCLUDE_LABEL, MAINTENANCE_ANNOTATION

pytestmark = pytest.mark.rule("OBS-1")

IP = "10.0.0.1"
FIRST, SECOND, THIRD = sorted(NODES, key=lambda name: sha256(f"{name}#{IP}".encode()).digest())
WEB = [pool("a", "10.0.0.0/24"), served("web", IP), endpoints("web", *NODES)]
LAYER2 = [*WEB, advertisement(), announced("web", FIRST)]
LOCAL = served("web", IP, externalTrafficPolicy="Local")
DRAINING = [LOCAL, endpoints("web", SECOND, THIRD, terminating=[FIRST])]
ENDING = [LOCAL, endpoints("web", SECOND, THIRD, terminating=[FIRST], protocol="UDP")]
_WORKER = merge(endpoints("web", FIRST), {"metadata": {"name": "worker"}, "ports": []})
PORTLESS = [LOCAL, endpoints("web", SECOND, THIRD), _WORKER]
EXCLUDED = node(FIRST, **{EXCLUDE_LABEL: ""})
RESTING = {
    "kind": "Node",
    "metadata": {"name": FIRST, "annotations": {MAINTENANCE_ANNOTATION: "true"}},
}
WITH_ITS_IP = node(SECOND) | {"status": {"addresses": [{"type": "InternalIP", "address": IP}]}}
NEWEST = [metallb_pod("speaker", name, tag="v0.16.2") for name in (FIRST, SECOND, THIRD)]
PREFERRED = advertisement(
    preferredNodeSelectors=[{"weight": 1, "preference": {"matchLabels": {"id": SECOND}}}]
)


def speakers(*args, **options):
    return [metallb_pod("speaker", name, *args, **options) for name in NODES]


def peer(name, address):
    return custom("BGPPeer", name, spec={"myASN": 1, "peerASN": 1, "peerAddress": address})


def by_bgp(name="all", **spec):
    return custom("BGPAdvertisement", name, spec=spec)


BGP = [*WEB, peer("r", "10.1.0.1"), by_bgp(), *(routed("web", name, "r") for name in NODES)]


@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([], []),
        ([announced("web", SECOND)], ["node"]),
        ([announced("web", "")], ["node"]),
        ([endpoints("web")], ["node"]),
        ([LOCAL, endpoints("web", SECOND)], ["node"]),
        ([EXCLUDED], ["node"]),
        ([EXCLUDED, *speakers("--ignore-exclude-lb")], []),
        ([*speakers("--lb-class=x"), metallb_pod("controller", "n1", "--lb-class=x")], ["node"]),
        ([announced("web", FIRST, "eth0")], ["interfaces"]),
        ([advertisement(interfaces=["a", "b"]), announced("web", FIRST, "b", "a")], []),
        ([advertisement(interfaces=["a", "b"]), announced("web", FIRST, "a")], ["interfaces"]),
        ([advertisement(interfaces=["missing"]), announced("web", FIRST, "a", "missing")], []),
        (DRAINING, []),
        (ENDING, []),
        (PORTLESS, ["PORTLESS_POD"]),
        ([RESTING], ["HINDERED_NODE"]),
        ([WITH_ITS_IP], ["INTERNAL_IP"]),
        ([PREFERRED], ["NEWER_ELECTION"]),
        ([PREFERRED, *NEWEST], ["node"]),
        ([PREFERRED, *NEWEST, announced("web", SECOND)], []),
        ([*ENDING, RESTING, PREFERRED], ["TERMINATING"]),
        ([RESTING, PREFERRED, announced("web", THIRD)], ["node"]),
        ([state("speaker-n1", "bfd profiles section set")], ["NATIVE_MODE"]),
        ([state("speaker-n1", "peer r which has bfd echo enabled")], ["BFD_ECHO"]),
        ([state("speaker-n1", "secret ref not found for peer config")], []),
        ([EXCLUDED, state("speaker-n1", "other")], ["configuration", "INVALID_OBJECT"]),
    ],
)
def test_node_and_interfaces_are_compared_after_ten_seconds(objects, expected):
    world = Observed("speaker", *LAYER2, *objects)
    assert world.wait(9) == []
    assert world.wait(1) == expected


@pytest.mark.parametrize(
    "objects",
    [
        speakers(tag="v0.13.12"),
        speakers(tag="latest"),
        [metallb_pod("speaker", FIRST, tag="ferrolb")],
        [advertisement(), metallb_pod("speaker", FIRST, phase="Failed"), announced("web", FIRST)],
        [advertisement(interfaces=["missing"])],
    ],
)
def test_an_unknown_decision_is_not_called_the_same(objects):
    world = Observed("speaker", *WEB, *objects)
    assert world.wait() == []
    assert world.results("node") == {"not_comparable": 1}


@pytest.mark.parametrize(("phase", "expected"), [("Unknown", []), ("Running", ["node"])])
def test_a_takeover_may_come_a_minute_before_the_pod_shows_the_failure(phase, expected):
    world = Observed("speaker", *LAYER2)
    world.put(announced("web", SECOND))
    assert world.wait(55) == []
    world.put(metallb_pod("speaker", FIRST, phase=phase))
    assert world.wait() == expected


@pytest.mark.parametrize(("ready", "expected"), [("Unknown", []), ("False", ["node"])])
def test_a_speaker_that_was_unready_is_gone_once_its_kubelet_is_silent(ready, expected):
    def reporting(status):
        return node(FIRST) | {"status": {"conditions": [{"type": "Ready", "status": status}]}}

    starting = metallb_pod("speaker", FIRST)
    starting["status"]["conditions"] = [
        {"type": kind, "status": "False"} for kind in ("Ready", "ContainersReady")
    ]
    world = Observed("speaker", *LAYER2, starting, reporting("False"))
    world.put(announced("web", SECOND))
    assert world.wait(55) == []
    world.put(reporting(ready))
    assert world.wait() == expected


@pytest.mark.parametrize(("name", "expected"), [(FIRST, ["node"]), (THIRD, [])])
def test_an_observer_for_one_node_ignores_the_others(name, expected):
    assert Observed("speaker", *LAYER2, announced("web", SECOND), node=name).wait() == expected


@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([], []),
        ([routed("web", FIRST)], ["routes"]),
        ([routed("web", FIRST, "r", "s")], ["routes"]),
        ([by_bgp(peers=["s"])], ["routes"]),
        ([LOCAL, endpoints("web", SECOND)], ["routes"]),
        ([EXCLUDED], ["routes"]),
        ([EXCLUDED, metallb_pod("speaker", FIRST, phase="Failed")], []),
        ([peer("r", "fd00::1")], ["PEER_FAMILY"]),
        (DRAINING, []),
        (ENDING, []),
        (PORTLESS, ["PORTLESS_POD"]),
        ([*ENDING, routed("web", THIRD)], ["routes"]),
        ([RESTING], ["HINDERED_NODE"]),
    ],
)
def test_the_peers_of_each_node_are_compared(objects, expected):
    assert Observed("speaker", *BGP, *objects).wait(20) == expected


@pytest.mark.parametrize(("mode", "expected"), [("native", []), ("frr", ["routes"])])
def test_a_native_speaker_may_be_blocked_by_a_silent_router(mode, expected):
    assert Observed("speaker", *BGP, *speakers(bgp=mode), EXCLUDED).wait(19) == expected


@pytest.mark.parametrize(("ip", "expected"), [(IP, "SHARED_PREFIX"), ("10.0.0.2", "routes")])
def test_a_status_may_list_the_peer_of_a_service_with_the_same_prefix(ip, expected):
    other = served("x", ip)
    other["metadata"]["labels"] = {"to": "s"}
    world = Observed(
        "speaker",
        *BGP,
        other,
        endpoints("x", FIRST),
        peer("s", "10.1.0.2"),
        by_bgp(peers=["r"]),
        by_bgp("more", serviceSelectors=[{"matchLabels": {"to": "s"}}]),
        *(routed(name, on, "r", "s") for name in ("web", "x") for on in NODES),
    )
    assert world.wait() == [expected]


def frr(prefixes=(f"{IP}/32",), community="large:1:2:3", preferences=(7,)):
    out = {
        "allowed": {"prefixes": prefixes},
        "withCommunity": [{"community": community, "prefixes": prefixes}],
        "withLocalPref": [{"localPref": one, "prefixes": prefixes} for one in preferences],
    }
    routers = [{"neighbors": [{"address": "10.1.0.1", "toAdvertise": out}]}]
    return custom("FRRConfiguration", "metallb-n1", spec={"bgp": {"routers": routers}})


@pytest.mark.parametrize(
    ("configuration", "expected"),
    [
        (frr(), []),
        (frr(prefixes=[]), ["routes"]),
        (frr(prefixes=[f"{IP}/32", "10.0.0.0/24"]), ["routes"]),
        (frr(community="1:2"), ["routes"]),
        (frr(preferences=[8]), ["routes"]),
        (frr(preferences=[5, 7]), ["LOCAL_PREF"]),
    ],
)
def test_prefixes_are_compared_with_frr_k8s(configuration, expected):
    tagged = by_bgp(communities=["large:1:2:3"], localPref=7)
    world = Observed("speaker", *BGP, *speakers(bgp="frr-k8s"), tagged, frr())
    world.put(configuration)
    assert world.wait() == expected
    assert world.ledger.obstacles() == ["a node has no readable FRRConfiguration"]
