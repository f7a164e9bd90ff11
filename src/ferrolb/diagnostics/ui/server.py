"""The HTTP server of `ferrolb ui`.

It answers the page's searches itself. It requests other content from a separate process, which
reads the cluster.
"""

from __future__ import annotations

import asyncio
import gc
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

import msgspec
from starlette.applications import Starlette
from starlette.responses import HTMLResponse, PlainTextResponse, Response, StreamingResponse
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles

from ferrolb.diagnostics.ui.guard import Guard
from ferrolb.diagnostics.ui.messages import Question, Selection, Update
from ferrolb.diagnostics.ui.rendering import render
from ferrolb.diagnostics.ui.search import MAX_RESULTS, search
from ferrolb.diagnostics.ui.views import VIEWS
from ferrolb.platform.runtime import serve_http

if TYPE_CHECKING:
    import socket
    from collections.abc import AsyncIterator
    from multiprocessing.connection import Connection

    from starlette.requests import Request

    from ferrolb.diagnostics.ui.guard import Keys

_TICK_S: Final = 0.5
"""The interval of server-sent events, which also show the browser that this program runs."""

_CONNECTION_S: Final = 365 * 86400
"""The idle time-out of HTTP connections: in effect none, as the event stream never ends."""

_MAX_CHARS: Final = 320
"""The length limit for a query parameter; a namespace and a name fit."""


class Server:
    """The HTTP server of `ferrolb ui`, which gets its data from a process that reads the cluster.

    It serves from that process's first update until that process ends.
    """

    def __init__(self, updates: Connection, questions: Connection) -> None:
        self._updates = updates
        self._questions = questions
        self._asking = ThreadPoolExecutor(max_workers=1)  # replies come in the order of questions
        self._update = Update(source="")
        self._version = 0
        self._ended = asyncio.Event()

    async def run(self, listener: socket.socket, keys: Keys) -> None:
        """Serve the web page on the listening socket until the cluster reader ends."""
        routes = [
            Route("/", self._page),
            Route("/events", self._events),
            Mount("/static", StaticFiles(directory=Path(__file__).with_name("static"))),
            Route("/{view}", self._page),
        ]
        app = Guard(Starlette(routes=[Mount(f"/{keys.token}", routes=routes)]), keys)
        render("search", text="", found=(), limit=0)  # compiles it before the first key press
        gc.freeze()  # a collection that walks over all modules would delay a key press
        await self._receive()
        async with asyncio.TaskGroup() as group:
            serving = group.create_task(serve_http(app, listener, keep_alive_s=_CONNECTION_S))
            while not self._ended.is_set():
                await self._receive()
            serving.cancel()

    async def _receive(self) -> None:
        try:
            data = await asyncio.to_thread(self._updates.recv_bytes)
        except EOFError, OSError:
            self._ended.set()
        else:
            self._update = msgspec.msgpack.decode(data, type=Update)
            self._version += 1

    async def _page(self, request: Request) -> Response:
        question = _question_of(request)
        update = self._update
        version = self._version
        if question.view not in VIEWS:
            return PlainTextResponse("There is no such page.", 404)
        text = request.query_params.get("q", "")[:_MAX_CHARS].strip()
        content: str | None
        if text:
            content = render(
                "search", text=text, found=search(update.entries, text), limit=MAX_RESULTS
            )
        else:
            content = await asyncio.wrap_future(self._asking.submit(self._ask, question))
        if content is None:
            return PlainTextResponse("ferrolb ui has ended.", 503)
        return HTMLResponse(
            render(
                "frame" if "hx-request" in request.headers else "page",
                content=content,
                question=question,
                text=text,
                update=update,
                version=version,
            )
        )

    def _ask(self, question: Question) -> str | None:
        try:
            self._questions.send(question)
            html: str = self._questions.recv()
        except EOFError, OSError:
            return None
        return html

    async def _events(self, _request: Request) -> Response:
        return StreamingResponse(self._ticks(), media_type="text/event-stream")

    async def _ticks(self) -> AsyncIterator[str]:
        while not self._ended.is_set():
            yield f"data: {self._version}\n\n"
            with suppress(TimeoutError):
                async with asyncio.timeout(_TICK_S):
                    await self._ended.wait()


def _question_of(request: Request) -> Question:
    page = 1
    with suppress(ValueError):
        page = int(request.query_params.get("page", ""))
    name, *selection = (
        request.query_params.get(key, "")[:_MAX_CHARS].strip()
        for key in ("name", *Selection.__struct_fields__)
    )
    return Question(request.path_params.get("view", "status"), name, page, Selection(*selection))
