"""Processes large member lists one step per timer tick, so that pings are answered in between."""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.timers import Timer, TimerKind

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.parts import Parts

PAUSE_S: Final = 0.001
"""Seconds between two steps of processing a large member list; the sockets are read meanwhile."""

_TURN: Final = Timer(TimerKind.TURN)


class StepRunner:
    """Runs long gossip tasks, such as merging a member list, one step per timer tick.

    A task's first step runs at once. Its other steps wait until all older tasks have finished.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self._unfinished: deque[Parts[None]] = deque()
        self.now = 0.0
        """The time at which the current step of a long task, such as a list merge, began."""

    def __len__(self) -> int:
        return len(self._unfinished)

    def begin(self, work: Parts[None], *, now: float) -> None:
        """Run the first step of a long task, such as a member list's merge, and queue the rest."""
        self.now = now
        if _has_more(work):
            self._unfinished.append(work)
            if _TURN not in self._context.timers:
                self._context.set_timer(_TURN, now + PAUSE_S)

    def on_turn(self, *, now: float) -> None:
        """Run one step of the oldest unfinished task."""
        self.now = now
        if not _has_more(self._unfinished[0]):
            self._unfinished.popleft()
        if self._unfinished:
            self._context.set_timer(_TURN, now + PAUSE_S)


def _has_more(work: Parts[None]) -> bool:
    try:
        next(work)
    except StopIteration:
        return False
    return True
