"""Event aggregation: which Events a program writes, how often, and under which names.

Repeats are counted, similar messages combined, each object's Events rate-limited, and the Event of
a lasting condition is rewritten before it expires. This module does no I/O: `EventRecorder` takes
the pending writes, sends them, and reports the results.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model import TokenBucket, cut_message
from ferrolb.model.deadlines import DueQueue
from ferrolb.platform.reconcile.event_text import event_digest, event_name

if TYPE_CHECKING:
    from datetime import datetime

    from ferrolb.model import EventNote

COMBINED_PREFIX: Final = "(combined from similar events): "
"""Starts the message of the one event that similar ones are folded into."""

SIMILAR_MESSAGES: Final = 10
"""So many different Event messages of one object, type and reason are combined into one Event."""

SIMILAR_WINDOW_S: Final = 600.0
"""Seconds without a similar Event (same object, type and reason) until combining them ends."""

BURST: Final = 25
"""Events of one type about one object that may be written at once."""

REFILL_S: Final = 300.0
"""Seconds until an object that has used up its `BURST` may get one more event."""

REFRESH_FROM_S: Final = 900.0
"""The minimum age in seconds at which an Event is rewritten to keep it from expiring."""

REFRESH_SPREAD_S: Final = 2100.0
"""The length of the period over which rewrites that keep Events from expiring are spread.

It ends when an Event is 50 minutes old; API servers delete it after an hour. At one rewrite per
`REFRESH_GAP_S`, 5,400 Events created together can be kept alive; with more, some expire first.
"""

REFRESH_GAP_S: Final = 0.5
"""The minimum seconds between any two rewrites of expiring Events, to limit the API load."""

FORGET_AT_ONCE: Final = 64
"""So many deleted objects leave the caches together, because that reads all entries."""

type _Identity = tuple[str, str, str, str, str]


@dataclass(frozen=True, slots=True, kw_only=True)
class EventLimits:
    """How many Events the aggregator remembers, queues and refreshes; each takes about 1 kB."""

    known: int = 4096
    """The size of each cache: of Events, of per-object rate limits, and of similar Events.

    An evicted Event takes two more API requests when it recurs. An evicted rate limit starts anew.
    """
    pending: int = 20_000
    """The most events that may wait to be written: a start with 10,000 Services must lose none."""
    held: int = 10_000
    """The most Events that are rewritten periodically to keep them from expiring.

    This is about twice as many as can be rewritten in time, at one per `REFRESH_GAP_S`.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class EventSubject:
    """The object that an event is about; `namespace` is empty for a cluster-scoped one."""

    api_version: str
    kind: str
    namespace: str
    name: str
    uid: str = ""
    resource_version: str = ""

    @property
    def identity(self) -> _Identity:
        """The fields that identify the object: all but its resourceVersion."""
        return (self.api_version, self.kind, self.namespace, self.name, self.uid)


class EventKey(NamedTuple):
    """The namespace and name of a Kubernetes Event."""

    namespace: str
    name: str


@dataclass(frozen=True, slots=True, kw_only=True)
class EventWrite:
    """A pending write of a Kubernetes Event.

    If `is_new`, the Event is created; otherwise its count and last timestamp are patched.
    """

    key: EventKey
    subject: EventSubject
    note: EventNote
    count: int
    first: datetime
    last: datetime
    is_new: bool
    is_combined: bool
    """Whether the event stands for many similar ones, so its message changes between writes."""


class Admission(StrEnum):
    """Whether a recorded event was queued or dropped."""

    QUEUED = "queued"
    THROTTLED = "throttled"
    """Not queued, as its object has had too many Events; it is counted when the Event recurs."""
    OVERFLOW = "overflow"
    """The Event was dropped, because too many wait to be written."""


@dataclass(slots=True, kw_only=True)
class _Entry:
    key: EventKey
    subject: EventSubject
    note: EventNote
    first: datetime
    last: datetime
    is_combined: bool
    count: int = 0
    is_known: bool = False
    """Whether the event exists on the API server, as far as we know."""
    is_dirty: bool = False
    """Whether the Event recurred while it was being written, and needs another write."""


@dataclass(slots=True)
class _Similar:
    at: float
    messages: set[bytes] = field(default_factory=set)


@dataclass(frozen=True, slots=True, kw_only=True)
class _Hold:
    subject: EventSubject
    note: EventNote
    said_at: float


