"""Replaces `asyncio.timeout` and `timeout_at`, so that they also work during a shutdown.

In Python 3.11.2, which the image ships, those raise `CancelledError` instead of `TimeoutError` in
a task that was cancelled earlier (CPython issue 102780). That would skip the rest of its cleanup.
This module can go when Python 3.11.3 is the oldest supported version.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ferrolb.platform.clock import now

if TYPE_CHECKING:
    from contextlib import AbstractAsyncContextManager
    from types import TracebackType


def timeout(delay_s: float | None) -> AbstractAsyncContextManager[asyncio.Timeout, None]:
    """End an `async with` block with `TimeoutError` after so many seconds; None: never."""
    return _Timeout(None if delay_s is None else now() + delay_s)


def timeout_at(deadline: float | None) -> AbstractAsyncContextManager[asyncio.Timeout, None]:
    """End an `async with` block with `TimeoutError` at this time of the event loop; None: never."""
    return _Timeout(deadline)


class _Timeout:
    def __init__(self, deadline: float | None) -> None:
        self._limit = asyncio.Timeout(deadline)
        self._earlier_cancellations = 0

    async def __aenter__(self) -> asyncio.Timeout:
        self._earlier_cancellations = _cancellations()
        return await self._limit.__aenter__()

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self._limit.__aexit__(kind, error, trace)
        has_expired = kind is asyncio.CancelledError and self._limit.expired()
        if has_expired and _cancellations() <= self._earlier_cancellations:
            raise TimeoutError from error


def _cancellations() -> int:
    """Return the number of pending requests to cancel the current task."""
    task = asyncio.current_task()
    return 0 if task is None else task.cancelling()
