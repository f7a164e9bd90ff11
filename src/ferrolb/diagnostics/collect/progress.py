"""Reports how many of a command's slow steps are done."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Awaitable, Iterator, Sequence

type Progress = Callable[[int, int], None]
"""Gets the numbers of finished and of all steps, at the start and after each step."""


def unseen(_done: int, _total: int) -> None:
    """Ignore progress."""


def each_reporting[T](items: Sequence[T], progress: Progress) -> Iterator[T]:
    """Yield the items; each is one step."""
    progress(0, len(items))
    for done, item in enumerate(items, start=1):
        yield item
        progress(done, len(items))


async def gather_reporting[T](steps: Sequence[Awaitable[T]], progress: Progress) -> list[T]:
    """Like `asyncio.gather`, with progress."""
    done = 0

    async def count(step: Awaitable[T]) -> T:
        nonlocal done
        result = await step
        done += 1
        progress(done, len(steps))
        return result

    progress(0, len(steps))
    return await asyncio.gather(*map(count, steps))
