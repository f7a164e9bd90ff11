"""Rate-limits writes of node observations to the ConfigurationState. Pure; `now` is monotonic."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

if TYPE_CHECKING:
    from ferrolb.decisions.config import NodeFacts

BURST: Final = 10
INTERVAL_S: Final = 15.0
"""Seconds between two writes of node observations to the ConfigurationState, after `BURST`."""


class Publication:
    """Holds the node observations for the ConfigurationState, and limits how often they change."""

    def __init__(self) -> None:
        self.facts: NodeFacts | None = None
        self._paid_until = float("-inf")

    def offer(self, facts: NodeFacts, *, now: float) -> bool:
        """Adopt node observations if changed and the rate limit allows; return whether it did."""
        if self.facts is not None and _essence(facts) == _essence(self.facts):
            return False
        if self._paid_until - now > (BURST - 1) * INTERVAL_S:
            return False
        self._paid_until = max(self._paid_until, now) + INTERVAL_S
        self.facts = facts
        return True


def _essence(facts: NodeFacts) -> object:
    """Return the facts without time and counters, to compare them for real changes."""
    questions = [(question.address, bool(question.answered)) for question in facts.questions]
    return replace(facts, written=facts.started, questions=()), questions
