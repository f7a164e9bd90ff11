"""Indirect pings for others: ping the target, pass its ack on, or say that there was none."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.protocols.gossip.constants import RELAYS_MAX, RELAYS_PER_S, DropReason
from ferrolb.protocols.gossip.messages import Ack, IndirectPing, Nack, Ping, encode_message
from ferrolb.protocols.gossip.timers import Timer, TimerKind
from ferrolb.protocols.gossip.values import SocketAddress

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.roster import Roster


@dataclass(frozen=True, slots=True, kw_only=True)
class _Relay:
    asker: SocketAddress
    sequence: int
    wants_nack: bool


class Relays:
    """Tracks the pings sent on behalf of other gossip members, by their sequence numbers."""

    def __init__(self, context: Context, roster: Roster) -> None:
        self._context = context
        self._roster = roster
        self._relays: dict[int, _Relay] = {}
        # When the last RELAYS_PER_S of them began.
        self._begun: deque[float] = deque(maxlen=RELAYS_PER_S)

    def __len__(self) -> int:
        return len(self._relays)

    def on_request(self, request: IndirectPing, source: SocketAddress, *, now: float) -> None:
        """Ping a member on behalf of another that asked for an indirect ping.

        The request is dropped beyond `RELAYS_PER_S` a second, or if `RELAYS_MAX` pings are pending.
        """
        is_fast = len(self._begun) == RELAYS_PER_S and now - self._begun[0] < 1.0
        if is_fast or len(self._relays) >= RELAYS_MAX:
            self._context.drops[DropReason.RELAYS_FULL] += 1
            return
        context = self._context
        self._begun.append(now)
        sequence = context.next_sequence()
        self._relays[sequence] = _Relay(
            asker=request.source or source,
            sequence=request.sequence,
            wants_nack=request.wants_nack,
        )
        due = now + context.settings.probe_timeout_s
        context.set_timer(Timer(TimerKind.RELAY, sequence), due)
        ping = Ping(
            sequence=sequence,
            node=request.node,
            source=context.address,
            source_node=context.name,
        )
        port = request.target.port or context.address.port
        send(context, self._roster, SocketAddress(request.target.ip, port), encode_message(ping))

    def on_ack(self, sequence: int) -> bool:
        """Forward an ack to the member that asked for the indirect ping; False if none did."""
        relay = self._relays.pop(sequence, None)
        if relay is None:
            return False
        self._context.timers.discard(Timer(TimerKind.RELAY, sequence))
        ack = encode_message(Ack(sequence=relay.sequence))
        send(self._context, self._roster, relay.asker, ack)
        return True

    def on_timeout(self, sequence: int) -> None:
        """End an unanswered indirect ping, with a nack if the requester wants one."""
        relay = self._relays.pop(sequence)
        if relay.wants_nack:
            nack = encode_message(Nack(sequence=relay.sequence))
            send(self._context, self._roster, relay.asker, nack)


def send(context: Context, roster: Roster, to: SocketAddress, message: bytes) -> None:
    """Send a message, with piggybacked gossip if the destination is a known member.

    An unknown address gets the message alone, or else a forged ping of 20 bytes would cause a reply
    of 1,400. It must still get a reply, because a new speaker pings before it is known here.
    """
    if roster.knows_address(to):
        context.outbox.send(to, message, limit=roster.transmit_limit)
    else:
        context.outbox.send_bare(to, [message])
