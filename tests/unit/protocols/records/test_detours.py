"""Messages reach a speaker that UDP does not, and a detour costs nothing once it is needless."""

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ferrolb.protocols.codec import WireError
from ferrolb.protocols.records import Channel, Silent


def channels(*names):
    found = {name: Channel(name, first_sequence=0) for name in names}
    for name, channel in found.items():
        channel.detours.set_members(other for other in names if other != name)
    return found


def exchange(every, passes, *, now):
    """Send from n1 to n2; return the seconds until it is acknowledged, and the packets."""
    every["n1"].send("n2", [Silent("n9")], now=now)
    sent = []
    for step in range(500):
        for name, channel in every.items():
            for packet in channel.datagrams_to_send(now=now + step / 100):
                sent.append(packet)
                if passes(name, packet):
                    every[packet.node].on_datagram(packet.data, now=now + step / 100)
        if every["n1"].next_deadline() is None:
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


def test_a_silent_speaker_gets_one_connection_a_second():
    _, sent = exchange(channels("n1", "n2"), lambda *_: False, now=0)
    assert sum(packet.is_tcp for packet in sent) == 5


def test_an_older_speaker_gets_only_what_it_can_read():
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
