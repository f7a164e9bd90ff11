"""The objects of BGP together, as one node sees them."""

import base64
from typing import Any

import pytest
from tests.support.announcing import match
from tests.support.config_objects import community_object, legacy_object, pool_object
from tests.support.routing import bfd_object, bgp_ad, parse_routing, peer_object

from ferrolb.decisions.config import BgpConfig
from ferrolb.model import PoolName

HERE = {"rack": "1"}
WORD = "geheim"


def names(config: BgpConfig) -> list[str]:
    return [one.name for one in config.peers]


def paths(config: BgpConfig) -> list[tuple[str, str]]:
    return [(one.object.name, one.path) for one in config.errors]


def test_an_invalid_object_counts_as_it_was_last_accepted_and_the_others_apply() -> None:
    before = parse_routing(peer_object("a", "10.0.0.1"), bgp_ad(localPref=1))
    broken = (peer_object("a", "nonsense"), peer_object("b", "10.0.0.2"), bgp_ad(localPref=-1))
    after = parse_routing(*broken, after=before)
    assert names(after) == ["a", "b"]
    assert [one.local_pref for one in after.defaults] == [1]
    assert paths(after) == [("a", "spec.peerAddress"), ("ad", "spec.localPref")]
    assert names(parse_routing(*broken)) == ["b"]


def test_what_is_meant_for_other_nodes_is_no_error_here() -> None:
    elsewhere = [match(rack="2")]
    found = parse_routing(
        peer_object("a", "nonsense", nodeSelectors=elsewhere),
        bgp_ad(localPref=-1, nodeSelectors=elsewhere),
        labels=HERE,
    )
    assert (found.peers, found.defaults, found.errors) == ((), (), ())


@pytest.mark.rule("S-94", "B-62")
def test_a_node_has_one_session_to_a_router() -> None:
    first, second = peer_object("a"), peer_object("b", holdTime="9s")
    found = parse_routing(first, second)
    assert names(found) == ["a"]
    assert [name for name, _ in paths(found)] == ["b"]
    split = [
        peer_object(name, nodeSelectors=[match(rack=rack)])
        for name, rack in (("a", "1"), ("b", "2"))
    ]
    assert names(parse_routing(*split, labels=HERE)) == ["a"]
    assert parse_routing(*split, labels=HERE).errors == ()


@pytest.mark.rule("B-64")
def test_a_node_has_one_session_by_an_interface() -> None:
    wires = enumerate(zip("abc", "xyx", strict=True), 1)
    peers = [peer_object(name, "", interface=wire, myASN=asn) for asn, (name, wire) in wires]
    found = parse_routing(*peers)
    assert names(found) == ["a", "b"]
    assert [name for name, _ in paths(found)] == ["c"]


@pytest.mark.rule("B-76")
def test_a_bfd_profile_may_still_arrive() -> None:
    peer = peer_object(bfdProfile="fast")
    found = parse_routing(peer)
    assert [(one.path, one.transient) for one in found.errors] == [("spec.bfdProfile", True)]
    complete = parse_routing(peer, bfd_object("fast", receiveInterval=100), after=found)
    assert (names(complete), complete.errors) == (["router"], ())


def test_names_of_communities_are_known() -> None:
    found = parse_routing(bgp_ad(communities=["mine"]), community_object(mine="large:1:2:3"))
    assert [str(each) for one in found.defaults for each in one.communities] == ["1:2:3"]


def preferring(name: str, pref: int, **spec: Any) -> Any:
    return bgp_ad(name, localPref=pref, **spec)


@pytest.mark.rule("B-22")
@pytest.mark.parametrize(
    ("first", "second", "is_valid"),
    [
        ({}, {}, False),
        ({}, {"localPref": 100}, True),
        ({"nodeSelectors": [match(rack="1")]}, {"nodeSelectors": [match(rack="2")]}, True),
        ({"nodeSelectors": [match(rack="1")]}, {}, False),
        ({"peers": ["a"]}, {"peers": ["b"]}, True),
        ({"peers": ["a", "c"]}, {"peers": ["b", "c"]}, False),
        ({"peers": ["a"]}, {}, False),
        ({"aggregationLength": 28}, {}, True),
    ],
)
def test_one_router_cannot_be_given_two_preferences_for_one_prefix(
    first: Any, second: Any, is_valid: bool
) -> None:
    found = parse_routing(
        bgp_ad("a", **{"localPref": 100, **first}),
        bgp_ad("b", **{"localPref": 200, **second}),
        pools=[pool_object("pool", "10.20.30.0/24")],
        labels=HERE,
    )
    assert (found.errors == ()) is is_valid


