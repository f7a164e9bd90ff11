"""The bytes, times and limits of tickles, and of the lists that other releases read."""

import struct

import pytest
from tests.support.checksums import TCP, is_intact_segment

from ferrolb.protocols.tickles import TURN_S, Connection, OwnList, PeerLists, TickleQueue

SYN, ACK = 0x02, 0x10


def connections(count, size=4):
    return [Connection(b"\xc0" * size, 6443, n.to_bytes(size), 40000) for n in range(1, count + 1)]


@pytest.mark.parametrize("size", [4, 16])
def test_a_client_gets_an_ack_at_once_and_syn_acks_after_one_and_four_seconds(size):
    queue, [connection] = TickleQueue(), connections(1, size)
    queue.add([connection], now=0.0)
    for now, flags in (0, ACK), (1, SYN | ACK), (4, SYN | ACK):
        assert queue.next_deadline() == now
        [segment] = (tickle.encode() for tickle in queue.tickles_to_send(now=now))
        assert struct.unpack("!HHIIBBH2xH", segment) == (6443, 40000, 0, 0, 5 << 4, flags, 1024, 0)
        assert is_intact_segment(connection.local + connection.remote, TCP, segment)
    assert queue.next_deadline() is None


def test_at_most_16384_connections_are_tickled_100_at_a_time():
    queue, batches = TickleQueue(), []
    queue.add(connections(16385), now=0.0)
    while (now := queue.next_deadline()) is not None:
        batches.append(len(queue.tickles_to_send(now=now)))
    assert (sum(batches), max(batches)) == (3 * 16384, 100)


def test_the_format_of_a_list():
    expected = b"FC" + bytes.fromhex(f"04 c0c0c0c0 {6443:04x} 00000001 {40000:04x}")
    assert OwnList().datagrams_to_send(connections(1)) == [expected]


def test_a_node_tells_2048_connections_a_second_and_8192_in_all():
    own, peer, known, many = OwnList(), PeerLists(), {}, connections(8193)
    for turn in range(1, 11):
        for data in own.datagrams_to_send(many):
            peer.on_datagram("n1", data, now=0.0)
        known[turn * TURN_S] = len(peer)
    assert (known[1], known[4], known[5]) == (2048, 8192, 8192)


@pytest.mark.parametrize(("later_s", "kept"), [(10, 2), (10.01, 1)])
def test_a_connection_is_kept_for_ten_seconds(later_s, kept):
    peer = PeerLists()
    for now, count in (0, 2), (later_s, 1):
        peer.on_datagram("n1", *OwnList().datagrams_to_send(connections(count)), now=now)
    assert peer.take(lambda node: node != "n1") == []
    assert len(peer.take(lambda node: node == "n1")) == kept
