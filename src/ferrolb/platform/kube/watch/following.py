"""Starts a program's reflectors, counts their events, and waits for their first lists."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ferrolb.platform.kube.errors import ConflictError
from ferrolb.platform.kube.watch.cache import ApiObject, Cache
from ferrolb.platform.kube.watch.reflector import Reflector, ReflectorOptions

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    import msgspec

    from ferrolb.platform.kube.api.client import ApiClient
    from ferrolb.platform.kube.resource import Resource
    from ferrolb.platform.telemetry import ClientMetrics


class Follower:
    """Starts a list-and-watch task (a reflector) for each cache, all in one task group."""

    def __init__(
        self,
        client: ApiClient,
        group: asyncio.TaskGroup,
        *,
        metrics: ClientMetrics,
        on_return: Callable[[], None],
        checks_first: Sequence[Cache[Any]] = (),
        check_spread_s: Callable[[], float] = lambda: 0.0,
    ) -> None:
        """Create a follower that runs its list-and-watch tasks in `group`.

        `on_return` is called, once for each resource, when the API is back after an outage. After a
        lost connection the caches in `checks_first` are relisted at once, and the others within the
        seconds that `check_spread_s` returns: see `ReflectorOptions`.
        """
        self._checks_first = checks_first
        self._check_spread_s = check_spread_s
        self._client = client
        self._group = group
        self._observer = _Observer(metrics, on_return)
        self._running: dict[Cache[Any], tuple[asyncio.Task[None], Callable[[], None]]] = {}

    def follow[T: ApiObject](
        self,
        resource: Resource,
        cache: Cache[T],
        decode: Callable[[msgspec.Raw], T],
        options: ReflectorOptions,
    ) -> None:
        """Keep `cache` equal to what the API holds of `resource`."""
        options = replace(
            options,
            checks_first=options.checks_first or cache in self._checks_first,
            check_spread_s=self._check_spread_s,
        )
        reflector = Reflector(
            self._client, resource, cache, decode=decode, options=options, observer=self._observer
        )
        task = self._group.create_task(reflector.run(), name=f"reflector {resource.plural}")
        self._running[cache] = (task, partial(self.follow, resource, cache, decode, options))

    async def list_again(self, caches: Sequence[Cache[Any]]) -> None:
        """Relist these caches; return once they hold everything written before the call."""
        for cache in caches:
            task, start = self._running[cache]
            task.cancel()
            await asyncio.wait([task])
            cache.synced.clear()
            start()
        for cache in caches:
            await cache.synced.wait()


async def wait_for_lists(steps: Mapping[str, asyncio.Event], done: Callable[[str], None]) -> None:
    """Wait for each cache's first list, and call `done` with its name when it is complete."""

    async def wait(name: str, event: asyncio.Event) -> None:
        await event.wait()
        done(name)

    async with asyncio.TaskGroup() as group:
        for name, event in steps.items():
            group.create_task(wait(name, event))


class FailureCounter:
    """Counts in the metrics how often a work queue's handler raises."""

    def __init__(self, metrics: ClientMetrics) -> None:
        self._metrics = metrics

    def worked(self) -> None:
        """Ignore that a work queue's handler has finished a run; only failures are counted here."""

    def failed(self, error: BaseException) -> None:
        """Count an error of a work queue's handler in the metrics, unless it is a 409 Conflict."""
        if not isinstance(error, ConflictError):
            self._metrics.update_errors.inc()


class _Observer:
    """Counts relists and undecodable objects, and calls back when an API outage ends."""

    def __init__(self, metrics: ClientMetrics, on_return: Callable[[], None]) -> None:
        self._metrics = metrics
        self._on_return = on_return

    def relisted(self, resource: Resource) -> None:
        self._metrics.relists.labels(resource.plural).inc()

    def undecodable(self, resource: Resource) -> None:
        self._metrics.undecodable.labels(resource.plural).inc()

    def answered_again(self) -> None:
        self._on_return()
