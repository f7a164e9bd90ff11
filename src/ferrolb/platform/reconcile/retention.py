"""Keeps configuration objects in effect that were deleted only because their CRD was.

An API server deletes a CustomResourceDefinition in three steps. It deletes each object, and watches
show that like any other deletion. It then answers 404. A second later it ends the watches; resuming
one fails with 404, or with 410 if the definition exists again. So the cause of a deletion is known
only afterwards. Speakers have no right to read definitions.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from typing import Final

from ferrolb.model import LAST_DELETION_S, NEXT_DELETION_S, TAKEAWAY_DELAY_S

CAUSE_S: Final = 10.0
"""Deletions at most this long before a 404 or 410 are attributed to the deletion of the CRD.

It allows for the 5 s that an API server waits before it checks again whether all objects of the CRD
are gone.
"""


class Retention[K: Hashable, V]:
    """Decides which objects deleted along with their CRD stay in effect. `now` is monotonic."""

    def __init__(self, *, delays: bool) -> None:
        """Create an empty record of one kind's existing and deleted objects.

        With `delays`, each deleted object stays in effect until it is clear whether its CRD was
        deleted too. Without, it is dropped at once, and restored if the CRD turns out missing.
        """
        self._delays = delays
        self._existing: set[K] = set()
        self._series: dict[K, V] = {}
        self._deleted_at = float("-inf")
        self._retained: dict[K, V] = {}
        self._release_at = float("-inf")
        self._restoring_until = float("-inf")
        self.is_lost = False
        """Whether the CRD is or was missing, and no object of its kind has been seen since."""

    @property
    def retained(self) -> Mapping[K, V]:
        """The deleted objects that stay in effect, because their CRD went or may be going."""
        return self._retained

    def next_deadline(self) -> float | None:
        """Return when the deleted objects that are still in effect are to be dropped."""
        if self.is_lost or not self._retained:
            return None
        return max(self._release_at, self._restoring_until)

    def on_deadline(self, *, now: float) -> None:
        """Drop the objects kept in effect after their deletion, if `next_deadline` has passed."""
        deadline = self.next_deadline()
        if deadline is not None and now >= deadline:
            self._retained.clear()

    def on_object(self, key: K, *, now: float) -> None:
        """Record that an object exists, which proves that its CRD does too.

        A new object ends the retention of deleted ones. If the CRD was missing and `delays` is set,
        they stay for another `TAKEAWAY_DELAY_S`, while they may be re-created.
        """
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
        """Remember a deleted object, to keep it in effect if its CRD turns out to be deleted too.

        `last` is the object's last version, or None if that could not be read.
        """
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
        """Handle a 404, which means that the CRD was deleted.

        Objects that were deleted just before are assumed to have gone with it, and stay in effect.
        """
        self.is_lost = True
        if now - self._deleted_at <= CAUSE_S:
            self._retained.update(self._series)

    def on_expired(self, *, now: float) -> None:
        """Handle a watch that has failed with 410 Gone.

        If the kind's last object was deleted within `CAUSE_S`, assume that the CRD was deleted and
        re-created, and keep the deleted objects in effect.
        """
        if not self._existing and now - self._deleted_at <= CAUSE_S:
            self.on_undefined(now=now)
