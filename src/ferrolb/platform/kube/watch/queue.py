"""Runs the workers of a `reconcile.Queue`: concurrently, one per key, retrying failures."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Hashable
from dataclasses import dataclass
from typing import Any, Final, Protocol

from ferrolb.platform import clock
from ferrolb.platform.kube.errors import ApiError, ConflictError, ForbiddenError, is_outage
from ferrolb.platform.kube.jitter import half_to_full
from ferrolb.platform.reconcile import Queue
from ferrolb.platform.telemetry import Logger, get_logger

DEFAULT_WORKERS: Final = 16
"""How many keys a work queue reconciles at once: enough writes to keep one API server busy."""

DEFAULT_GRACE_S: Final = 1.0
"""Seconds for a work queue's running handlers to finish; the whole shutdown may take only 2 s."""


REFUSED_RETRY_S: Final = 10.0
"""The least wait before retrying a key after an RBAC refusal; an admin must change a role first."""


@dataclass(frozen=True, slots=True)
class RequeueAfter:
    """A queue handler's result: success, but reconcile the key again in so many seconds."""

    delay_s: float


type Handle[K: Hashable] = Callable[[K], Coroutine[Any, Any, RequeueAfter | None]]


class QueueObserver(Protocol):
    """Is told of each finished or failed run of a work queue's handler, for metrics."""

    def worked(self) -> None:
        """Note that the queue's handler has finished with a key, successfully or not."""

    def failed(self, error: BaseException) -> None:
        """Note that the queue's handler has raised for a key, which will be retried."""


class QueueDriver[K: Hashable]:
    """Calls a handler for each queued key (a *pass*), up to `workers` at a time.

    A pass that raises is logged, counted and tried again with growing waits, whatever it raised:
    this is the task supervisor of passes. Keys may be added before `run`.
    """

    def __init__(
        self,
        name: str,
        handle: Handle[K],
        *,
        workers: int = DEFAULT_WORKERS,
        grace_s: float = DEFAULT_GRACE_S,
        observer: QueueObserver | None = None,
        rank: Callable[[K], int] | None = None,
    ) -> None:
        """Set up the work queue; with a `rank` function, keys of lower rank are handled first."""
        self._name = name
        self._handle = handle
        self._workers = workers
        self._grace_s = grace_s
        self._observer = observer
        self._queue: Queue[K] = Queue(jitter=half_to_full, rank=rank)
        self._tasks: dict[asyncio.Task[RequeueAfter | None], K] = {}
        self._wake = asyncio.Event()
        self._is_stopping = False
        self.idle = asyncio.Event()
        """Set while no key waits for a worker or is being worked."""
        self.idle.set()
        self._log: Logger = get_logger(queue=name)

    @property
    def pending(self) -> int:
        """How many keys wait for a worker or are being worked; delayed ones do not count."""
        return self._queue.ready + self._queue.running

    def is_ready(self, key: K) -> bool:
        """Return whether `key` waits for a worker."""
        return self._queue.is_ready(key)

    def is_failing(self, key: K) -> bool:
        """Return whether the last pass over `key` has failed, so that another one follows."""
        return self._queue.is_failing(key)

    def add(self, key: K) -> None:
        """Queue `key` to be reconciled as soon as possible."""
        self._queue.add(key)
        self.idle.clear()
        self._wake.set()

    def add_after(self, key: K, delay_s: float) -> None:
        """Queue `key` to be reconciled in `delay_s` seconds, unless it is due earlier."""
        self._queue.add_after(key, delay_s, now=clock.now())
        self._wake.set()

    def set_workers(self, workers: int) -> None:
        """Set how many keys may be reconciled concurrently."""
        self._workers = workers
        self._wake.set()

    def hold_back(self, rank: int | None) -> None:
        """Reconcile no keys of this rank and above, until this is called with None."""
        self._queue.held_rank = rank
        self._wake.set()

    def hasten(self) -> None:
        """Retry failed keys without waiting for their backoff, because an API outage is over."""
        self._queue.hasten(now=clock.now())
        self._wake.set()

    def stop(self) -> None:
        """Take no more keys; `run` returns once running handlers end or their grace is over."""
        self._is_stopping = True
        self._wake.set()

    async def run(self) -> None:
        """Reconcile queued keys until stopped or cancelled; running handlers then get `grace_s`."""
        try:
            while not self._is_stopping:
                self._wake.clear()
                self._start_passes()
                await self._wait()
        finally:
            self._is_stopping = True
            await self._end_passes()

    def _start_passes(self) -> None:
        while len(self._tasks) < self._workers:
            key = self._queue.take(now=clock.now())
            if key is None:
                return
            task = asyncio.create_task(self._handle(key), name=f"{self._name} {key}")
            self._tasks[task] = key
            self.idle.clear()
            task.add_done_callback(self._take_back)

    async def _wait(self) -> None:
        """Wait for a wake-up or, if a worker is free, for the next deadline."""
        deadline = self._queue.next_deadline() if len(self._tasks) < self._workers else None
        if deadline is None:
            await self._wake.wait()
            return
        timer = asyncio.get_running_loop().call_at(deadline, self._wake.set)
        try:
            await self._wake.wait()
        finally:
            timer.cancel()

    async def _end_passes(self) -> None:
        if not self._tasks:
            return
        _, late = await asyncio.wait(tuple(self._tasks), timeout=self._grace_s)
        for task in late:
            self._log.warning("pass cut off", key=str(self._tasks[task]))
            task.cancel()
        if late:
            await asyncio.wait(late)

    def _take_back(self, task: asyncio.Task[RequeueAfter | None]) -> None:
        key = self._tasks.pop(task)
        error = asyncio.CancelledError() if task.cancelled() else task.exception()
        if error is None:
            self._queue.done(key)
            again = task.result()
            if again is not None:
                self._queue.add_after(key, again.delay_s, now=clock.now())
        elif task.cancelled() and self._is_stopping:
            # cut off at the end, which has been said: no failure, and nothing to be tried again
            self._queue.done(key)
        else:
            self._fail(key, error)
        if self._observer is not None:
            self._observer.worked()
        if not self.pending:
            self.idle.set()
        self._wake.set()

    def _fail(self, key: K, error: BaseException) -> None:
        is_refused = isinstance(error, ForbiddenError) and error.right is not None
        asked_s = error.retry_after_s if isinstance(error, ApiError) else 0.0
        asked_s = max(asked_s, REFUSED_RETRY_S) if is_refused else asked_s
        delay_s = self._queue.failed(
            key, now=clock.now(), at_least_s=asked_s, is_answered=not is_outage(error)
        )
        if self._observer is not None:
            self._observer.failed(error)
        retry_s = None if delay_s is None else round(delay_s, 3)  # None: once the API answers
        fields = {"key": str(key), "error": repr(error), "retry_s": retry_s}
        if isinstance(error, ConflictError):
            # ordinary: the object changed under the pass, which now looks again
            self._log.debug("pass in conflict", **fields)
        elif is_refused:
            # what is missing is said once, by `Rights`
            self._log.debug("pass not allowed", **fields)
        elif isinstance(error, ApiError):
            self._log.warning("pass failed", **fields)
        else:
            self._log.error("pass failed", exc_info=error, **fields)
