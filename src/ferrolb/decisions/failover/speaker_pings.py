"""Asks speakers that the gossip misses whether they still run. Each answer renews their grace.

A speaker that gets little CPU may be too slow for the gossip, and for the probes before a takeover.
Here a late answer counts too.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.speakers import PAUSE_S
from ferrolb.model.deadlines import DueQueue
from ferrolb.protocols.records import Ping

if TYPE_CHECKING:
    from ferrolb.model import NodeName
    from ferrolb.protocols.records import Replica

AGAIN_S: Final = PAUSE_S / 2
"""Seconds between two pings, so that an answer comes before even the shortest grace ends."""


class SpeakerPings:
    """Schedules the pings; the channel repeats a lost one. `now` is monotonic seconds."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._due: DueQueue[NodeName] = DueQueue()

    def begin(self, node: NodeName, *, now: float) -> None:
        """Start asking a speaker. The first question is for the records that this one lacks."""
        self._replica.catch_up([node], now=now)
        self._due.set(node, now + AGAIN_S)

    def end(self, node: NodeName) -> None:
        """Stop asking a speaker."""
        self._due.discard(node)

    def next_deadline(self) -> float:
        """Return when the next ping is due."""
        due = self._due.next_due()
        return inf if due is None else due

    def on_deadline(self, *, now: float) -> None:
        """Queue the pings that are due."""
        while (popped := self._due.pop(now)) is not None:
            node, _ = popped
            self._replica.channel.send(node, (Ping(),), now=now)
            self._due.set(node, now + AGAIN_S)
