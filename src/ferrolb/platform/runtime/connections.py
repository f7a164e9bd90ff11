"""An HTTP server that limits the number and idle time of connections, for unprotected ports.

uvicorn alone waits forever for a request, and a minute for a TLS handshake. Idle clients could thus
use up the file descriptors that the process needs to announce addresses.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import ssl
from email.utils import formatdate
from functools import partial
from typing import TYPE_CHECKING, Final, override

from uvicorn.config import Config
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import Server

from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    import socket
    from collections.abc import Iterator

    from starlette.types import ASGIApp

MAX_CONNECTIONS: Final = 64
"""The most open connections; with HTTPS each takes 300 kB.

At the limit, a new connection evicts an old one, so that idle clients cannot lock out the kubelet's
health probes.
"""

_PATIENCE_S: Final = 10.0
"""Seconds allowed for a TLS handshake.

A connection is also closed if no response is sent on it for this long plus the keep-alive time.
"""

_KEEP_ALIVE_S: Final = 5
_STOP_S: Final = 1
"""Seconds that open requests are given when the program stops."""

_PAUSE_S: Final = 1.0
"""The pause after `accept` has failed, as when no file descriptor is left."""

_NOT_HTTPS: Final = (
    b"HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n"
    b"Client sent an HTTP request to an HTTPS server.\n"
)
"""The response to plain HTTP on an HTTPS port, worded as by Go so that a web search explains it.

Prometheus may send such requests: MetalLB 0.16's scrape annotations do not specify HTTPS.
"""


async def serve_http(
    app: ASGIApp,
    listener: socket.socket,
    *,
    tls: ssl.SSLContext | None = None,
    keep_alive_s: int = _KEEP_ALIVE_S,
    max_connections: int = MAX_CONNECTIONS,
) -> None:
    """Serve `app` on `listener` until cancelled; then give open requests one second.

    With `tls` it is HTTPS. An idle connection is closed after `keep_alive_s`. Beyond
    `max_connections`, the oldest connection without a response yet is closed, or else the oldest.
    """
    logging.getLogger("uvicorn.error").setLevel(logging.ERROR)  # else a line for each bad request
    config = Config(
        app,
        http=_Connection,
        ws="none",  # nor is the library loaded, where one is installed
        log_config=None,
        access_log=False,
        lifespan="off",
        server_header=False,
        date_header=False,  # it would need a timer: see `_Connection`
        timeout_keep_alive=keep_alive_s,
        timeout_graceful_shutdown=_STOP_S,
    )
    config.load()
    server = _Server(config)
    answering = asyncio.create_task(server.serve(sockets=[]))
    connections = _Connections(server, tls, max_connections)
    try:
        await connections.accept(listener)
    finally:
        listener.close()
        server.is_over.set()
        await answering
        await connections.close()


class _Server(Server):
    """A uvicorn server that neither handles signals nor accepts connections itself."""

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.is_over = asyncio.Event()

    @override
    async def main_loop(self) -> None:
        """Wait for the shutdown without polling, which uvicorn does ten times a second."""
        await self.is_over.wait()

    @contextlib.contextmanager
    @override
    def capture_signals(self) -> Iterator[None]:
        """Keep uvicorn from installing signal handlers; the program has its own."""
        yield


class _Connection(H11Protocol):
    """One client's HTTP/1.1 connection, which counts its responses."""

    def __init__(self, server: Server) -> None:
        super().__init__(server.config, server.server_state, app_state={})
        self.answered = 0
        self.closed = asyncio.Event()

    @override
    def data_received(self, data: bytes) -> None:
        self.server_state.default_headers = [(b"date", formatdate(usegmt=True).encode())]
        super().data_received(data)

    @override
    def on_response_complete(self) -> None:
        self.answered += 1
        super().on_response_complete()

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        self.closed.set()


class _Connections:
    """Accepts a server's connections, and limits their number and their idle time."""

    def __init__(self, server: Server, tls: ssl.SSLContext | None, max_connections: int) -> None:
        self._server = server
        self._tls = tls
        self._max = max_connections
        self._patience_s = server.config.timeout_keep_alive + _PATIENCE_S
        self._open: dict[_Connection, asyncio.Task[None]] = {}
        """The open connections with their tasks, the oldest first."""

    async def accept(self, listener: socket.socket) -> None:
        """Accept connections until cancelled."""
        loop = asyncio.get_running_loop()
        listener.settimeout(0)
        while True:
            try:
                client, _ = await loop.sock_accept(listener)
            except OSError as error:
                get_logger().error("cannot accept a connection", error=error.strerror)
                await asyncio.sleep(_PAUSE_S)
                continue
            if len(self._open) >= self._max:
                self._end_one()
            connection = _Connection(self._server)
            task = loop.create_task(self._serve(connection, client))
            self._open[connection] = task
            task.add_done_callback(partial(self._forget, connection))
            await asyncio.sleep(0)  # the task begins, and closes the socket also if it is cancelled

    def _forget(self, connection: _Connection, _task: asyncio.Task[None]) -> None:
        self._open.pop(connection, None)

    def _end_one(self) -> None:
        """Close the oldest connection that has had no response yet, or else the oldest."""
        silent = (connection for connection in self._open if not connection.answered)
        self._open.pop(next(silent, next(iter(self._open)))).cancel()

    async def close(self) -> None:
        """Close all open connections."""
        tasks = list(self._open.values())
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks)

    async def _serve(self, connection: _Connection, client: socket.socket) -> None:
        """Serve one client; what it does wrong ends its connection and nothing else."""
        try:
            transport = await self._open_transport(connection, client)
        except OSError:  # a handshake that failed, or took too long
            return
        try:
            await self._wait_for_end(connection)
        finally:
            transport.abort()

    async def _open_transport(
        self, connection: _Connection, client: socket.socket
    ) -> asyncio.Transport:
        """Attach the HTTP protocol to an accepted socket, after the TLS handshake for HTTPS.

        Raises:
            OSError: the handshake failed, or took too long.
        """
        loop = asyncio.get_running_loop()
        if self._tls is None:
            return (await loop.connect_accepted_socket(lambda: connection, client))[0]
        with client.dup() as plain:
            try:
                transport, _ = await loop.connect_accepted_socket(
                    lambda: connection, client, ssl=self._tls, ssl_handshake_timeout=_PATIENCE_S
                )
            except ssl.SSLError as error:
                if error.reason == "HTTP_REQUEST":
                    plain.send(_NOT_HTTPS)
                raise
        return transport

    async def _wait_for_end(self, connection: _Connection) -> None:
        """Return when the client has gone, or has had no answer for too long."""
        answered = -1
        while answered != connection.answered:
            answered = connection.answered
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self._patience_s):
                    await connection.closed.wait()
                return
