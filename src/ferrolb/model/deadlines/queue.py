"""Keys, each with the time at which it is due."""

from __future__ import annotations

from heapq import heapify, heappop, heappush
from typing import Final

_SLACK: Final = 64
"""Stale heap entries tolerated beyond one per key; rebuilding for fewer does not pay."""


class DueQueue[K]:
    """Hands keys out in the order of their times.

    Of those due at one time the lowest rank comes first, and within a rank the one set first.
    """

    def __init__(self) -> None:
        self._current: dict[K, tuple[float, int, int]] = {}
        # every item of _current is also here; what is here and not there is outdated
        self._heap: list[tuple[float, int, int, K]] = []
        self._sequence = 0

    def __contains__(self, key: K) -> bool:
        return key in self._current

    def __len__(self) -> int:
        return len(self._current)

    def set(self, key: K, due: float, rank: int = 0) -> None:
        """Make the key due at that time, in place of any other."""
        self._sequence += 1
        self._current[key] = (due, rank, self._sequence)
        heappush(self._heap, (due, rank, self._sequence, key))
        if len(self._heap) > 2 * len(self._current) + _SLACK:
            self._heap = [(*when, held) for held, when in self._current.items()]
            heapify(self._heap)

    def discard(self, key: K) -> None:
        """Forget the key, if it is there."""
        self._current.pop(key, None)

    def due(self, key: K) -> float | None:
        """Return when the key is due, or None if it is not in the queue."""
        current = self._current.get(key)
        return None if current is None else current[0]

    def next_due(self) -> float | None:
        """Return the earliest deadline, or None if the queue is empty."""
        heap = self._heap
        while heap:
            due, rank, sequence, key = heap[0]
            if self._current.get(key) == (due, rank, sequence):
                return due
            heappop(heap)
        return None

    def pop(self, now: float) -> tuple[K, float] | None:
        """Remove and return the earliest due key and its deadline; None if no key is due."""
        due = self.next_due()
        if due is None or due > now:
            return None
        key = heappop(self._heap)[3]
        del self._current[key]
        return key, due


def earliest(*dues: float | None) -> float | None:
    """Return the earliest of the deadlines that are not None; None if there is none."""
    return min((due for due in dues if due is not None), default=None)
