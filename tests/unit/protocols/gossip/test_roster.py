"""Which node is a member, after what was said of it."""

from ipaddress import IPv6Address

import pytest
from tests.support.gossip_network import address_of
from tests.support.lone_member import LoneMember, alive, dead, entry, suspect

from ferrolb.protocols.gossip import (
    GossipSettings,
    MemberJoined,
    MemberLeft,
    MemberState,
    MemberUpdated,
    SocketAddress,
)
from ferrolb.protocols.gossip.messages import Alive, PushPull


def test_join_is_reported_once_and_changed_metadata_as_update():
    member = LoneMember()
    assert [type(e) for e in member.say(alive(2), alive(2))] == [MemberJoined]
    assert member.say(alive(2, 2)) == []
    assert [type(e) for e in member.say(alive(2, 3, meta=b"m"))] == [MemberUpdated]
    assert member.say(alive(2, 2, meta=b"old")) == []


def test_suspect_stays_a_member_until_its_timeout():
    member = LoneMember(GossipSettings(probe_interval_s=0, suspicion_mult=4))
    member.say(alive(2), suspect(2))
    assert member.state(2) is MemberState.SUSPECT
    assert [type(e) for e in member.until(0.01)] == [MemberLeft]


def test_alive_with_a_higher_incarnation_refutes_a_suspicion():
    member = LoneMember()
    member.say(alive(2), suspect(2), alive(2, 1))
    assert member.state(2) is MemberState.SUSPECT
    member.say(alive(2, 2))
    assert member.state(2) is MemberState.ALIVE
    member.say(suspect(2, incarnation=1))
    assert member.state(2) is MemberState.ALIVE


def test_confirmations_shorten_a_suspicion_and_each_sender_counts_once():
    settings = GossipSettings(has_tcp_pings=False, probe_interval_s=1.0)
    member = LoneMember(settings)
    member.say(*(alive(n) for n in range(2, 7)))
    member.machine._prober.stop()
    member.say(suspect(2, "a"), suspect(2, "a"), suspect(2, "b"))
    assert member.until(11.3) == []
    assert [type(e) for e in member.until(11.4)] == [MemberLeft]
    member.say(suspect(3, "a"), suspect(3, "b"), suspect(3, "c"), suspect(3, "d"))
    assert [type(e) for e in member.until(11.4 + 4.001)] == [MemberLeft]


def test_death_and_leaving_end_a_membership_once():
    member = LoneMember()
    member.say(alive(2), alive(3))
    first = member.say(dead(2), dead(2), dead(3, "n3"))
    assert [(e.member.name, e.member.state) for e in first if isinstance(e, MemberLeft)] == [
        ("n2", MemberState.DEAD),
        ("n3", MemberState.LEFT),
    ]
    assert member.say(alive(2, 1), dead(2, incarnation=0)) == []
    assert [type(e) for e in member.say(alive(2, 2))] == [MemberJoined]


def test_a_dead_member_may_outbid_its_death_from_another_address():
    member = LoneMember()
    member.say(alive(2), dead(2))
    (event,) = member.say(alive(2, 2, address=address_of(77)))
    assert event.member.address == address_of(77)


def test_known_name_with_another_address_is_a_conflict():
    member = LoneMember()
    moved = alive(2, 5, address=address_of(77))
    assert [type(e) for e in member.say(alive(2), moved)] == [MemberJoined]
    member.say(dead(2))
    assert member.say(alive(2, 1, address=address_of(77))) == []
    assert member.machine.drops == {"address_conflict": 2}
    member.say(alive(2, 2), dead(2, "n2", incarnation=2))
    (event,) = member.say(alive(2, 1, address=address_of(77)))
    assert isinstance(event, MemberJoined)
    assert event.member.address == address_of(77)


@pytest.mark.parametrize(
    "versions",
    [
        b"",
        b"\1\5\2",
        bytes([0, 5, 2, 0, 0, 0]),
        bytes([1, 0, 2, 0, 0, 0]),
        bytes([5, 4, 4, 0, 0, 0]),
    ],
)
def test_alive_with_bad_protocol_versions_is_ignored(versions):
    member = LoneMember()
    assert member.say(alive(2, versions=versions)) == []
    assert member.machine.drops == {"bad_version": 1}


def test_port_0_and_ipv4_mapped_addresses_are_normalized():
    member = LoneMember()
    member.say(alive(2, address=SocketAddress(address_of(2).ip, 0)))
    mapped = IPv6Address(f"::ffff:{address_of(3).ip}")
    member.say(alive(3, address=SocketAddress(mapped, 7946)))
    assert [m.address for m in member.machine.members][1:] == [address_of(2), address_of(3)]


@pytest.mark.parametrize(
    "accusation",
    [suspect(1, incarnation=4), dead(1, incarnation=4), alive(1, 4), alive(1, 4, meta=b"m")],
)
def test_accusation_is_refuted_with_a_higher_incarnation(accusation):
    member = LoneMember()
    member.say(alive(2), accusation)
    assert member.incarnation() == 5
    assert member.machine.health_score == 1
    member.until(0.3)
    sent = {m.incarnation for _, m in member.heard() if isinstance(m, Alive) and m.node == "n1"}
    assert sent == {5}


def test_own_messages_are_not_refuted():
    member = LoneMember()
    member.say(alive(1), alive(1, 0), suspect(1, incarnation=0))
    assert member.incarnation() == 1
    member.say(alive(1, 9, address=address_of(9)))
    assert member.machine.drops == {"address_conflict": 1}


def test_own_incarnation_with_other_metadata_is_refuted():
    member = LoneMember()
    member.say(alive(1, 1, meta=b"former"))
    assert member.incarnation() == 2


def test_incarnation_does_not_overflow():
    member = LoneMember()
    member.say(suspect(1, incarnation=2**32 - 1))
    assert member.incarnation() == 2**32 - 1


def test_suspicion_of_an_unknown_node_is_dropped():
    member = LoneMember()
    member.say(suspect(5), dead(5))
    assert member.machine.drops == {"unknown_node": 2}


def test_push_pull_merge_treats_dead_as_suspect_and_believes_left():
    member = LoneMember()
    member.say(alive(2), alive(3), alive(4))
    entries = (entry(2, 2), entry(3, 1), entry(4, 3), entry(5, 9))
    events, _ = member.serve(PushPull(is_join=False, entries=entries))
    assert [member.state(n) for n in (2, 3, 4, 5)] == [MemberState.SUSPECT] * 2 + [None] * 2
    assert [type(e) for e in events] == [MemberLeft]
    assert member.machine.drops == {"malformed": 1}


def test_dead_members_get_gossip_for_a_while():
    member = LoneMember()
    member.say(alive(2), dead(2))
    member.until(1.0)
    assert address_of(2) in {to for to, _ in member.heard()}
    member.until(40)
    assert len(member.machine._roster) == 1
    member.say(dead(2))
    assert member.machine.drops == {"unknown_node": 1}
