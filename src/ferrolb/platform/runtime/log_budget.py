"""How many bytes of decision records a program may log. Times are monotonic seconds."""

from __future__ import annotations

from typing import Final

from ferrolb.model import TokenBucket

_DAY_S: Final = 86_400

_BURST: Final = 0.3
"""The fraction of the decision log's daily bytes available at once; the rest accrues evenly."""

_WINDOW_S: Final = 600.0
_FLAPPING: Final = 6
"""The most decisions about one object in ten minutes before it counts as flapping.

Further ones are logged only while the log's token bucket is nearly full.
"""

_BULK: Final = 100
"""The most objects with decisions in ten minutes before further ones count as a bulk change.

A bulk change may use only part of the log's token bucket. Its objects are not tracked individually,
to bound memory.
"""

_RESERVE_FROM_FLAPPING: Final = 0.9
_RESERVE_FROM_BULK: Final = 0.4
"""The fractions of the log's token bucket that must remain after logging a decision about a
flapping object, or one that is part of a bulk change."""


class LogBudget:
    """A token bucket that limits how many bytes of decision records are logged.

    Objects that change constantly, and changes to many objects at once, may use only part of it, so
    that other decisions are still logged.
    """

    def __init__(self, bytes_per_day: int) -> None:
        burst = _BURST * bytes_per_day
        self._bytes = TokenBucket(burst=burst, interval_s=_DAY_S / max(1, bytes_per_day - burst))
        self._window_ends = float("-inf")
        self._counts: dict[str, int] = {}

    def reserve_for(self, subject: str, *, now: float) -> float:
        """Count a log record about `subject`; return the fraction of the budget it must leave.

        The fraction is 0 unless the object `subject` has changed very often recently, or very many
        objects have. This saves part of the log's byte budget for other records.
        """
        if now >= self._window_ends:
            self._window_ends = now + _WINDOW_S
            self._counts = {}
        if subject not in self._counts and len(self._counts) >= _BULK:
            return _RESERVE_FROM_BULK
        self._counts[subject] = self._counts.get(subject, 0) + 1
        return _RESERVE_FROM_FLAPPING if self._counts[subject] > _FLAPPING else 0.0

    def spend(self, size: int, *, reserve: float, now: float) -> bool:
        """Take `size` bytes of the log budget if `reserve` remains; return whether it did."""
        return self._bytes.take(size, leaving=reserve * self._bytes.burst, now=now)
