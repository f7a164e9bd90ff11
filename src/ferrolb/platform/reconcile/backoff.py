"""Exponential backoff: the delay before a retry, doubling up to a cap."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

type Jitter = Callable[[float], float]
"""A function that randomly shortens a retry delay, so that clients do not retry in step."""

_MAX_DOUBLINGS: Final = 60
"""The largest exponent of a backoff. Every cap is reached by then, and it prevents an overflow."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Backoff:
    """Waits that double from `base_s` up to `cap_s`."""

    base_s: float
    cap_s: float

    def delay_s(self, failures: int, jitter: Jitter) -> float:
        """Return the wait after the `failures`-th failure in a row, counted from 1."""
        doublings = min(failures - 1, _MAX_DOUBLINGS)
        return jitter(min(self.base_s * 2.0**doublings, self.cap_s))
