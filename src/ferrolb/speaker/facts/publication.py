"""Decides when changed facts are written. Pure; `now` is monotonic seconds."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

if TYPE_CHECKING:
    from ferrolb.decisions.config import NodeFacts

BURST: Final = 10
INTERVAL_S: Final = 15.0
"""After `BURST` writes in a row, a node with a flapping link or session writes this often."""


class Publication:
    """Holds the facts that the ConfigurationState should show."""

    def __init__(self) -> None:
        self.facts: NodeFacts | None = None
        self._paid_until = float("-inf")

    def offer(self, facts: NodeFacts, *, now: float) -> bool:
        """Return whether these facts replace the published ones; if not, offer them again later."""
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
