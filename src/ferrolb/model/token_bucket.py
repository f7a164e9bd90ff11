"""A token bucket that takes the time as an argument."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf


@dataclass(slots=True, kw_only=True)
class TokenBucket:
    """Holds up to `burst` tokens, and gains one every `interval_s`. It begins full."""

    burst: float
    interval_s: float
    _missing: float = 0.0
    _counted_at: float = -inf

    def take(self, tokens: float = 1, *, leaving: float = 0, now: float) -> bool:
        """Take tokens if at least `leaving` then remain; return whether it did."""
        self._missing = max(0.0, self._missing - (now - self._counted_at) / self.interval_s)
        self._counted_at = now
        if self.burst - self._missing - tokens < leaving:
            return False
        self._missing += tokens
        return True
