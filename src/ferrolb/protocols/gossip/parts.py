"""Splits the processing of large member lists into steps, so pings are answered in between.

Five thousand members take a tenth of a second to be read, and as long to be entered. A member that
is silent for a quarter of a second is suspected.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

type Parts[T] = Generator[None, None, T]
"""A generator that yields between the steps of a long computation, and returns its result."""

ENTRIES_A_PART: Final = 100
"""Members decoded, encoded or merged before yielding, which takes about 5 ms."""


def finish[T](parts: Parts[T]) -> T:
    """Run a generator to its end, and return its result."""
    try:
        while True:
            next(parts)
    except StopIteration as done:
        result: T = done.value
        return result
