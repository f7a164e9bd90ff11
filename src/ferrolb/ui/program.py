"""Starts and connects the two processes."""

from __future__ import annotations

import asyncio
import multiprocessing
import os
import signal
import threading
import traceback
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.answer import Answer, Severity
from ferrolb.runtime import StartupError, bind_socket
from ferrolb.survey import SurveyError
from ferrolb.ui.guard import Keys
from ferrolb.ui.reader import Reader
from ferrolb.ui.rendering import render
from ferrolb.ui.server import Server

if TYPE_CHECKING:
    from collections.abc import Callable
    from multiprocessing.connection import Connection

    from ferrolb.ui.reader import Origin

_HOST: Final = "127.0.0.1"
_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM)

_NICENESS: Final = 5
"""On a machine with few cores, server and browser run before the next reading."""

_DEFECT: Final = Answer(
    severity=Severity.UNKNOWN,
    code="",
    verdict="This view failed because of a defect; the terminal of ferrolb ui has the details.",
)


def serve_page(origin: Origin, *, port: int, ready: Callable[[str, str], None]) -> None:
    """Serve until SIGINT or SIGTERM. This forks, so call it before any thread or event loop runs.

    `ready` gets the page's address, and an address for a browser's command line that works once.

    Raises:
        SurveyError: the port or the first reading failed, or the server has ended.
    """
    try:
        listener = bind_socket(_HOST, port)
    except StartupError as error:
        raise SurveyError("notServed", f"ferrolb ui {error}.") from error
    base, keys = f"http://{_HOST}:{listener.getsockname()[1]}", Keys()
    updates, server_updates = multiprocessing.Pipe()
    questions, server_questions = multiprocessing.Pipe()

    def serve() -> None:
        for number in _SIGNALS:
            signal.signal(number, signal.SIG_IGN)  # it ends when the reader's pipe closes
        updates.close()
        questions.close()
        asyncio.run(Server(server_updates, server_questions).run(listener, keys))

    server = multiprocessing.get_context("fork").Process(target=serve)
    with listener, server_updates, server_questions:
        server.start()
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
        raise SurveyError("notServed", f"The page's server ended with status {server.exitcode}.")


async def _read(reader: Reader, sentinel: int, ready: Callable[[], None]) -> None:
    """Run until a signal, or the end of the server's process, cancels this task."""
    loop, task = asyncio.get_running_loop(), asyncio.current_task()

    def stop() -> None:
        if loop.remove_reader(sentinel) and task:
            task.cancel()

    def on_ready() -> None:
        for number in _SIGNALS:
            loop.add_signal_handler(number, stop)
        ready()
        os.nice(_NICENESS)  # only now, or the browser would inherit it

    loop.add_reader(sentinel, stop)
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # a handler would wait until all files are parsed
    await reader.run(on_ready)
    await asyncio.Event().wait()


def _reply(questions: Connection, reader: Reader) -> None:
    """Render views in a thread, so that they need not wait for the end of a reading."""
    with questions, suppress(EOFError, OSError):
        while True:
            question = questions.recv()
            try:
                html = reader.html(question)
            except Exception:  # noqa: BLE001 - a defect in one view leaves the others usable
                traceback.print_exc()
                html = render("failure", answer=_DEFECT)
            questions.send(html)
