"""Extra gossip pings outside memberlist's failure detection; a missing ack raises no suspicion."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.messages import Dead, Ping, Suspect, encode_message
from ferrolb.protocols.gossip.values import MemberState

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.roster import Node
    from ferrolb.protocols.gossip.values import SocketAddress

PINGS_MAX: Final = 1024
"""The most unanswered pings that are remembered; the oldest is dropped first.

It is enough for several seconds of rapid retries.
"""


class Pings:
    """Sends extra gossip pings to members, and matches incoming acks to them."""

    def __init__(self, context: Context) -> None:
        self._context = context
        # by sequence number, oldest first
        self._pending: dict[int, tuple[Node, SocketAddress]] = {}

    def send(self, node: Node) -> None:
        """Send one ping, uncompressed and without gossip."""
        context = self._context
        if len(self._pending) >= PINGS_MAX:
            del self._pending[next(iter(self._pending))]
        sequence = context.next_sequence()
        self._pending[sequence] = node, node.address
        ping = Ping(
            sequence=sequence, node=node.name, source=context.address, source_node=context.name
        )
        context.outbox.send_uncompressed(node.address, encode_message(ping))

    def on_ack(self, sequence: int) -> Node | None:
        """Return the member that has answered; None if no ping awaits the ack."""
        node, address = self._pending.pop(sequence, (None, None))
        if node is None or node.address != address:
            return None
        node.has_answered = True
        if node.state in (MemberState.SUSPECT, MemberState.DEAD):
            self._accuse(node)
        return node

    def _accuse(self, node: Node) -> None:
        """Tell a member that it counts as suspect or dead, so that it can refute that."""
        make = Dead if node.state.is_gone else Suspect
        accusation = make(incarnation=node.incarnation, node=node.name, sender=self._context.name)
        self._context.outbox.send_uncompressed(node.address, encode_message(accusation))
