"""What is said of a configuration for BGP."""

from typing import TYPE_CHECKING

import pytest
from tests.support.routing import parse_routing, peer_object

from ferrolb.decisions.config import frr_endpoints, frr_k8s_condition, native_condition

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonObject

PEERS = parse_routing(peer_object()).peers


def test_nothing_is_said_where_nothing_asks_for_bgp():
    assert native_condition((), left=()) is None
    assert frr_k8s_condition((), is_installed=False) is None


def test_the_speaker_serves_bgp():
    said = native_condition(PEERS, left=())
    assert (said.type, said.is_true) == ("ferrolb.io/bgpServed", True)


def test_graceful_restart_and_unnumbered_peers_are_served():
    peers = parse_routing(
        peer_object("tor", enableGracefulRestart=True),
        peer_object("wire", address="", interface="eth1"),
    ).peers
    assert native_condition(peers, left=()).is_true


FREE = "kubectl delete frrconfigurations.frrk8s.metallb.io -n metallb-system metallb-n1"


def left(*neighbors: JsonObject, **router: Json) -> JsonObject:
    """Return what an earlier speaker wrote for frr-k8s."""
    routers: list[Json] = [{"asn": 64512, "neighbors": [*neighbors], **router}]
    return {
        "metadata": {"namespace": "metallb-system", "name": "metallb-n1"},
        "spec": {"bgp": {"routers": routers}},
    }


def test_routes_that_are_left_are_named_with_the_command_that_ends_them():
    said = native_condition(PEERS, left=[left({"address": "10.99.0.9", "port": 179})])
    assert "FRRConfiguration metallb-system/metallb-n1 is left from" in said.message
    assert "goes on announcing the routes in it" in said.message
    assert said.message.endswith(FREE)


def test_peers_that_frr_k8s_still_talks_to_are_named_with_the_command_that_frees_them():
    said = native_condition(PEERS, left=[left({"address": "10.99.0.1"})])
    assert (said.is_true, said.reason) == (False, "BGPNotServed")
    assert "so the speaker does not: BGPPeer router; to have it do so: " in said.message
    assert said.message.endswith(FREE)


def test_what_frr_k8s_talks_to_is_read_whatever_the_object_looks_like():
    found = frr_endpoints(
        [
            left({"address": "10.99.0.1"}, {"interface": "eth1", "port": 1179}, vrf="red"),
            left("nonsense", {"port": 179}),
            {"spec": {"bgp": {"routers": [7]}}},
            {"spec": "unreadable"},
            None,
        ]
    )
    assert found == {("10.99.0.1", 179, "red"), ("eth1", 1179, "red")}


def extras(text: str) -> JsonObject:
    return {
        "metadata": {"namespace": "metallb-system", "name": "bgpextras"},
        "data": {"extras": text},
    }


@pytest.mark.rule("C-9")
def test_raw_configuration_for_frr_is_named_as_without_effect():
    for said in (
        native_condition(PEERS, left=(), extras=[extras("router bgp 64512")]),
        frr_k8s_condition(PEERS, is_installed=True, extras=[extras("router bgp 64512")]),
    ):
        assert not said.is_true
        assert said.message.startswith("ConfigMap metallb-system/bgpextras has no effect: ")
    assert native_condition(PEERS, left=(), extras=[extras(""), {"data": 7}, None]).is_true


def test_frr_k8s_serves_bgp_if_it_is_there():
    assert frr_k8s_condition(PEERS, is_installed=True).is_true
    missing = frr_k8s_condition(PEERS, is_installed=False)
    assert not missing.is_true
    assert "install frr-k8s" in missing.message
