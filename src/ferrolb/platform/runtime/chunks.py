"""Iterates over long collections in batches, so that the event loop is not blocked."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable


PIECE: Final = 50
"""How many items `in_pieces` yields before other tasks may run: a few milliseconds of work."""


async def in_pieces[T](items: Iterable[T]) -> AsyncIterator[T]:
    """Yield a snapshot of the items, and let other tasks run after every `PIECE` of them."""
    for number, item in enumerate([*items]):
        if number and number % PIECE == 0:
            await asyncio.sleep(0)
        yield item
