"""Holds back reports during a takeover, or while many addresses move, so that frames go first."""

from __future__ import annotations

import asyncio
from collections import deque
from math import inf
from typing import Final

from ferrolb.platform.clock import Timer

MANY: Final = 20
QUIET_S: Final = 1.0
"""A burst lasts while `MANY` announcements have changed within so long."""

MAX_HOLD_S: Final = 4.0
"""A longer burst holds nothing back any more."""

MAX_TAKEOVER_S: Final = 20.0
"""Nor does a longer takeover. With enough CPU, one takes a fraction of a second."""


class WriteGate:
    """Writers wait for `is_open`. Each write also costs the other speakers, which watch it."""

    def __init__(self) -> None:
        self.is_open: Final = asyncio.Event()
        self.is_open.set()
        self._timer = Timer(self.is_open.set)
        self._changes = deque([-inf] * MANY, maxlen=MANY)
        self._began = self._ends = -inf
        self._takeover_until = -inf

    def set_takeover(self, *, is_under_way: bool, now: float) -> None:
        """Note whether this node is about to announce addresses of a failed one."""
        was_under_way = self._takeover_until > -inf
        if is_under_way != was_under_way:
            self._takeover_until = now + MAX_TAKEOVER_S if is_under_way else -inf
            self._update(now)

    def on_change(self, *, now: float) -> None:
        """Note that this node has begun or stopped announcing a Service."""
        self._changes.append(now)
        if now - self._changes[0] >= QUIET_S:
            return
        if now >= self._ends:
            self._began = now
        self._ends = now + QUIET_S
        self._update(now)

    def _update(self, now: float) -> None:
        burst_until = min(self._ends, self._began + MAX_HOLD_S)
        opens_at = max(burst_until, self._takeover_until)
        if opens_at > now:
            self.is_open.clear()
        self._timer.set(max(opens_at, now))
