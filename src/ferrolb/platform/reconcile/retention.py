"""Which deleted objects of one kind still count, because their definition was deleted.

An API server deletes a CustomResourceDefinition in three steps. It deletes each object, and watches
show that like any other deletion. It then answers 404. A second later it ends the watches; resuming
one fails with 404, or with 410 if the definition exists again. So the cause of a deletion is known
only afterwards. Speakers have no right to read definitions.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from typing import Final, Generic, TypeVar

from ferrolb.model import TAKEAWAY_DELAY_S

K = TypeVar("K", bound=Hashable)
V = TypeVar("V")

NEXT_DELETION_S: Final = 0.5
"""Delay of a deletion while other objects remain. A server deletes one every 4 ms."""

LAST_DELETION_S: Final = 2.0
"""Delay of the deletion of the last object: the 404 follows after 1.1 s. Deletions that are closer
together than this form one series."""

CAUSE_S: Final = 10.0
"""A 404 or 410 explains a series of deletions that ended at most this long ago. A server that still
finds objects after deleting them checks again after 5 s."""


class Retention(Generic[K, V]):
    """Decides which deleted objects still count, since their CRD went. `now` is monotonic."""

    def __init__(self, *, delays: bool) -> None:
        """With `delays`, a deleted object also counts until the cause is known."""
        self._delays = delays
        self._existing: set[K] = set()
        self._series: dict[K, V] = {}
        self._deleted_at = float("-inf")
        self._retained: dict[K, V] = {}
        self._release_at = float("-inf")
        self._restoring_until = float("-inf")
        self.is_lost = False
        """The definition is or was missing, and no object has been seen since."""

    @property
    def retained(self) -> Mapping[K, V]:
        """The deleted objects that still count."""
        return self._retained

    def next_deadline(self) -> float | None:
        """Return when `on_deadline` releases the retained objects."""
        if self.is_lost or not self._retained:
            return None
        return max(self._release_at, self._restoring_until)

    def on_deadline(self, *, now: float) -> None:
        """Drop the retained objects if their time is over."""
        deadline = self.next_deadline()
        if deadline is not None and now >= deadline:
            self._retained.clear()

    def on_object(self, key: K, *, now: float) -> None:
        """A list or a watch showed this object."""
        if self.is_lost:
            self.is_lost = False
            if self._delays:  # the others are created one after the other
                self._restoring_until = now + TAKEAWAY_DELAY_S
        if key not in self._existing:
            # nothing can be created while the definition is being deleted
            self._existing.add(key)
            self._series.clear()
            self._retained.pop(key, None)
            self._release_at = now
        self.on_deadline(now=now)

    def on_deleted(self, key: K, last: V | None, *, now: float) -> None:
        """The object is gone; `last` is None if it was never readable."""
        if key not in self._existing:
            return
        self._existing.remove(key)
        if now - self._deleted_at > LAST_DELETION_S:
            self._series.clear()
        self._deleted_at = now
        self._release_at = now + (NEXT_DELETION_S if self._existing else LAST_DELETION_S)
        if last is not None:
            self._series[key] = last
            if self._delays or self.is_lost:
                self._retained[key] = last

    def on_undefined(self, *, now: float) -> None:
        """The server does not know the kind."""
        self.is_lost = True
        if now - self._deleted_at <= CAUSE_S:
            self._retained.update(self._series)

    def on_expired(self, *, now: float) -> None:
        """A watch cannot be resumed. Right after the last deletion, the definition is a new one."""
        if not self._existing and now - self._deleted_at <= CAUSE_S:
            self.on_undefined(now=now)
