"""The lists of connections between nodes, and the pace of tickles. Kernels judge the segments."""

from collections import Counter
from random import Random

from hypothesis import given
from hypothesis import strategies as st

from ferrolb.protocols.records.entries import MAX_DATAGRAM_BYTES
from ferrolb.protocols.tickles import (
    MAX_CONNECTIONS,
    TURN_S,
    Connection,
    OwnList,
    PeerLists,
    TickleQueue,
    is_list,
)


def connections(count, *, first=0):
    """Every other one has IPv6."""
    sizes = {number: (4, 16)[number % 2] for number in range(first, first + count)}
    return [Connection(b"\1" * size, 6443, n.to_bytes(size), 40000) for n, size in sizes.items()]


def told(turns, *, loss=0.0):
    """Return what a peer knows after turns, each with the connections that are open then."""
    own, peer, random = OwnList(), PeerLists(), Random(1)
    for number, some in enumerate(turns):
        datagrams = own.datagrams_to_send(some)
        assert len(datagrams) <= 20
        for data in datagrams:
            assert is_list(data)
            assert len(data) <= MAX_DATAGRAM_BYTES
            if random.random() >= loss:
                peer.on_datagram("n1", data, now=number * TURN_S)
    return set(peer.take(lambda _: True))


def test_the_longest_list_takes_four_seconds_and_a_new_connection_goes_first():
    old, new = connections(MAX_CONNECTIONS - 1), connections(1, first=10**6)
    assert told([old] * 8) == {*old}
    assert {*new} < told([old, old + new])


def test_a_lost_datagram_is_made_up_for():
    assert told([connections(500)] * 10, loss=0.3) == {*connections(500)}


def test_a_closed_connection_is_forgotten_but_not_the_list_of_a_silent_node():
    both = connections(2)
    assert told([both] + [both[1:]] * 21) == {both[1]}
    assert told([both] + [[]] * 100) == {*both}


def test_no_list_grows_beyond_its_limit():
    turns = [connections(2 * MAX_CONNECTIONS, first=number * 10**5) for number in range(10)]
    assert len(told(turns)) == MAX_CONNECTIONS


@given(st.sampled_from([b"", b"\4", b"\x10"]), st.binary(max_size=64))
def test_any_datagram_gives_connections_that_can_be_tickled(size, rest):
    peer, queue = PeerLists(), TickleQueue()
    peer.on_datagram("n1", b"FC" + size + rest, now=0.0)
    queue.add(peer.take(lambda _: True), now=0.0)
    assert all(len(tickle.encode()) == 20 for tickle in queue.tickles_to_send(now=0.0))


def test_each_connection_gets_three_tickles_at_a_bounded_rate():
    queue, now, sent, seconds = TickleQueue(), 0.001, Counter(), Counter()
    queue.add(connections(5000), now=now)
    while (now := queue.next_deadline()) is not None:
        if now < 1.0:
            queue.add(connections(5000), now=now)
        tickles = queue.tickles_to_send(now=now) + queue.tickles_to_send(now=now)
        sent.update(tickle.connection for tickle in tickles)
        seconds[int(now)] += len(tickles)
    assert sent == dict.fromkeys(connections(5000), 3)
    assert max(seconds.values()) == 2000
