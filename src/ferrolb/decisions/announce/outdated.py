"""Follows the speakers that lack the API server while this one has it.

They go by old objects, so they may not advertise what the present objects give them. An outage of
the API server itself makes no speaker outdated: no object changes, and no route should.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import NodeName

RECONNECTING_S: Final = 20.0
"""After an outage of the API server itself, speakers find it again at different times."""


class OutdatedSpeakers:
    """Test the API server at `next_test`, and report each result. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._without_api: frozenset[NodeName] = frozenset()
        self._has_api = True
        self._patient_until = -inf
        self.nodes: frozenset[NodeName] = frozenset()

    def on_members(self, without_api: Iterable[NodeName]) -> None:
        """Take the other speakers that say that they lack the API server."""
        self._without_api = frozenset(without_api)
        self.nodes &= self._without_api

    def on_test(self, *, has_api: bool, now: float) -> None:
        """Take the result of this speaker's own test."""
        if has_api and not self._has_api:
            self._patient_until = now + RECONNECTING_S
        self._has_api = has_api
        if has_api and now >= self._patient_until:
            self.nodes = self._without_api

    def next_test(self, *, now: float) -> float | None:
        """Return when a test can show that further speakers are outdated; None if never."""
        if not self._has_api or self.nodes == self._without_api:
            return None
        return max(now, self._patient_until)
