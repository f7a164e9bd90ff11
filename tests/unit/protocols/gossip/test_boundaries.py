"""Timers and limits at their boundaries, with the values of memberlist and of the manual."""

from dataclasses import replace
from itertools import pairwise

import pytest
from tests.support.gossip_network import address_of
from tests.support.lone_member import STRANGER, LoneMember, alive, suspect

from ferrolb.protocols.gossip import LAN, WAN, LeaveDone
from ferrolb.protocols.gossip.framing import OpenedDatagram, compressed
from ferrolb.protocols.gossip.messages import (
    Ack,
    IndirectPing,
    Nack,
    Ping,
    User,
    encode_message,
    encode_stream_message,
)

QUIET = replace(LAN, probe_interval_s=0, gossip_interval_s=0, push_pull_interval_s=0)
"""No rounds of memberlist's own, so that a test sees only its subject."""


def member_of(size, settings=QUIET, **options):
    member = LoneMember(settings, **options)
    member.say(*map(alive, range(2, size + 1)))
    return member


def moments(member, until):
    """Yield the time after each deadline."""
    while (due := member.machine.next_deadline()) is not None and due <= until:
        member.until(due)
        yield due


def pauses(times):
    return [round(later - earlier, 3) for earlier, later in pairwise(times)]


@pytest.mark.parametrize(("profile", "interval_s", "fanout"), [(LAN, 0.2, 3), (WAN, 0.5, 4)])
def test_the_pace_of_gossip(profile, interval_s, fanout):
    member = member_of(10, replace(profile, probe_interval_s=0))
    sent = {now: len(member.machine.datagrams_to_send()) for now in moments(member, 2 * interval_s)}
    assert (pauses(sent), [*sent.values()]) == ([interval_s], [fanout, fanout])


@pytest.mark.parametrize(("profile", "interval_s", "timeout_s"), [(LAN, 30, 10), (WAN, 60, 30)])
def test_the_pace_of_push_pull(profile, interval_s, timeout_s):
    member = member_of(2, replace(profile, probe_interval_s=0))
    machine = member.machine
    times = [
        now for now in moments(member, 200) if machine.streams_to_open() or machine.stream_writes()
    ]
    assert pauses(times)[:2] == [timeout_s, interval_s - timeout_s]


@pytest.mark.parametrize(("profile", "timeout_s"), [(LAN, 0.5), (WAN, 3)])
def test_a_nack_follows_the_probe_timeout(profile, timeout_s):
    member = LoneMember(profile)
    member.say(IndirectPing(sequence=1, node="x", target=address_of(9), wants_nack=True))
    nack = (STRANGER, Nack(sequence=1))
    assert [now for now in moments(member, 5) if nack in member.heard()] == [timeout_s]


@pytest.mark.parametrize(
    ("profile", "size", "accusers", "timeout_s"),
    [
        (LAN, 3, "a", 4),
        (LAN, 4, "a", 24),
        (LAN, 10, "abc", 4),
        (LAN, 100, "abc", 8),
        (WAN, 3, "a", 30),
    ],
)
def test_when_a_suspect_is_declared_dead(profile, size, accusers, timeout_s):
    member = member_of(size, replace(profile, gossip_interval_s=0))
    member.say(*(suspect(2, accuser) for accuser in accusers))
    for _ in moments(member, 60):
        if member.state(2) is None:
            break
        member.say(*(Ack(sequence=m.sequence) for _, m in member.heard() if isinstance(m, Ping)))
    assert member.now == timeout_s


def test_leaving_ends_after_a_second_at_the_latest():
    member = member_of(2)
    member.machine.leave(now=0.0)
    assert [LeaveDone() in member.until(now) for now in (0.99, 1)] == [False, True]


def test_urgent_news_goes_to_256_members_four_times_20_ms_apart():
    member = member_of(300)
    member.machine.describe(b"news", is_urgent=True, now=0.0)
    sent = {0: len(member.heard())} | {
        round(now, 3): len(member.heard()) for now in moments(member, 1)
    }
    assert sent == dict.fromkeys([0, 0.02, 0.04, 0.06], 256)


@pytest.mark.parametrize("keyed", [False, True])
def test_datagrams_are_filled_up_to_1400_bytes(keyed):
    settings, sizes = replace(QUIET, has_compression=False, verify_incoming=False), set()
    for padding in range(100):
        member = member_of(5, settings, keyed=keyed)
        member.say(
            alive(6, meta=bytes(450)), alive(7, meta=bytes(450)), alive(8, meta=bytes(padding))
        )
        member.say(Ping(sequence=1, node="n1"), source=address_of(2))
        sizes.update(len(datagram.payload) for datagram in member.machine.datagrams_to_send())
    assert max(sizes) == 1400


