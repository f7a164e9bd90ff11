"""The queue of object keys to reconcile; it has no duplicates, and gives a key to one worker."""

from __future__ import annotations

from collections.abc import Hashable
from math import inf
from typing import Final

from ferrolb.model.deadlines import DueQueue, earliest
from ferrolb.platform.reconcile.backoff import Backoff, Jitter
from ferrolb.platform.reconcile.errors import ReconcileError
from ferrolb.platform.reconcile.ranked import Rank, RankedKeys

DEFAULT_BACKOFF: Final = Backoff(base_s=0.005, cap_s=30.0)
"""The delays before a failed key is retried.

They start at 5 ms, because most failures are write conflicts, which the next watch event resolves.
They may grow to 30 s, because the end of an API outage cuts them short: see `Queue.hasten` and
`PROBES`.
"""

FEW: Final = 16
"""Up to so many keys whose requests got no response are retried individually. With more, an
outage is assumed, and one key at a time probes the API for all."""

PROBES: Final = Backoff(base_s=0.2, cap_s=2.0)
"""The backoff during an API outage, when one key at a time is retried to detect its end.

The goal is to finish all pending API writes within 5 s after an outage. The cap of 2 s leaves 3 s,
enough for a thousand writes.
"""

HOLD_S: Final = 1.0
"""The longest time for which ready keys are held back to let a more urgent key go first.

This happens when the urgent key was queued again while it is still being reconciled. That usually
takes milliseconds, but a key that hangs or keeps changing must not block the others.
"""


