"""Finds peers whose gossip port is open for only one of TCP and UDP.

Membership survives on either, so nothing else reveals such a firewall before a failover needs both.
A peer gets memberlist's ping by both at once. Only its process answers, so one that is dead, paused
or has another key answers neither. The outcome has no effect on the membership.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.messages import Ping, encode_message
from ferrolb.protocols.gossip.timers import Timer, TimerKind

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.streams import Streams
    from ferrolb.protocols.gossip.values import SocketAddress

ROUND_S: Final = 2.0
"""The time for the answers; TCP can repeat a lost SYN within it."""
REST_S: Final = 6.0
"""Between two peers while none is in doubt. Each costs a dozen packets."""
ROUNDS: Final = 4
"""So many in a row must agree, since a speaker can stop or start between two pings."""
DATAGRAMS: Final = 5
"""In each round, for a peer in doubt. If only some are answered, the path merely loses packets."""
PEERS_MAX: Final = 4
"""Checked at a time. It bounds the traffic where all nodes have the same firewall."""

_TIMER: Final = Timer(TimerKind.PORT_CHECK)


class Transport(StrEnum):
    """A protocol that the gossip needs."""

    TCP = "TCP"
    UDP = "UDP"


@dataclass(slots=True)
class _Peer:
    blocked: Transport | None = None
    rounds: int = 0
    """In a row, with that outcome."""
    datagrams: int = 0
    udp_acks: int = 0
    has_tcp_ack: bool = False

    def end_round(self) -> None:
        is_lossy = self.udp_acks < self.datagrams and self.rounds < ROUNDS
        blocked = None
        if self.has_tcp_ack and not self.udp_acks:
            blocked = Transport.UDP
        elif self.udp_acks and not self.has_tcp_ack and not is_lossy:
            blocked = Transport.TCP
        self.rounds = self.rounds + 1 if blocked is self.blocked else 1
        self.blocked = blocked
        self.udp_acks = 0
        self.has_tcp_ack = False


class PortCheck:
    """Checks one peer after the other, and those in doubt in every round."""

    def __init__(self, context: Context, streams: Streams) -> None:
        self._context = context
        self._streams = streams
        self._addresses: Callable[[], Mapping[NodeName, SocketAddress]] | None = None
        self._peers: dict[NodeName, _Peer] = {}
        self._pending: dict[int, _Peer] = {}  # by sequence number
        self._last = context.name  # so that each member begins with another peer
        self._rests_until = 0.0

    @property
    def blocked(self) -> dict[NodeName, Transport]:
        """By peer, the protocol that keeps failing while the other works."""
        peers = self._peers.items()
        return {
            name: peer.blocked for name, peer in peers if peer.blocked and peer.rounds >= ROUNDS
        }

    def enable(self, addresses: Callable[[], Mapping[NodeName, SocketAddress]]) -> None:
        """Take the function that returns the peers."""
        self._addresses = addresses
        self._streams.report_acks(self._on_tcp_ack)

    def schedule(self, *, now: float) -> None:
        """Set the timer for the next round, if the check is enabled."""
        if self._addresses is not None:
            self._context.set_timer(_TIMER, now + ROUND_S)

    def on_round(self, *, now: float) -> None:
        """Judge the answers, and send the next pings."""
        if self._addresses is None or self._context.is_leaving:
            return
        self.schedule(now=now)
        self._pending.clear()
        for peer in self._peers.values():
            peer.end_round()
        doubted = {name: peer for name, peer in self._peers.items() if peer.blocked}
        addresses = self._addresses() if doubted or now >= self._rests_until else {}
        self._peers = {name: peer for name, peer in doubted.items() if name in addresses}
        others = addresses.keys() - {self._context.name, *self._peers}
        if others and len(self._peers) < PEERS_MAX:
            self._last = min(others, key=lambda name: (name <= self._last, name))
            self._peers[self._last] = _Peer()
            self._rests_until = now + REST_S
        for name, peer in self._peers.items():
            self._ping(name, addresses[name], peer=peer, now=now)

    def on_udp_ack(self, sequence: int) -> bool:
        """Count an ack; return False if it answers no ping of this round."""
        if (peer := self._pending.get(sequence)) is not None:
            peer.udp_acks += 1
        return peer is not None

    def _on_tcp_ack(self, sequence: int) -> bool:
        if (peer := self._pending.get(sequence)) is not None:
            peer.has_tcp_ack = True
        return peer is not None

    def _ping(self, name: NodeName, to: SocketAddress, *, peer: _Peer, now: float) -> None:
        context = self._context
        ping = Ping(
            sequence=context.next_sequence(),
            node=name,
            source=context.address,
            source_node=context.name,
        )
        self._pending[ping.sequence] = peer
        self._streams.ping(to, ping, deadline=now + ROUND_S)
        peer.datagrams = DATAGRAMS if peer.blocked else 1
        for _ in range(peer.datagrams):
            context.outbox.send_uncompressed(to, encode_message(ping))
