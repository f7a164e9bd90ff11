"""The event loop's clock, and a timer that follows the deadlines of a state machine."""

from __future__ import annotations

import asyncio
import math
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable


def now() -> float:
    """Return the monotonic time of the running event loop, in seconds."""
    return asyncio.get_running_loop().time()


class Timer:
    """Calls a function once at a deadline, which can be moved. The function may set it again."""

    def __init__(self, callback: Callable[[], object]) -> None:
        self._callback = callback
        self._handle: asyncio.TimerHandle | None = None
        self.deadline = math.inf
        """When the timer was last set to fire; in the callback, `now()` minus this is the lag."""

    @property
    def is_set(self) -> bool:
        """Whether a call is pending."""
        return self._handle is not None

    def set(self, deadline: float | None) -> None:
        """Replace the pending call by one at `deadline`; None only cancels it."""
        self.cancel()
        if deadline is not None:
            self.deadline = deadline
            self._handle = asyncio.get_running_loop().call_at(deadline, self._fire)

    def set_no_later_than(self, deadline: float | None) -> None:
        """Like `set`, but keep an earlier call: that is cheaper if deadlines move often."""
        if deadline is None or not self.is_set or deadline < self.deadline:
            self.set(deadline)

    def cancel(self) -> None:
        """Drop the pending call, if there is one."""
        if self._handle is not None:
            self._handle.cancel()
            self._handle = None

    def _fire(self) -> None:
        self._handle = None
        self._callback()
