"""Messages reach a speaker that UDP does not, and a detour costs nothing once it is needless."""

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ferrolb.protocols.codec import WireError
from ferrolb.protocols.records import Silent
from ferrolb.protocols.records.channel import Channel


def channels(*names):
    found = {name: Channel(name, first_sequence=0) for name in names}
    for name, channel in found.items():
        channel.detours.set_members(other for other in names if other != name)
    return found


def exchange(every, passes, *, now, sender="n1", to="n2"):
    """Send a message; return the seconds until it is acknowledged, and the packets."""
    every[sender].send(to, [Silent("n9")], now=now)
    sent = []
    for step in range(500):
        for name, channel in every.items():
            for packet in channel.datagrams_to_send(now=now + step / 100):
                sent.append(packet)
                if passes(name, packet):
                    every[packet.node].on_datagram(packet.data, now=now + step / 100)
        if every[sender].next_deadline() is None:
            return step / 100, sent
    return None, sent


@pytest.mark.parametrize(
    "passes",
    [lambda _, packet: packet.is_tcp, lambda name, packet: "n4" in {name, packet.node}],
    ids=["only TCP", "only through one of two others"],
)
def test_a_detour_is_found_kept_and_left(passes):
    every = channels("n1", "n2", "n3", "n4")
    assert 0.25 < exchange(every, passes, now=0)[0] < 1.5
    assert exchange(every, passes, now=10)[0] < 0.05
    exchange(every, lambda *_: True, now=20)
    _, sent = exchange(every, lambda *_: True, now=30)
    assert [packet.node for packet in sent if packet.data.startswith(b"FL")] == ["n2", "n1"]
    assert len(exchange(every, lambda *_: True, now=40)[1]) == 2


def by_turns(every, passes):
    """Return the exchanges of ten messages that n2 and n1 send each other by turns."""
    ways = enumerate(5 * [("n2", "n1"), ("n1", "n2")], start=1)
    return [exchange(every, passes, now=10 * turn, sender=a, to=b) for turn, (a, b) in ways]


def test_speakers_that_talk_by_turns_leave_a_needless_detour():
    every = channels("n1", "n2")
    exchange(every, lambda _, packet: packet.is_tcp, now=0)
    later = by_turns(every, lambda *_: True)[2:]
    assert not [packet for _, sent in later for packet in sent if packet.is_tcp]


@pytest.mark.parametrize("deaf", [{"n1"}, {"n2"}, {"n1", "n2"}], ids=["n1", "n2", "both"])
def test_only_the_first_message_waits_while_udp_is_blocked(deaf):
    def passes(_, packet):
        return packet.is_tcp or packet.node not in deaf

    every = channels("n1", "n2")
    exchange(every, passes, now=0)
    assert max(seconds for seconds, _ in by_turns(every, passes)) < 0.05


def test_a_silent_speaker_gets_one_connection_a_second():
    _, sent = exchange(channels("n1", "n2"), lambda *_: False, now=0)
    assert sum(packet.is_tcp for packet in sent) == 5


def test_a_speaker_outside_the_members_gets_no_detour():
    every = channels("n1", "n2", "n3")
    every["n1"].detours.set_members(["n3"])
    _, sent = exchange(every, lambda *_: False, now=0)
    assert {(packet.node, packet.data[:2]) for packet in sent} == {("n2", b"FL")}


@given(st.binary(max_size=40))
def test_nothing_is_passed_on_to_a_stranger(rest):
    every = channels("n1", "n2", "n3")
    _, via_n3 = every["n1"].detours.try_next("n2", b"")
    with suppress(WireError):
        every["n3"].on_datagram(via_n3.data[:10] + rest, now=0)
    assert every["n3"].datagrams_to_send(now=0) == []
