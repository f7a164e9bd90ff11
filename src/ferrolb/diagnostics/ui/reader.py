"""Watches the cluster for the web page, and reports each new state to the HTTP server process."""

from __future__ import annotations

import asyncio
from contextlib import aclosing
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from ferrolb.diagnostics.collect import (
    ApiSource,
    CollectError,
    MoveFeed,
    Query,
    SnapshotReader,
    follow_answers,
    open_saved,
    read_everything,
    read_saved_moves,
)
from ferrolb.diagnostics.explain import for_sources
from ferrolb.diagnostics.history import Moves
from ferrolb.diagnostics.report import Answer, escape
from ferrolb.diagnostics.ui.messages import Update
from ferrolb.diagnostics.ui.overview import Overview
from ferrolb.diagnostics.ui.views import Views
from ferrolb.platform.kube import SERVICES

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from ferrolb.diagnostics.ui.messages import Question
    from ferrolb.platform.kube import ApiClient

_LATE_S: Final = 3.0
"""How much longer than the last one a refresh may take before the page calls it late."""

_PROBE: Final = Query(namespace="default", name="kubernetes")
"""A query before each refresh that detects a hung API server, whose watches only seem quiet."""

_MOVES_S: Final = 0.5
"""The shortest time between page updates for address moves: a failover brings thousands."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Origin:
    """The cluster or the saved files that the page shows."""

    connect: Callable[[], ApiClient]
    adapt: Callable[[Answer], Answer]
    """A function that rewrites an answer's commands so that they target this cluster."""
    saved: Path | None = None
    lb_namespace: str = ""


class Reader:
    """Keeps the latest state of the cluster that could be read, and renders views."""

    def __init__(self, origin: Origin, send: Callable[[Update], None]) -> None:
        self._origin = origin
        self._send = send
        self._update = Update(source="")
        self._moves = Moves()
        self._took_s = 0.0
        self._overview: Overview | None = None
        self._views: Views | None = None

    def html(self, question: Question) -> str:
        """Render a view as HTML. One other thread may call this, after the first update."""
        return self._views.html(question) if self._views else ""

    async def run(self, ready: Callable[[], None]) -> None:
        """Read the cluster and follow it while possible; call `ready` after the first read.

        Raises:
            CollectError: the first reading failed.
        """
        origin = self._origin
        if origin.saved is None:
            async with origin.connect() as client:
                await self._follow(client, ready)
            return
        reader = SnapshotReader(open_saved(origin.saved), lb_namespace=origin.lb_namespace)
        self._update = Update(source=escape(str(origin.saved)), is_saved=True)
        self._moves = read_saved_moves(origin.saved)
        self._show(Overview(await read_everything(reader)))
        ready()

    async def _follow(self, client: ApiClient, ready: Callable[[], None]) -> None:
        self._update = Update(source=escape(client.server))
        namespace = self._origin.lb_namespace
        moved = asyncio.Event()
        feed = MoveFeed(client, lb_namespace=namespace, changed=moved.set)
        read = partial(self._read, client, feed)
        async with aclosing(follow_answers(client, read, lb_namespace=namespace)) as readings:
            self._show(await anext(readings))
            ready()
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(job) for job in (feed.run(), self._take(feed, moved))]
                try:
                    async for reading in readings:
                        self._show(reading)
                except CollectError as error:
                    self._report_failure(f"{error} Correct this, then start ferrolb ui again.")
                for task in tasks:
                    task.cancel()

    async def _read(self, client: ApiClient, feed: MoveFeed, reader: SnapshotReader) -> Overview:
        loop = asyncio.get_running_loop()
        began = loop.time()
        timer = loop.call_later(self._took_s + _LATE_S, self._report_late)
        try:
            await ApiSource(client).read(SERVICES, _PROBE)
            if self._update.failure:
                feed.hasten()
            overview = Overview(await read_everything(reader))
        finally:
            timer.cancel()
        self._took_s = loop.time() - began
        return overview

    async def _take(self, feed: MoveFeed, moved: asyncio.Event) -> None:
        while True:
            await moved.wait()
            moved.clear()
            self._moves = feed.moves()
            self._publish()
            await asyncio.sleep(_MOVES_S)

    def _report_late(self) -> None:
        if self._overview is not None:
            self._update = replace(self._update, is_late=True)
            self._publish()

    def _report_failure(self, failure: str) -> None:
        """Keep the last state: during an outage of the API server, the speakers keep it too."""
        self._update = replace(self._update, failure=escape(failure))
        self._publish()

    def _show(self, reading: Overview | Answer) -> None:
        if isinstance(reading, Answer):
            self._report_failure(reading.verdict)
            return
        headlines = [answer.verdict for answer in reading.problems] or [reading.headline]
        self._overview = reading
        self._update = replace(
            self._update,
            read_at=f"{datetime.now(UTC):%b %d %H:%M:%S} UTC",
            is_late=False,
            failure="",
            headlines=tuple(map(escape, headlines)),
            entries=reading.entries,
        )
        self._publish()

    def _publish(self) -> None:
        if self._overview is not None:
            snapshot = self._overview.decisions.snapshot
            self._views = Views(
                self._overview,
                self._moves,
                adapt=lambda answer: self._origin.adapt(for_sources(answer, snapshot)),
            )
            self._send(self._update)
