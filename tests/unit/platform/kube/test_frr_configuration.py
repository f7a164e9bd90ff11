"""The configuration for frr-k8s, compared with objects of MetalLB's speaker."""

from ipaddress import ip_address
from typing import Any

import pytest
from tests.support.announcing import match
from tests.support.routing import bfd_object, bgp_ad, parse_routing, peer_object
from tests.unit.platform.kube.frr_neighbors import IP, N1, neighbor, spec_of

from ferrolb.platform.kube import FrrNode

TIMERS = {"holdTime": "30s", "keepaliveTime": "10s"}


def test_the_object_is_that_of_metallbs_speaker() -> None:
    spec = spec_of(peer_object(**TIMERS), bgp_ad(localPref=100, communities=["64512:100"]))
    prefixes = [f"{IP}/32"]
    assert spec == {
        "bgp": {
            "routers": [
                {
                    "asn": 64512,
                    "neighbors": [
                        {
                            "address": "10.99.0.1",
                            "asn": 64513,
                            "disableMP": False,
                            "dualStackAddressFamily": False,
                            "holdTime": "30s",
                            "keepaliveTime": "10s",
                            "passwordSecret": {},
                            "port": 179,
                            "toAdvertise": {
                                "allowed": {"mode": "filtered", "prefixes": prefixes},
                                "withCommunity": [{"community": "64512:100", "prefixes": prefixes}],
                                "withLocalPref": [{"localPref": 100, "prefixes": prefixes}],
                            },
                            "toReceive": {"allowed": {"mode": "filtered"}},
                        }
                    ],
                    "prefixes": prefixes,
                }
            ]
        },
        "nodeSelector": {"matchLabels": {"kubernetes.io/hostname": "n1"}},
        "raw": {},
    }


def test_the_object_has_the_name_that_metallb_gives_it() -> None:
    assert FrrNode(node=N1, peers=(), routes={}).name == "metallb-n1"


@pytest.mark.rule("B-1")
def test_without_services_the_session_stays_and_without_peers_nothing_does() -> None:
    assert neighbor(peer_object()) == {
        "address": "10.99.0.1",
        "asn": 64513,
        "disableMP": False,
        "dualStackAddressFamily": False,
        "passwordSecret": {},
        "port": 179,
        "toAdvertise": {"allowed": {"mode": "filtered"}},
        "toReceive": {"allowed": {"mode": "filtered"}},
    }
    assert spec_of(bgp_ad())["bgp"] == {}


@pytest.mark.rule("B-66", "B-67")
@pytest.mark.parametrize(
    ("given", "wanted"),
    [
        ({"password": "geheim"}, {"password": "geheim", "passwordSecret": {}}),
        (
            {"passwordSecret": {"name": "key", "namespace": "metallb-system"}},
            {"passwordSecret": {"name": "key", "namespace": "metallb-system"}},
        ),
        ({"holdTime": "90s"}, {"holdTime": "1m30s", "keepaliveTime": "30s"}),
        ({"holdTime": "0s", "keepaliveTime": "0s"}, {"holdTime": "0s", "keepaliveTime": "0s"}),
        ({"connectTime": "10s"}, {"connectTime": "10s"}),
        ({"ebgpMultiHop": True}, {"ebgpMultiHop": True}),
        ({"enableGracefulRestart": True}, {"enableGracefulRestart": True}),
        ({"peerPort": 1790}, {"port": 1790}),
        ({"sourceAddress": "10.0.0.5"}, {"sourceaddress": "10.0.0.5"}),
        ({"localASN": 65000}, {"localASN": 65000}),
        ({"dualStackAddressFamily": True}, {"dualStackAddressFamily": True}),
        ({"disableMP": True}, {"disableMP": True}),
        (
            {"holdTime": "3500ms", "keepaliveTime": "3200ms"},
            {"holdTime": "3.5s", "keepaliveTime": "3.2s"},
        ),
        # FRR reads at most 65535 s, and nothing at all where one line is wrong
        ({"holdTime": "20h"}, {"holdTime": "18h12m15s", "keepaliveTime": "6h40m0s"}),
    ],
)
def test_each_field_of_a_peer_is_handed_on(given: Any, wanted: Any) -> None:
    plain = neighbor(peer_object(), bgp_ad())
    found = neighbor(peer_object(**given), bgp_ad())
    assert {key: value for key, value in found.items() if plain.get(key) != value} == {
        key: value for key, value in wanted.items() if plain.get(key) != value
    }


def test_peers_without_address_or_as_number() -> None:
    peer = peer_object(address="", interface="eth1", dynamicASN="external")
    del peer["spec"]["peerASN"]  # type: ignore[union-attr, arg-type, call-overload]
    found = neighbor(peer)
    assert (found["interface"], found["dynamicASN"]) == ("eth1", "external")
    assert not found.keys() & {"address", "asn"}


