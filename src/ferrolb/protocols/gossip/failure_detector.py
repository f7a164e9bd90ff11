"""`Membership.watch`: ping the neighbours many times a second, and suspect the silent ones.

It is part of the released Python API. The speaker does not use it, because it cannot tell a paused
process from a dead node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.pings import Pings
from ferrolb.protocols.gossip.ring import neighbours
from ferrolb.protocols.gossip.timers import Timer, TimerKind
from ferrolb.protocols.gossip.values import MemberHeard, MemberState

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.roster import Node, Roster
    from ferrolb.protocols.gossip.urgent_broadcasts import UrgentBroadcasts

PING_S: Final = 0.05
"""Seconds between two pings to one member."""

MISSES: Final = 5
"""Unanswered pings in a row before a suspicion. A stall of this process counts as one at most."""

BEAT: Final = Timer(TimerKind.WATCH)


class FailureDetector:
    """Pings a few members many times a second, and suspects those that stop answering."""

    def __init__(
        self,
        context: Context,
        roster: Roster,
        urgent: UrgentBroadcasts,
        *,
        is_watcher: Callable[[bytes], bool],
    ) -> None:
        """Create a failure detector that pings no member yet.

        `is_watcher` tells from a member's gossip metadata whether it runs this detector too.
        """
        self._context = context
        self._roster = roster
        self._urgent = urgent
        self._is_watcher = is_watcher
        self._pings = Pings(context)
        self._misses: dict[Node, int] = {}
        self.attended: tuple[NodeName, ...] = ()
        """Names of the members that are pinged in addition to the ring neighbours."""

    def on_beat(self, *, now: float) -> None:
        """Suspect the members that missed `MISSES` pings, and ping all monitored ones again."""
        self._context.set_timer(BEAT, now + PING_S)
        before, self._misses = self._misses, {}
        for node in self._watched_nodes():
            misses = before.get(node, 0)
            if node.state is MemberState.ALIVE and node.has_answered:
                if misses < MISSES:
                    self._misses[node] = misses + 1
                else:
                    self._urgent.suspect(node.name, node.incarnation, now=now)
            self._pings.send(node)

    def on_ack(self, sequence: int) -> bool:
        """Reset a member's count of missed pings on its ack; False if no ping awaits the ack."""
        node = self._pings.on_ack(sequence)
        if node is None:
            return False
        self._misses.pop(node, None)
        if node.state is not MemberState.ALIVE:
            self._context.tell(MemberHeard(node.member()))
        return True

    def _watched_nodes(self) -> list[Node]:
        roster = self._roster
        me = roster.find(self._context.name)
        near = [] if me is None else neighbours(me, roster.ring, takes_part=self._is_watcher)
        nodes = dict.fromkeys((*near, *map(roster.find, self.attended)))
        return [node for node in nodes if node is not None and node is not me]
