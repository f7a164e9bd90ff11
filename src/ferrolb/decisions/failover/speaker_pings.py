"""Asks speakers whether they still run. An answer renews their grace, or their turn.

A speaker that gets little CPU may be too slow for the gossip, and for the probes before a takeover.
Here a late answer counts too.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.dependencies import BusyPing, SpeakerPing
from ferrolb.decisions.failover.turns import TURN_S
from ferrolb.decisions.liveness import PAUSE_S
from ferrolb.model.deadlines import DueQueue
from ferrolb.protocols.records import Ping

if TYPE_CHECKING:
    from ferrolb.protocols.records import Replica

AGAIN_S: Final = {SpeakerPing: PAUSE_S / 2, BusyPing: TURN_S / 4}
"""Seconds between two pings, so that an answer comes before the shortest grace or a turn ends."""


class SpeakerPings:
    """Schedules the pings; the channel repeats a lost one. `now` is monotonic seconds."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._due: DueQueue[SpeakerPing | BusyPing] = DueQueue()

    def begin(self, ping: SpeakerPing | BusyPing, *, now: float) -> None:
        """Start asking a speaker. One that the gossip misses is first asked for its records."""
        if isinstance(ping, SpeakerPing):
            self._replica.catch_up([ping.node], now=now)
        self._due.set(ping, now + AGAIN_S[type(ping)])

    def end(self, ping: SpeakerPing | BusyPing) -> None:
        """Stop asking a speaker."""
        self._due.discard(ping)

    def next_deadline(self) -> float:
        """Return when the next ping is due."""
        due = self._due.next_due()
        return inf if due is None else due

    def on_deadline(self, *, now: float) -> None:
        """Queue the pings that are due."""
        while (popped := self._due.pop(now)) is not None:
            ping, _ = popped
            self._replica.channel.send(ping.node, (Ping(),), now=now)
            self._due.set(ping, now + AGAIN_S[type(ping)])
