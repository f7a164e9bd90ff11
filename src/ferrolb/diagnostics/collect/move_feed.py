"""Streams the speakers' logs, to keep a live timeline of address moves between nodes."""

from __future__ import annotations

import asyncio
from contextlib import aclosing, suppress
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.live import LiveSource
from ferrolb.diagnostics.collect.pod_logs import (
    describe_failures,
    failure_of,
    log_lines,
    read_previous,
)
from ferrolb.diagnostics.collect.reading import SnapshotReader
from ferrolb.diagnostics.collect.source import CollectError
from ferrolb.diagnostics.history import Log, Moves, find_moves
from ferrolb.platform.kube import ApiError, ForbiddenError, NotFoundError, SilentError, half_to_full
from ferrolb.platform.reconcile import Backoff

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.diagnostics.snapshot import ProgramPod
    from ferrolb.platform.kube import ApiClient

_RETRY: Final = Backoff(base_s=1.0, cap_s=60.0)

_SILENCE_S: Final = 1800.0
"""A log stream is opened again after this long without a line, in case its connection is dead."""

_RECORDS: Final = 2000
"""How many of the newest log records are kept for each speaker."""

_MAX_GONE: Final = 100
"""The most deleted Pods whose log records are kept."""


class MoveFeed:
    """Watches the speakers' Pods, and keeps one log stream open for each."""

    def __init__(
        self,
        client: ApiClient,
        *,
        lb_namespace: str = "",
        changed: Callable[[], None] = lambda: None,
    ) -> None:
        """Prepare to stream speaker logs; `changed` is called when `moves` may have changed."""
        self._client = client
        self._lb_namespace = lb_namespace
        self._changed = changed
        self._logs: dict[str, Log] = {}
        self._streams: dict[str, tuple[ProgramPod, asyncio.Task[None]]] = {}
        self._failures: dict[str, str] = {}
        self._problem = ""
        self._moves: Moves | None = None
        self._hastened = asyncio.Event()

    def hasten(self) -> None:
        """End the pauses between attempts: the API server is back."""
        self._hastened.set()
        self._hastened = asyncio.Event()

    def moves(self) -> Moves:
        """Return the moves of addresses between nodes that the logs have shown so far."""
        if self._moves is None:
            unknown = filter(None, (self._problem, *describe_failures(self._failures)))
            logs = [
                log
                for name, log in self._logs.items()
                if log.entries or (name in self._streams and not self._failures.get(name))
            ]
            self._moves = find_moves(logs, unknown)
        return self._moves

    async def run(self) -> None:
        """Follow the logs until cancelled; failures appear in `Moves.unknown`."""
        source = LiveSource(self._client)
        failures = 0
        try:
            async with asyncio.TaskGroup() as group:
                while True:
                    source.changed.clear()
                    lost = source.lost_watches
                    is_read = await self._read_pods(source, group)
                    self._touch()
                    if is_read:
                        await source.changed.wait()
                    failures = 0 if is_read and lost == source.lost_watches else failures + 1
                    failures = min(failures, await self._pause(failures + 1))
        finally:
            await source.close()

    async def _pause(self, attempts: int) -> int:
        """Wait before the next attempt. Return `attempts`, or 0 if the wait was cut short."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_RETRY.delay_s(attempts, half_to_full)):
                await self._hastened.wait()
                return 0
        return attempts

    async def _read_pods(self, source: LiveSource, group: asyncio.TaskGroup) -> bool:
        try:
            found = await SnapshotReader(source, lb_namespace=self._lb_namespace).read_programs()
        except CollectError as error:
            self._problem = str(error).removesuffix(".")
            return False
        pods = {pod.name: pod for pod in found if pod.component == "speaker"}
        self._problem = "" if pods else "no Pod of a speaker was found"
        for name, (pod, task) in list(self._streams.items()):
            if pods.get(name) != pod:
                task.cancel()
                del self._streams[name]
                self._failures.pop(name, None)
        for name in [name for name in self._logs if name not in pods][:-_MAX_GONE]:
            del self._logs[name]
        for name in pods.keys() - self._streams.keys():
            self._streams[name] = pods[name], group.create_task(self._follow(pods[name]))
        return True

    async def _follow(self, pod: ProgramPod) -> None:
        """Stream a Pod's log, with reconnects, until the Pod has stopped or access is refused."""
        log = self._logs.get(pod.name) or Log(pod.name, limit=_RECORDS)
        if log.first is None:
            await read_previous(self._client, pod, log)
        if log.entries:
            self._logs[pod.name] = log
        attempts = 0
        while True:
            last = log.last
            is_final = not pod.is_running
            try:
                await self._stream(pod, log)
            except ApiError as error:
                self._failures[pod.name] = failure_of(error, pod)
                is_final |= isinstance(error, ForbiddenError | NotFoundError)
            self._touch()
            if is_final:
                return
            attempts = attempts + 1 if log.last == last else 1
            attempts = await self._pause(attempts)

    async def _stream(self, pod: ProgramPod, log: Log) -> None:
        params = {"follow": "true"}
        if log.last is not None:
            params["sinceTime"] = f"{log.last:%Y-%m-%dT%H:%M:%SZ}"
        with suppress(SilentError):
            async with aclosing(
                log_lines(self._client, pod, params, silence_s=_SILENCE_S)
            ) as lines:
                async for line in lines:
                    self._logs[pod.name] = log
                    had_failed = self._failures.pop(pod.name, "")
                    if log.add(line) or had_failed or (not log.entries and log.first == log.last):
                        self._touch()

    def _touch(self) -> None:
        self._moves = None
        self._changed()