class Queue[K: Hashable]:
    """A FIFO work queue of keys to reconcile, without duplicates, with delays and retries.

    A key that is added while a worker has it is handed out again only after that worker is done. If
    a `rank` function is given, keys with a lower rank come first.
    """

    def __init__(
        self,
        *,
        jitter: Jitter,
        backoff: Backoff = DEFAULT_BACKOFF,
        few: int = FEW,
        rank: Rank[K] | None = None,
    ) -> None:
        self._jitter = jitter
        self._backoff = backoff
        self._few = few
        # no key of _ready is in _running
        self._ready: RankedKeys[K] = RankedKeys(rank or (lambda _: 0))
        self._running: set[K] = set()
        # keys of _running to be worked once more
        self._again: set[K] = set()
        # the end of the one hold that is allowed until _ready is empty again
        self._held_until: float | None = None
        # keys to be added at a later time; they may be in the others as well
        self._delayed: DueQueue[K] = DueQueue()
        self._failures: dict[K, int] = {}
        # keys of _failures that were asked to rest, with the time until which
        self._resting: dict[K, float] = {}
        # keys of _failures whose last pass got no answer
        self._unanswered: set[K] = set()
        # keys of _unanswered that wait until another one is answered, each with its failures:
        # those with the fewest come first; none is in _ready or _running
        self._waiting: DueQueue[K] = DueQueue()
        self._is_answered = True
        # when the next waiting key is tried; None while it is
        self._probe_at: float | None = None
        self._probes = 0
        self.held_rank: int | None = None
        """Keys of this rank and above stay in the queue for now; None hands out all."""

    @property
    def ready(self) -> int:
        """How many keys wait for a worker."""
        return len(self._ready) + (len(self._waiting) if self._is_answered else 0)

    @property
    def running(self) -> int:
        """How many keys workers are reconciling now."""
        return len(self._running)

    @property
    def delayed(self) -> int:
        """How many keys wait for their delay to end, or for the API to respond again."""
        return len(self._delayed) + (0 if self._is_answered else len(self._waiting))

    def is_ready(self, key: K) -> bool:
        """Return whether `key` waits for a worker."""
        return key in self._ready

    def is_failing(self, key: K) -> bool:
        """Return whether the last pass over `key` has failed, so that another one follows."""
        return key in self._failures

    def add(self, key: K) -> None:
        """Queue `key` to be reconciled as soon as possible."""
        if key in self._running:
            self._again.add(key)
        else:
            self._ready.add(key)
            if self._waiting:
                self._waiting.discard(key)

    def add_after(self, key: K, delay_s: float, *, now: float) -> None:
        """Queue `key` to be reconciled after `delay_s`; of several delays the earliest counts.

        The delayed entry stays even if `add` has the key reconciled before that time.
        """
        due = now + delay_s
        known = self._delayed.due(key)
        if known is None or due < known:
            self._delayed.set(key, due)

    def take(self, *, now: float) -> K | None:
        """Hand out the next key, or None; it has to come back by `done` or `failed`."""
        while (popped := self._delayed.pop(now)) is not None:
            self.add(popped[0])
        if self._waiting:
            self._let_in(now)
        if not self._ready:
            return None
        if self.held_rank is not None and not self._ready.has_below(self.held_rank):
            self._held_until = None
            return None
        if any(map(self._ready.would_lead, self._again)):
            self._held_until = self._held_until or now + HOLD_S
            if now < self._held_until:
                return None
        key = self._ready.pop()
        if not self._ready:
            self._held_until = None
        self._running.add(key)
        return key

    def done(self, key: K) -> None:
        """Note that a key was reconciled successfully, and reset its backoff.

        Raises:
            ReconcileError: the key was not handed out by `take`, or is back already.
        """
        self._give_back(key)
        if self._failures.pop(key, None) is not None:
            self._resting.pop(key, None)
            self._on_answer(key)

    def failed(
        self, key: K, *, now: float, at_least_s: float = 0.0, is_answered: bool = True
    ) -> float | None:
        """Schedule a retry of a key whose reconciliation failed; return the wait in seconds.

        The wait grows with each failure in a row, and is never below `at_least_s`. `is_answered` is
        false if the API did not respond. If that happens to many keys, None is returned: the key
        then waits until the API responds again.

        Raises:
            ReconcileError: the key was not handed out by `take`, or is back already.
        """
        self._give_back(key)
        failures = self._failures.get(key, 0) + 1
        self._failures[key] = failures
        if at_least_s:
            self._resting[key] = now + at_least_s
        else:
            self._resting.pop(key, None)
        if is_answered:
            self._on_answer(key)
        elif self._has_to_wait(key, now=now, at_least_s=at_least_s):
            return None
        delay = max(self._backoff.delay_s(failures, self._jitter), at_least_s)
        self.add_after(key, delay, now=now)
        return delay

    def hasten(self, *, now: float = inf) -> None:
        """Retry all failed keys without waiting for their backoff, as after an API outage.

        If `now` is given, a minimum wait that was passed to `failed` as `at_least_s` still applies.
        """
        self._let_all_in()
        for key in [key for key in self._failures if key not in self._waiting]:
            rest_until = self._resting.get(key, now)
            if rest_until > now:
                self.add_after(key, rest_until - now, now=now)
            else:
                self.add(key)

    def failures(self, key: K) -> int:
        """Return how often in a row reconciling the key has failed."""
        return self._failures.get(key, 0)

    def next_deadline(self) -> float | None:
        """Return when the next postponed key becomes due, or None if there is none.

        Keys that are ready now are not considered, so first call `take` until it returns None.
        """
        due = earliest(self._delayed.next_due(), self._held_until)
        return earliest(due, self._probe_at) if self._waiting and not self._is_answered else due

    def _has_to_wait(self, key: K, *, now: float, at_least_s: float) -> bool:
        """Note that a key's API request got no response; return whether its retry is suspended.

        When many keys get no response, an outage is assumed, and they wait for its end.
        """
        self._unanswered.add(key)
        self._is_answered = False
        if len(self._unanswered) <= self._few or key in self._ready:
            return False
        self._waiting.set(key, self._failures[key])
        if self._probe_at is None:
            self._probes += 1
            delay = max(PROBES.delay_s(self._probes, self._jitter), at_least_s)
            self._probe_at = now + delay
        return True

    def _on_answer(self, key: K) -> None:
        if key in self._unanswered:
            self._unanswered.remove(key)
            self._let_all_in()

    def _let_all_in(self) -> None:
        """Release the keys that waited for the API to respond again, behind the ready ones."""
        self._is_answered = True
        self._probe_at = None
        self._probes = 0

    def _let_in(self, now: float) -> None:
        if self._is_answered:
            if self._ready:
                return
        elif self._probe_at is None or now < self._probe_at:
            return
        self._probe_at = None
        popped = self._waiting.pop(inf)
        if popped is not None:
            self._ready.add(popped[0])

    def _give_back(self, key: K) -> None:
        if key not in self._running:
            raise ReconcileError(f"{key!r} is not being worked")
        self._running.remove(key)
        if key in self._again:
            self._again.remove(key)
            self._ready.add(key)
