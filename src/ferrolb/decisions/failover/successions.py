"""Remembers the addresses that this node is about to take over, so that their work goes first."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.failover.evaluation import Progress

if TYPE_CHECKING:
    from ferrolb.model import ServiceKey


class Successions:
    """The Services for which this node is the successor, by their latest evaluations."""

    def __init__(self) -> None:
        self._progress: dict[ServiceKey, Progress] = {}
        self._under_way: set[ServiceKey] = set()

    def __contains__(self, key: ServiceKey) -> bool:
        return key in self._progress

    @property
    def is_under_way(self) -> bool:
        """Whether this node expects to announce an address as soon as its checks have ended."""
        return bool(self._under_way)

    def awaits_silence(self, key: ServiceKey) -> bool:
        """Return whether a Service cannot move before its owner counts as dead."""
        return self._progress.get(key) is Progress.AWAITS_SILENCE

    def add(self, key: ServiceKey, progress: Progress) -> None:
        """Note the result of a Service's evaluation."""
        self._progress[key] = progress
        if progress is not Progress.NEXT:
            self._under_way.add(key)

    def discard(self, key: ServiceKey) -> None:
        """Forget a Service, because it is being evaluated again."""
        self._progress.pop(key, None)
        self._under_way.discard(key)
