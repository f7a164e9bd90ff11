"""Limits how often a speaker writes the report about its node to its ConfigurationState.

This module does no I/O; `now` is monotonic time.
"""

from __future__ import annotations

from bisect import bisect
from datetime import timedelta
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

if TYPE_CHECKING:
    from ferrolb.decisions.config import NodeFacts

BURST: Final = 10
INTERVAL_S: Final = 15.0
"""The minimum seconds between writes of the speaker's node report, after `BURST` quick ones."""

CONFIRM_AFTER: Final = (timedelta(seconds=4), timedelta(seconds=16))
"""When a speaker that has begun to miss another one writes its report again, even if unchanged.

If the other misses it too, only a later report tells a blocked path from this speaker's death. The
other begins within 4 s if it pings this node, and within 16 s by the gossip.
"""


class _RateLimit:
    def __init__(self) -> None:
        self._paid_until = float("-inf")

    def take(self, now: float) -> bool:
        if self._paid_until - now > (BURST - 1) * INTERVAL_S:
            return False
        self._paid_until = max(self._paid_until, now) + INTERVAL_S
        return True


class Publication:
    """Holds the report that the speaker publishes about its node, and rate-limits its updates."""

    def __init__(self) -> None:
        self.facts: NodeFacts | None = None
        self._limit = _RateLimit()
        # Samples and addresses can change with the Services, which must not delay a fault's report.
        self._lane_limit = _RateLimit()
        # Nor must anything else delay the news that a node or a link has failed, or is back.
        self._alarm_limit = _RateLimit()
        self._confirmation_limit = _RateLimit()

    def offer(self, facts: NodeFacts, *, now: float) -> bool:
        """Make `facts` the report to publish about this node; return whether it was accepted.

        It is refused if nothing relevant has changed, or if the rate limit is exhausted.
        """
        if self.facts is not None and _alarms(facts) != _alarms(self.facts):
            is_accepted = self._alarm_limit.take(now) or self._limit.take(now)
        elif self.facts is None or _essence(facts) != _essence(self.facts):
            is_accepted = self._limit.take(now)
        else:
            has_changed = (facts.lanes, facts.addresses) != (self.facts.lanes, self.facts.addresses)
            is_accepted = has_changed and self._lane_limit.take(now)
        if not is_accepted and self.facts and _confirmations(facts) > _confirmations(self.facts):
            is_accepted = self._confirmation_limit.take(now)
        if is_accepted:
            self.facts = facts
        return is_accepted


def _alarms(facts: NodeFacts) -> object:
    """Return the nodes, links and BGP sessions that a report says are down."""
    return (
        [each.node for each in facts.unreached],
        [each.name for each in facts.interfaces if not each.has_carrier],
        [each.peer for each in facts.sessions if each.failure],
    )


def _confirmations(facts: NodeFacts) -> int:
    """Return how many of the times in `CONFIRM_AFTER` have passed since a report's last absence."""
    since = max((each.since for each in facts.unreached if each.since), default=facts.written)
    return bisect(CONFIRM_AFTER, facts.written - since)


def _essence(facts: NodeFacts) -> object:
    """Return a node report without write time, counters and samples, to detect relevant changes."""
    questions = [(question.address, bool(question.answered)) for question in facts.questions]
    timeless = replace(facts, written=facts.started, was_isolated=False)
    return replace(timeless, questions=(), lanes=(), addresses=()), questions
