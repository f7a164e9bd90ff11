"""A rate limiter that takes the time as an argument."""

from __future__ import annotations

import math

from ferrolb.model import TokenBucket


class RateLimiter:
    """A first-come, first-served rate limiter: `burst` operations at once, then `rate` a second.

    Operations that have to wait are released in batches of `together`.
    """

    def __init__(self, *, rate: float, burst: int, together: int = 1) -> None:
        self._interval_s = 1 / rate
        self._bucket = TokenBucket(burst=burst, interval_s=self._interval_s)
        self._group_s = (together - 1) * self._interval_s
        self._group_due = -math.inf

    def take(self, *, now: float) -> float:
        """Reserve one operation under the rate limit; return the seconds to wait before it."""
        due = now + self._bucket.borrow(now=now)
        if due <= now:
            return 0.0
        if due > self._group_due + self._interval_s / 2:  # the half allows for rounding
            self._group_due = due + self._group_s
        return max(due, self._group_due) - now