class _Recent[K: Hashable, V]:
    """A table of limited size that evicts the least recently used entry."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._items: OrderedDict[K, V] = OrderedDict()

    def get(self, key: K, make: Callable[[], V]) -> V:
        """Return a key's value, creating it if absent, and mark it as most recently used."""
        if key not in self._items:
            self._items[key] = make()
            if len(self._items) > self._limit:
                self._items.popitem(last=False)
        self._items.move_to_end(key)
        return self._items[key]

    def discard(self, is_obsolete: Callable[[K, V], bool]) -> None:
        """Remove the entries that a predicate selects."""
        for key in [key for key, value in self._items.items() if is_obsolete(key, value)]:
            del self._items[key]


class EventAggregator:
    """Counts, combines and throttles one source's events; `take` returns the next to write."""

    def __init__(self, limits: EventLimits | None = None) -> None:
        self._limits = limits if limits is not None else EventLimits()
        self._known: _Recent[EventKey, _Entry] = _Recent(self._limits.known)
        self._similar: _Recent[tuple[_Identity, str, str], _Similar] = _Recent(self._limits.known)
        self._buckets: _Recent[tuple[_Identity, str], TokenBucket] = _Recent(self._limits.known)
        self._deleted: set[tuple[str, str, str]] = set()  # kind, namespace, name
        # An entry is in at most one of these two, and may have left _known.
        self._pending: OrderedDict[EventKey, _Entry] = OrderedDict()
        self._in_flight: dict[EventKey, _Entry] = {}
        self._holds: dict[Hashable, _Hold] = {}
        # Each key of _holds is in one of these two: said too recently to be said again, or ready
        # for it, ordered by when it was said: the one said longest ago expires first.
        self._fresh: DueQueue[Hashable] = DueQueue()
        self._ripe: DueQueue[Hashable] = DueQueue()
        self._refresh_at = float("-inf")

    @property
    def pending(self) -> int:
        """How many events wait to be written."""
        return len(self._pending)

    @property
    def held(self) -> int:
        """How many events are being kept alive by refreshing."""
        return len(self._holds)

    def record(
        self, subject: EventSubject, note: EventNote, *, now: float, wall: datetime
    ) -> Admission:
        """Count the event and queue it for writing, unless the object's rate limit is exceeded."""
        entry = self._observe(subject, note, now=now, wall=wall)
        if not self._allow((subject.identity, note.type), now=now):
            return Admission.THROTTLED
        return self._enqueue(entry)

    def take(self) -> EventWrite | None:
        """Return the next Event to write, or None.

        Report the result with `on_written`, `on_dropped` or `on_interrupted`.
        """
        if not self._pending:
            return None
        key, entry = self._pending.popitem(last=False)
        self._in_flight[key] = entry
        return EventWrite(
            key=key,
            subject=entry.subject,
            note=entry.note,
            count=entry.count,
            first=entry.first,
            last=entry.last,
            is_new=not entry.is_known,
            is_combined=entry.is_combined,
        )

    def on_written(self, key: EventKey, *, earlier: int = 0) -> None:
        """Note that an Event was written.

        `earlier` is added to its `count`: the occurrences that previous processes had stored in it.
        """
        entry = self._in_flight.pop(key)
        entry.is_known = True
        entry.count += earlier
        self._requeue(entry)

    def on_dropped(self, key: EventKey) -> None:
        """Note that an Event's write was abandoned; its count goes into its next occurrence."""
        self._requeue(self._in_flight.pop(key))

    def on_interrupted(self, key: EventKey) -> None:
        """Queue an Event again, because its write was interrupted with an unknown outcome."""
        entry = self._in_flight.pop(key)
        entry.is_dirty = True
        self._requeue(entry)

    def hold(self, key: Hashable, subject: EventSubject, note: EventNote, *, now: float) -> bool:
        """Keep a just recorded Event from expiring by rewriting it, until `release(key)`.

        A further call with the same key replaces the Event if it differs. Return False if too many
        Events are kept alive already; this one will then expire.
        """
        hold = self._holds.get(key)
        if hold is not None and hold.note == note and hold.subject.uid == subject.uid:
            return True
        self.release(key)
        if len(self._holds) >= self._limits.held:
            return False
        self._hold(key, subject, note, now=now)
        return True

    def release(self, key: Hashable) -> None:
        """Let the Kubernetes Event expire that `hold` has kept alive under `key`, if any."""
        self._holds.pop(key, None)
        self._fresh.discard(key)
        self._ripe.discard(key)

    def forget(self, kind: str, namespace: str, name: str) -> None:
        """Drop a deleted object's counts and rate limits soon; its queued Events stay."""
        deleted = self._deleted
        deleted.add((kind, namespace, name))
        if len(deleted) >= FORGET_AT_ONCE:
            self._known.discard(lambda _, entry: entry.subject.identity[1:4] in deleted)
            self._similar.discard(lambda key, _: key[0][1:4] in deleted)
            self._buckets.discard(lambda key, _: key[0][1:4] in deleted)
            deleted.clear()

    def lasting(self) -> set[tuple[Hashable, EventNote]]:
        """Return the Events that `hold` keeps from expiring, as pairs of object and content."""
        return {(hold.subject.identity, hold.note) for hold in self._holds.values()}

    def next_deadline(self) -> float | None:
        """Return when an Event must next be rewritten to keep it from expiring, or None."""
        if self._ripe:
            return self._refresh_at
        due = self._fresh.next_due()
        return None if due is None else max(due, self._refresh_at)

    def on_deadline(self, *, now: float, wall: datetime) -> Admission | None:
        """Queue at most one Event that is due to be rewritten before it expires; else None."""
        if now < self._refresh_at:
            return None
        while (popped := self._fresh.pop(now)) is not None:
            key = popped[0]
            self._ripe.set(key, self._holds[key].said_at)
        if (popped := self._ripe.pop(now)) is None:
            return None
        key = popped[0]
        hold = self._holds[key]
        self._refresh_at = now + REFRESH_GAP_S
        self._hold(key, hold.subject, hold.note, now=now)
        return self._enqueue(self._observe(hold.subject, hold.note, now=now, wall=wall))

    def _hold(self, key: Hashable, subject: EventSubject, note: EventNote, *, now: float) -> None:
        self._holds[key] = _Hold(subject=subject, note=note, said_at=now)
        digest = event_digest(subject.uid, note)
        share = int.from_bytes(digest) / (1 << 8 * len(digest))
        self._fresh.set(key, now + REFRESH_FROM_S + share * REFRESH_SPREAD_S)

    def _observe(
        self, subject: EventSubject, note: EventNote, *, now: float, wall: datetime
    ) -> _Entry:
        self._deleted.discard((subject.kind, subject.namespace, subject.name))
        note = replace(note, message=cut_message(note.message))
        digest = event_digest(subject.uid, note)
        is_combined = self._is_one_of_many(subject, note, digest, now=now)
        if is_combined:
            # The prefix stands for all messages, so that they are one event.
            digest = event_digest(subject.uid, replace(note, message=COMBINED_PREFIX))
            note = replace(note, message=cut_message(COMBINED_PREFIX + note.message))
        key = EventKey(subject.namespace, event_name(subject.name, digest))
        entry = self._find_or_make(
            key,
            lambda: _Entry(
                key=key,
                subject=subject,
                note=note,
                first=wall,
                last=wall,
                is_combined=is_combined,
            ),
        )
        entry.subject = subject
        entry.note = note
        entry.last = wall
        entry.count += 1
        return entry

    def _find_or_make(self, key: EventKey, make: Callable[[], _Entry]) -> _Entry:
        def unfinished_or_new() -> _Entry:
            return self._pending.get(key) or self._in_flight.get(key) or make()

        return self._known.get(key, unfinished_or_new)

    def _is_one_of_many(
        self, subject: EventSubject, note: EventNote, digest: bytes, *, now: float
    ) -> bool:
        similar = self._similar.get(
            (subject.identity, note.type, note.reason), lambda: _Similar(now)
        )
        if now - similar.at > SIMILAR_WINDOW_S:
            similar.messages.clear()
        similar.at = now
        if digest in similar.messages:
            return False
        if len(similar.messages) >= SIMILAR_MESSAGES - 1:
            return True
        similar.messages.add(digest)
        return False

    def _allow(self, key: tuple[_Identity, str], *, now: float) -> bool:
        bucket = self._buckets.get(key, lambda: TokenBucket(burst=BURST, interval_s=REFILL_S))
        return bucket.take(now=now)

    def _enqueue(self, entry: _Entry) -> Admission:
        if entry.key in self._in_flight:
            entry.is_dirty = True
        elif entry.key not in self._pending:
            if len(self._pending) + len(self._in_flight) >= self._limits.pending:
                return Admission.OVERFLOW
            self._pending[entry.key] = entry
        return Admission.QUEUED

    def _requeue(self, entry: _Entry) -> None:
        if entry.is_dirty:
            entry.is_dirty = False
            self._pending[entry.key] = entry
