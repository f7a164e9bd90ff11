"""Sends suspicions, refutations and leave messages directly to all members, ahead of gossip."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.messages import Suspect, encode_message
from ferrolb.protocols.gossip.timers import Timer, TimerKind

if TYPE_CHECKING:
    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.roster import Roster

TIMES: Final = 4
"""How often an urgent message is sent. With a fifth of all datagrams lost, one in 600 members
misses all four, and hears of it by gossip."""

REPEAT_S: Final = 0.02

LISTENERS_MAX: Final = 256
"""The most members that get an urgent message directly.

In a larger cluster they are chosen at random, and the others hear it by gossip.
"""


@dataclass(slots=True)
class _News:
    message: bytes
    left: int


class UrgentBroadcasts:
    """Sends messages directly to all members several times; a newer one replaces an older."""

    def __init__(self, context: Context, roster: Roster) -> None:
        self._context = context
        self._roster = roster
        self._news: dict[NodeName, _News] = {}

    def __contains__(self, about: NodeName) -> bool:
        return about in self._news

    def tell(self, about: NodeName, message: bytes, *, now: float) -> None:
        """Send a message about a member directly to all members, that one included; repeat it."""
        self._news[about] = _News(message, TIMES)
        self.on_timeout(now=now)

    def suspect(self, name: NodeName, incarnation: int, *, now: float) -> None:
        """Mark a member as suspected dead, and send that directly to all members."""
        suspect = Suspect(incarnation=incarnation, node=name, sender=self._context.name)
        self.tell(name, encode_message(suspect), now=now)
        self._roster.on_suspect(suspect, now=now)

    def on_timeout(self, *, now: float) -> None:
        """Send each pending urgent message to the members again, up to `TIMES` times in all."""
        messages = [news.message for news in self._news.values()]
        listeners = self._roster.choose(LISTENERS_MAX, lambda node: not node.state.is_gone)
        for node in listeners:
            for message in messages:
                self._context.outbox.send_uncompressed(node.address, message)
        for name, news in tuple(self._news.items()):
            news.left -= 1
            if not news.left:
                del self._news[name]
        if self._news:
            self._context.set_timer(Timer(TimerKind.URGENT_BROADCAST), now + REPEAT_S)
