"""Holds back statuses and events while many addresses start or move, so that frames go first."""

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


class WriteGate:
    """Writers wait for `is_open`. Each write also costs the other speakers, which watch it."""

    def __init__(self) -> None:
        self.is_open: Final = asyncio.Event()
        self.is_open.set()
        self._timer = Timer(self.is_open.set)
        self._changes = deque([-inf] * MANY, maxlen=MANY)
        self._began = self._ends = -inf

    def on_change(self, *, now: float) -> None:
        """Note that this node has begun or stopped announcing a Service."""
        self._changes.append(now)
        if now - self._changes[0] >= QUIET_S:
            return
        if now >= self._ends:
            self._began = now
            self.is_open.clear()
        self._ends = now + QUIET_S
        self._timer.set(min(self._ends, self._began + MAX_HOLD_S))
