"""Detects that another program keeps overwriting our API writes, and backs off from them.

Such a program answers each write of ours with one of its own. If we repeated ours at once each
time, both would write without pause. So a write that was undone is repeated at once the first time,
which is enough after a single slip, and then after growing waits.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Hashable
from dataclasses import dataclass
from typing import Final

from ferrolb.platform.reconcile.backoff import Backoff

PAUSES: Final = Backoff(base_s=0.5, cap_s=60.0)
"""The backoff for repeating a write that another program keeps undoing.

It starts once the write has been undone twice. With a longer cap, a Service keeps the other
program's value for longer after that program has stopped; with a shorter one, the API server gets
more futile writes.
"""

CALM_S: Final = 900.0
"""Seconds that a write has to last until it counts as undisputed. Tools that restore objects to
what they have stored look every few minutes, by default every ten."""

CONTESTED_AFTER: Final = 2
"""After so many repeats of an undone write, another program is taken to write the same fields."""

MAX_DELETIONS: Final = 128
"""The most undisputed deletions that are remembered; under churn, thousands fall into `CALM_S`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Need:
    """An intended API write: wanted value, current value and cause, to recognize a repetition."""

    wanted: object
    """The value that this program wants to write to the Kubernetes object."""
    found: object
    """The value that the Kubernetes object has now in the fields that are to be written."""
    cause: object = None
    """The user's input from which the wanted value follows; a change of it skips the backoff."""


@dataclass(frozen=True, slots=True)
class _Write:
    wanted: object
    cause: object
    left: object
    at: float
    repeats: int


class Overwrites[K: Hashable]:
    """Remembers each object's last write, to back off if another program keeps undoing it.

    Call `wait_s` before a write, and `written` after one that succeeded.
    """

    def __init__(self) -> None:
        # the oldest write first
        self._writes: OrderedDict[K, _Write] = OrderedDict()
        self._deletions: OrderedDict[K, None] = OrderedDict()

    def __len__(self) -> int:
        return len(self._writes)

    def wait_s(self, key: K, need: Need, *, now: float) -> float:
        """Return the seconds to wait before redoing a write that another program undid, or 0.

        There is no wait if the user's input, `need.cause`, has changed. If only the wanted value
        has changed, the shortest wait applies: it may be a real update, or just our reaction to a
        program that keeps writing different values.
        """
        last = self._recent_write(key, now)
        if last is None or not last.repeats or not _is_undone(last, need):
            return 0.0
        repeats = last.repeats if need.wanted == last.wanted else 1
        return max(0.0, last.at + PAUSES.delay_s(repeats, _no_jitter) - now)

    def is_undone(self, key: K, need: Need, *, now: float) -> bool:
        """Return whether another program has overwritten our last write to the object `key`."""
        last = self._recent_write(key, now)
        return last is not None and _is_undone(last, need)

    def is_contested(self, key: K, need: Need, *, now: float) -> bool:
        """Return whether another program keeps overwriting our writes to the object `key`."""
        last = self._recent_write(key, now)
        return last is not None and last.repeats >= CONTESTED_AFTER and _is_undone(last, need)

    def written(self, key: K, need: Need, *, left: object, now: float) -> None:
        """Record a write and the value `left` in the object, to notice if it is overwritten."""
        last = self._recent_write(key, now)
        repeats = 0
        if last is not None:
            repeats = last.repeats + 1 if _is_undone(last, need) else last.repeats
        self._writes[key] = _Write(need.wanted, need.cause, left, now, repeats)
        self._writes.move_to_end(key)
        self._deletions.pop(key, None)
        while now - next(iter(self._writes.values())).at >= CALM_S:
            self._writes.popitem(last=False)

    def deleted(self, key: K) -> None:
        """Note that the last write was a deletion, which is forgotten early unless it is undone."""
        if key in self._writes and not self._writes[key].repeats:
            self._deletions[key] = None
        if len(self._deletions) > MAX_DELETIONS:
            self.forget(self._deletions.popitem(last=False)[0])

    def calm_in_s(self, key: K, *, now: float) -> float:
        """Return the seconds until a key's last write counts as undisputed by other programs."""
        last = self._recent_write(key, now)
        return 0.0 if last is None else last.at + CALM_S - now

    def forget(self, key: K) -> None:
        """Forget the last write to an object that was deleted."""
        self._writes.pop(key, None)

    def _recent_write(self, key: K, now: float) -> _Write | None:
        last = self._writes.get(key)
        return None if last is None or now - last.at >= CALM_S else last


def _is_undone(last: _Write, need: Need) -> bool:
    return need.found != last.left and need.cause == last.cause


def _no_jitter(delay_s: float) -> float:
    return delay_s
