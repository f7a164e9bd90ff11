"""Graceful restart and router discovery, byte by byte."""

from ipaddress import IPv6Address

import pytest
from tests.support.bgp_peers import NODE_HOPS, node
from tests.support.bgp_table import message

from ferrolb.protocols.bgp import (
    Cease,
    Dial,
    Drop,
    Peer,
    SessionEnded,
    State,
    is_router_advertisement,
)

WITH_N, WITHOUT_N, MALFORMED = "4002 4078", "4002 0078", "4003 407800"


def establish(peer: Peer, events: list, capability: str) -> bytes:
    """Answer as a router with this capability; return the node's OPEN."""
    (connection,) = (one.connection for one in events if isinstance(one, Dial))
    peer.on_connected(connection, NODE_HOPS, now=0)
    own = peer.data_to_send(connection, now=0)
    offered = bytes.fromhex(f"0200 {capability}")
    head = bytes.fromhex("04 fc00 0000 0a000002") + bytes((len(offered) + 2, 2, len(offered)))
    peer.on_bytes(connection, message(1, head + offered) + message(4), now=0)
    assert peer.state is State.ESTABLISHED
    return own


def established(capability: str, *, is_enabled: bool = True) -> Peer:
    peer = node(is_graceful_restart=is_enabled)
    establish(peer, peer.start(now=0), capability)
    return peer


def last_words(events: list) -> str:
    (drop,) = (one for one in events if isinstance(one, Drop))
    return drop.last[19:].hex()


def test_only_the_first_session_has_the_restart_bit():
    peer = node(is_graceful_restart=True)
    assert bytes.fromhex("4006 c078 00010180") in establish(peer, peer.start(now=0), WITH_N)
    assert last_words(peer.reset(Cease.BFD_DOWN, now=0)) == "0609060a"
    assert bytes.fromhex("4006 4078 00010180") in establish(peer, peer.on_deadline(now=1), WITH_N)


def test_without_graceful_restart_the_capability_has_no_family_flag_or_time():
    peer = node()
    assert bytes.fromhex("4002 0000 41") in establish(peer, peer.start(now=0), WITH_N)
    assert not peer.lacks_restart


@pytest.mark.rule("C-5")
@pytest.mark.parametrize(("capability", "expected"), [(WITH_N, "06040178"), (WITHOUT_N, "")])
def test_a_restart_sends_a_reason_only_if_the_routes_outlast_it(capability, expected):
    peer = established(capability)
    assert last_words(peer.suspend("x", now=1)) == expected
    assert peer.next_deadline() is None


@pytest.mark.rule("C-5")
@pytest.mark.parametrize(
    ("capability", "is_enabled", "expected"),
    [
        (WITH_N, True, "06090603"),
        (WITH_N, False, "0603"),
        (WITHOUT_N, True, "0603"),
        (MALFORMED, True, "0603"),
        ("", True, "0603"),
    ],
)
def test_a_hard_reset_is_sent_only_if_both_sides_know_it(capability, is_enabled, expected):
    peer = established(capability, is_enabled=is_enabled)
    assert last_words(peer.stop(subcode=Cease.PEER_DECONFIGURED, now=1)) == expected


@pytest.mark.parametrize("is_enabled", [True, False])
def test_with_graceful_restart_the_router_closes_first_so_that_it_reads_the_reason(is_enabled):
    events = established(WITH_N, is_enabled=is_enabled).stop(subcode=Cease.PEER_DECONFIGURED, now=1)
    assert [one.peer_closes_first for one in events if isinstance(one, Drop)] == [is_enabled]


@pytest.mark.parametrize(
    ("body", "text"),
    [("0609 0602 0178", "Administrative Shutdown (6/2): x"), ("0609 06", "Hard Reset (6/9)")],
)
def test_the_reason_inside_a_hard_reset_is_reported(body, text):
    events = established(WITH_N).on_bytes(1, message(3, bytes.fromhex(body)), now=1)
    assert [str(one.received) for one in events if isinstance(one, SessionEnded)] == [text]


ADVERTISEMENT = "8600 0000 40 00 0708 00000000 00000000"


@pytest.mark.parametrize(
    ("packet", "source", "hop_limit", "is_valid"),
    [
        (ADVERTISEMENT, "fe80::1", 255, True),
        (ADVERTISEMENT + "0101 020000000001", "fe80::1", 255, True),
        (ADVERTISEMENT, "fe80::1", 254, False),
        (ADVERTISEMENT, "fd00::1", 255, False),
        (ADVERTISEMENT[:-2], "fe80::1", 255, False),
        ("8601" + ADVERTISEMENT[4:], "fe80::1", 255, False),
        (ADVERTISEMENT + "0100 020000000001", "fe80::1", 255, False),
        (ADVERTISEMENT + "0102 020000000001", "fe80::1", 255, False),
    ],
)
def test_only_valid_advertisements_from_the_link_count(packet, source, hop_limit, is_valid):
    data = bytes.fromhex(packet)
    assert is_router_advertisement(data, IPv6Address(source), hop_limit=hop_limit) is is_valid