@pytest.mark.rule("B-47")
def test_two_advertisements_of_one_prefix_are_one_prefix_with_all_that_they_say() -> None:
    told_once = neighbor(
        peer_object(),
        bgp_ad("a", communities=["1:1"], localPref=9),
        bgp_ad("b", communities=["2:2"], localPref=9),
    )["toAdvertise"]
    prefixes = [f"{IP}/32"]
    assert told_once == {
        "allowed": {"mode": "filtered", "prefixes": prefixes},
        "withCommunity": [{"community": one, "prefixes": prefixes} for one in ("1:1", "2:2")],
        "withLocalPref": [{"localPref": 9, "prefixes": prefixes}],
    }


def test_communities_of_both_kinds_are_sorted_as_text() -> None:
    found = neighbor(peer_object(), bgp_ad(communities=["large:1:2:3", "9:1", "10:1"]))
    written = [one["community"] for one in found["toAdvertise"]["withCommunity"]]
    assert written == ["10:1", "9:1", "large:1:2:3"]


@pytest.mark.rule("B-63")
def test_a_vrf_is_a_router_of_its_own_with_its_own_prefixes() -> None:
    red = peer_object("red", "10.99.0.1", vrf="red", myASN=64999)
    routers = spec_of(peer_object(), red, bgp_ad(peers=["red"]))["bgp"]["routers"]
    found = [(one["asn"], one.get("vrf"), one.get("prefixes")) for one in routers]
    assert found == [(64512, None, None), (64999, "red", [f"{IP}/32"])]


@pytest.mark.rule("B-44")
def test_bfd_profiles_are_there_used_or_not_in_order() -> None:
    spec = spec_of(
        peer_object(bfdProfile="b"),
        bfd_object("b", receiveInterval=100, echoMode=True),
        bfd_object("a", minimumTtl=250, detectMultiplier=5),
    )
    (router,) = spec["bgp"]["routers"]
    assert router["neighbors"][0]["bfdProfile"] == "b"
    assert spec["bgp"]["bfdProfiles"] == [
        {
            "name": "a",
            "detectMultiplier": 5,
            "minimumTtl": 250,
            "echoMode": False,
            "passiveMode": False,
        },
        {"name": "b", "receiveInterval": 100, "echoMode": True, "passiveMode": False},
    ]


LOCAL, SOURCE = 65000, "10.0.0.5"


@pytest.mark.parametrize("local", [64512, 64513])
def test_an_as_number_that_frr_would_refuse_is_left_out(local: int) -> None:
    assert "localASN" not in neighbor(peer_object(localASN=local))


def forms_of(*objects: Any, addresses: tuple[str, ...] = ()) -> list[Any]:
    """Return what is written in turn until frr-k8s accepts it: extras, and BFD profiles."""
    bgp = parse_routing(*objects)
    node = FrrNode(
        node=N1,
        peers=bgp.peers,
        bfd_profiles=bgp.bfd_profiles,
        addresses=frozenset(map(ip_address, addresses)),
    )
    found = []
    for form in node.forms():
        spec: Any = node.spec(form)["bgp"]
        (one,) = spec["routers"][0]["neighbors"]
        extras = {
            key: one[key] for key in ("sourceaddress", "localASN", "disableMP") if one.get(key)
        }
        intervals = [len(profile.keys() & INTERVALS) for profile in spec.get("bfdProfiles", [])]
        found.append((extras, *intervals))
    return found


INTERVALS = {"receiveInterval", "transmitInterval", "echoInterval"}


@pytest.mark.rule("B-90")
def test_what_metallb_leaves_out_is_left_out_too_where_frr_k8s_wants_that() -> None:
    source, local = {"sourceaddress": SOURCE}, {"localASN": LOCAL}
    assert forms_of(peer_object()) == [({},)]
    assert forms_of(peer_object(localASN=LOCAL)) == [(local,), ({},)]
    peer = peer_object(sourceAddress=SOURCE)
    assert forms_of(peer, addresses=(SOURCE,)) == [(source,), ({},)]
    both = peer_object(sourceAddress=SOURCE, localASN=LOCAL)
    found = forms_of(both, addresses=(SOURCE,))
    assert found == [({**source, **local},), (source,), (local,), ({},)]


@pytest.mark.rule("B-90")
def test_what_an_earlier_release_wrote_is_written_where_frr_k8s_wants_that() -> None:
    assert forms_of(peer_object(), bfd_object()) == [({}, 0), ({}, 3)]
    assert forms_of(peer_object(disableMP=True)) == [({"disableMP": True},), ({},)]
    every = bfd_object(receiveInterval=300, transmitInterval=300, echoInterval=50)
    assert forms_of(peer_object(), every) == [({}, 3)]
    # the node does not have this address, so FRR could not connect from it
    lost = forms_of(peer_object(sourceAddress=SOURCE))
    assert lost == [({},), ({"sourceaddress": SOURCE},)]


@pytest.mark.rule("B-42")
def test_the_order_of_the_objects_does_not_matter() -> None:
    peers = [peer_object(name, f"10.99.0.{name}") for name in "123"]
    ads = [bgp_ad("x", communities=["1:1"]), bgp_ad("y", nodeSelectors=[match()])]
    assert spec_of(*peers, *ads) == spec_of(*reversed([*peers, *ads]))