def test_an_address_pool_brings_its_own_advertisements() -> None:
    pools = (
        legacy_object("old", "10.1.0.0/24", protocol="bgp", bgpAdvertisements=[{"localPref": 7}]),
        legacy_object("plain", "10.2.0.0/24", protocol="bgp"),
        legacy_object("arp", "10.3.0.0/24"),
    )
    found = parse_routing(*pools, bgp_ad(localPref=9))
    prefs = {
        name: [one.local_pref for one in found.advertisements_of(PoolName(name))]
        for name in ("old", "plain", "arp", "gone")
    }
    assert prefs == {"old": [7], "plain": [0], "arp": [], "gone": [9]}


@pytest.mark.rule("S-94")
@pytest.mark.parametrize(
    ("first", "second", "path"),
    [
        ({"routerID": "1.1.1.1"}, {"routerID": "2.2.2.2"}, "spec.routerID"),
        ({"routerID": "1.1.1.1"}, {}, "spec.routerID"),
        ({"myASN": 1}, {"myASN": 2}, "spec.myASN"),
        ({"peerPort": 179}, {"peerPort": 180, "peerAddress": "10.0.0.1"}, "spec.peerPort"),
    ],
)
def test_frr_has_one_identity_and_port_where_our_own_bgp_may_have_several(
    first: Any, second: Any, path: str
) -> None:
    peers = [peer_object("a", "10.0.0.1", **first), peer_object("b", "10.0.0.2")]
    peers[1]["spec"] |= second  # type: ignore[operator, assignment]
    assert paths(parse_routing(*peers, is_frr=True)) == [("b", path)]
    assert parse_routing(*peers).errors == ()


@pytest.mark.rule("B-63")
def test_in_another_vrf_frr_may_have_another_as() -> None:
    peers = [peer_object("a", myASN=1), peer_object("b", myASN=2, vrf="red")]
    assert names(parse_routing(*peers, is_frr=True)) == ["a", "b"]


def secret(name: str = "key", kind: str = "kubernetes.io/basic-auth", **data: str) -> Any:
    coded = {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}
    return {"kind": "Secret", "metadata": {"name": name}, "type": kind, "data": coded}


@pytest.mark.rule("B-68", "B-79")
def test_a_password_comes_from_its_secret_or_somebody_else_reads_that() -> None:
    peer = peer_object(passwordSecret={"name": "key"})
    (found,) = parse_routing(peer, secret(password=WORD), reads_secrets=True).peers
    assert found.password == WORD
    assert WORD not in repr(found)
    (found,) = parse_routing(peer, secret(password=WORD)).peers
    assert (found.password, found.password_secret) == ("", "key")


NO_KEY = 'password not specified in the secret "metallb-system"/"key"'
WRONG_TYPE = (
    'secret type mismatch on "metallb-system"/"key", type "kubernetes.io/basic-auth" is expected '
)


@pytest.mark.rule("B-78")
@pytest.mark.parametrize(
    ("secrets", "text", "is_transient"),
    [
        ([], 'secret ref not found for peer config "metallb-system"/"router"', True),
        ([secret(kind="Opaque", password=WORD)], WRONG_TYPE, False),
        ([secret(username="me")], NO_KEY, False),
        ([{**secret(), "data": {"password": "no base64"}}], NO_KEY, False),
        ([{**secret(), "data": {"password": "/w=="}}], NO_KEY, False),
    ],
)
def test_a_secret_without_a_password_is_an_error(
    secrets: Any, text: str, is_transient: bool
) -> None:
    peer = peer_object(passwordSecret={"name": "key"})
    found = parse_routing(peer, *secrets, reads_secrets=True)
    (error,) = found.errors
    context = "failed to parse peer router password secret"
    assert error.message == f"parsing peer router {text}\n{context}"
    assert error.transient is is_transient
    assert found.peers == ()


@pytest.mark.rule("B-80")
def test_an_empty_password_is_none() -> None:
    """Nobody looks for the Secret again, frr-k8s in another namespace neither."""
    peer = peer_object(passwordSecret={"name": "key", "namespace": "metallb-system"})
    found = parse_routing(peer, secret(password=""), reads_secrets=True)
    assert found == parse_routing(peer_object())


@pytest.mark.rule("S-93")
def test_an_ipv6_pool_that_nobody_advertises_disturbs_no_peer() -> None:
    pools = [pool_object("four", "10.20.30.0/24"), pool_object("six", "2001:db8::/64")]
    found = parse_routing(peer_object(), bgp_ad(ipAddressPools=["four"]), pools=pools, is_frr=True)
    assert (names(found), found.errors) == (["router"], ())
