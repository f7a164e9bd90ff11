"""Starts and connects the two processes of `ferrolb ui`: cluster reader and HTTP server."""

from __future__ import annotations

import asyncio
import multiprocessing.connection
import os
import signal
import threading
import traceback
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.diagnostics.collect import CollectError
from ferrolb.diagnostics.report import Answer, Severity
from ferrolb.diagnostics.ui.guard import Keys
from ferrolb.diagnostics.ui.reader import Reader
from ferrolb.diagnostics.ui.rendering import render
from ferrolb.diagnostics.ui.server import Server
from ferrolb.platform.runtime import STOP_SIGNALS, StartupError, bind_socket, on_stop_signal

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable
    from multiprocessing.connection import Connection

    from ferrolb.diagnostics.ui.reader import Origin

_HOST: Final = "127.0.0.1"

_NICENESS: Final = 5
"""The `nice` increment of the process that reads the cluster for `ferrolb ui`.

It lets the HTTP server and the browser run first on a busy machine.
"""

_DEFECT: Final = Answer(
    severity=Severity.UNKNOWN,
    code="",
    verdict="This view failed because of a defect; the terminal of ferrolb ui has the details.",
)


def serve_page(origin: Origin, *, port: int, ready: Callable[[str, str], None]) -> None:
    """Serve the web page of `ferrolb ui` until SIGINT or SIGTERM. Call it in the main thread.

    `ready` is called with two URLs of the page: a reusable one, and a single-use one that is safe
    to pass on a browser's command line.

    Raises:
        CollectError: the port cannot be bound, the first read of the cluster failed, or the HTTP
            server's process ended with an error.
    """
    try:
        listener = bind_socket(_HOST, port)
    except StartupError as error:
        raise CollectError("notServed", f"ferrolb ui {error}.") from error
    base = f"http://{_HOST}:{listener.getsockname()[1]}"
    keys = Keys()
    updates, server_updates = multiprocessing.Pipe()
    questions, server_questions = multiprocessing.Pipe()
    # not forked: Windows cannot, and macOS's libraries do not survive it
    server = multiprocessing.get_context("spawn").Process(
        target=_serve, args=(server_updates, server_questions, listener, keys)
    )
    with listener, server_updates, server_questions:
        usual = signal.signal(signal.SIGINT, signal.SIG_IGN)  # the starting server inherits it
        try:
            server.start()
        finally:
            signal.signal(signal.SIGINT, usual)
    reader = Reader(origin, lambda update: updates.send_bytes(msgspec.msgpack.encode(update)))
    threading.Thread(target=_reply, args=(questions, reader), daemon=True).start()
    try:
        with updates, suppress(asyncio.CancelledError):
            asyncio.run(
                _read(
                    reader,
                    server.sentinel,
                    lambda: ready(f"{base}/{keys.token}/", f"{base}/{keys.ticket}"),
                )
            )
    finally:
        server.join()
    if server.exitcode:
        raise CollectError("notServed", f"The page's server ended with status {server.exitcode}.")


def _serve(updates: Connection, questions: Connection, listener: socket.socket, keys: Keys) -> None:
    """Run the HTTP server's process; it ends when the pipe from the cluster reader closes."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    asyncio.run(Server(updates, questions).run(listener, keys))


async def _read(reader: Reader, sentinel: int, ready: Callable[[], None]) -> None:
    """Watch the cluster for the web page until a signal arrives, or the HTTP server ends."""
    loop = asyncio.get_running_loop()
    task = asyncio.current_task()

    def stop() -> None:
        if task and not task.cancelling():
            task.cancel()

    def watch_server() -> None:
        multiprocessing.connection.wait([sentinel])
        with suppress(RuntimeError):  # the loop has ended first
            loop.call_soon_threadsafe(stop)

    def on_ready() -> None:
        on_stop_signal(stop)
        ready()
        if hasattr(os, "nice"):
            os.nice(_NICENESS)  # only now, or the browser would inherit it

    threading.Thread(target=watch_server, daemon=True).start()
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # a handler would wait until all files are parsed
    await reader.run(on_ready)
    await asyncio.Event().wait()


def _reply(questions: Connection, reader: Reader) -> None:
    """Render the views that the HTTP server asks for, in a thread that no cluster read blocks."""
    with questions, suppress(EOFError, OSError):
        while True:
            question = questions.recv()
            try:
                html = reader.html(question)
            except Exception:  # noqa: BLE001 - a defect in one view leaves the others usable
                traceback.print_exc()
                html = render("failure", answer=_DEFECT)
            questions.send(html)
