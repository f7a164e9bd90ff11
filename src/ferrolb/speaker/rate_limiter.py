"""A rate limiter that takes the time as an argument."""

from __future__ import annotations

import math


class RateLimiter:
    """A first-come, first-served rate limiter: `burst` operations at once, then `rate` a second.

    Operations that have to wait are released in batches of `together`.
    """

    def __init__(self, *, rate: float, burst: int, together: int = 1) -> None:
        self._interval_s = 1 / rate
        self._lead_s = (burst - 1) * self._interval_s
        self._group_s = (together - 1) * self._interval_s
        # when the next turn would be due if the burst had been used up
        self._due = -math.inf
        self._group_due = -math.inf

    def take(self, *, now: float) -> float:
        """Reserve one operation under the rate limit; return the seconds to wait before it."""
        due = max(self._due, now - self._lead_s)
        self._due = due + self._interval_s
        if due <= now:
            return 0.0
        if due > self._group_due + self._interval_s / 2:  # the half allows for rounding
            self._group_due = due + self._group_s
        return max(due, self._group_due) - now