@pytest.mark.parametrize(
    ("datagram_with", "most"),
    [
        pytest.param(lambda n: encode_message(alive(2, node="n" * n)), 253, id="name"),
        pytest.param(lambda n: encode_message(alive(2, meta=bytes(n))), 512, id="metadata"),
        pytest.param(
            lambda n: b"\3\x82\xa4Node\xa1n\xabIncarnation\xcf" + n.to_bytes(8),
            2**32 - 1,
            id="incarnation",
        ),
        pytest.param(lambda n: b"\2\x81\xa5SeqNo\xcf" + n.to_bytes(8), 2**32 - 1, id="sequence"),
        pytest.param(lambda n: compressed(b"\x08" * n), 65_536, id="inflated"),
        pytest.param(lambda n: b"\2\xde" + n.to_bytes(2) + b"\xa1k\0" * n, 32, id="fields"),
    ],
)
def test_the_largest_value_is_read_and_the_next_is_refused(datagram_with, most):
    assert OpenedDatagram(datagram_with(most)).drops == []
    assert OpenedDatagram(datagram_with(most + 1)).drops == ["too_large"]


def test_100_pings_are_relayed_in_any_second():
    member, relayed = LoneMember(QUIET), []
    for now in (5, 5.99, 6):
        member.until(now)
        member.say(*[IndirectPing(sequence=1, node="x", target=address_of(9))] * 101)
        relayed.append(len(member.heard()))
    assert relayed == [100, 0, 100]


def test_128_connections_for_user_messages_get_a_second_to_open():
    member = LoneMember(QUIET)
    for _ in range(129):
        member.machine.send_user_by_tcp(STRANGER, b"x", now=0.0)
    assert len(member.machine.streams_to_open()) == 128
    assert {now: len(member.machine.stream_writes()) for now in moments(member, 20)} == {1: 128}
    assert not member.machine.drops


def test_a_refused_lifeline_is_retried_with_pauses_that_double_up_to_30_seconds():
    member, times = LoneMember(QUIET), []
    member.machine.keep_lifelines(lambda _: True)
    member.say(alive(2))
    for now in moments(member, 100):
        for request in member.machine.streams_to_open():
            times.append(now)
            member.machine.on_stream_closed(request.stream, now=now)
    assert (times[0], pauses(times)) == (0.2, [0.25, 0.5, 1, 2, 4, 8, 16, 30, 30])


def test_64_hellos_in_the_released_format_get_a_proof_and_the_next_a_goodbye():
    member, challenge = LoneMember(QUIET), bytes(range(16))
    member.machine.keep_lifelines(lambda _: True)
    for number in range(2, 2 + 65):
        member.say(alive(number, node=f"a{number}"))
        hello = User(data=b"ferrolb lifeline 1 " + challenge + f"a{number}".encode())
        stream = member.machine.on_stream_accepted(address_of(number), now=0.0)
        member.machine.on_stream_bytes(stream, encode_stream_message(hello), now=0.0)
    *proofs, goodbye = member.machine.stream_writes()
    incarnation = member.incarnation().to_bytes(4)
    assert [(each.data[:16], each.data[48:]) for each in proofs] == 64 * [(challenge, incarnation)]
    assert (goodbye.data, goodbye.close) == (b"\0", True)


@pytest.mark.parametrize(("incarnation", "lifelines"), [(4, set()), (5, {"a"})])
def test_a_proof_from_an_earlier_incarnation_makes_no_lifeline(incarnation, lifelines):
    member = LoneMember(QUIET)
    machine = member.machine
    machine.keep_lifelines(lambda _: True)
    member.say(alive(2, 5, node="a"))
    stream = machine.on_stream_accepted(address_of(2), now=0.0)
    hello = User(data=b"ferrolb lifeline 1 " + bytes(16) + b"a")
    machine.on_stream_bytes(stream, encode_stream_message(hello), now=0.0)
    challenge = machine.stream_writes()[0].data[16:32]
    machine.on_stream_bytes(stream, challenge + bytes(32) + incarnation.to_bytes(4), now=0.0)
    assert machine.lifelines == lifelines


def port_checker():
    member = LoneMember(QUIET)
    member.machine.check_ports(lambda: {"n2": address_of(2)})
    member.machine.start(now=0.0)
    return member


def test_ports_are_checked_every_six_seconds():
    member = port_checker()
    assert [now for now in moments(member, 15) if member.heard()] == [2, 8, 14]


def test_a_port_is_reported_after_four_rounds_of_two_seconds():
    member, pings = port_checker(), {}
    for now in moments(member, 20):
        if member.machine.blocked_transports:
            break
        acks = [Ack(sequence=ping.sequence) for _, ping in member.heard()]
        member.say(*acks)
        pings[now] = len(acks)
    assert pings == {2: 1, 4: 5, 6: 5, 8: 5}
