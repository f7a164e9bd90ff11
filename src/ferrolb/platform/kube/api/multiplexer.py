"""Sends each request over a shared HTTP/2 connection, or by HTTP/1.1 if the server lacks that."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING, Final, override

import httpx2

from ferrolb.platform import clock
from ferrolb.platform.kube.api.shared_connection import RefusedError, SharedConnection
from ferrolb.platform.telemetry import Logger, get_logger

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from httpcore2 import AsyncNetworkStream

ASK_AGAIN_S: Final = 600.0
"""How long HTTP/1.1 is used after a server has declined or violated HTTP/2."""

_TRIES: Final = 3
"""How many connections are tried for one API request.

An API server that is shutting down refuses requests or closes new connections. Behind a load
balancer, the next connection may reach such a server too.
"""


class Multiplexer(httpx2.AsyncBaseTransport):
    """Sends requests over shared HTTP/2 connections, or else by the HTTP/1.1 transport `pool`.

    `identity` returns the current TLS credentials. When they change, existing connections finish
    their requests and take no new ones.
    """

    def __init__(
        self,
        pool: httpx2.AsyncBaseTransport,
        connect: Callable[[], Awaitable[AsyncNetworkStream | None]],
        *,
        ping_s: float,
        identity: Callable[[], object] = lambda: None,
    ) -> None:
        self._pool = pool
        self._connect = connect
        self._ping_s = ping_s
        self._identity = identity
        self._current = identity()
        self._connections: list[SharedConnection] = []
        self._connecting: asyncio.Task[None] | None = None
        self._http1_until = 0.0
        self._is_closed = False
        self._log: Logger = get_logger()
        self.connections_made = 0
        """How many HTTP/2 connections to the API server have been opened so far."""
        self._is_reported = False
        """Whether the fallback to HTTP/1.1 after a violation of HTTP/2 has been logged."""

    @property
    def has_silent_connection(self) -> bool:
        """Whether a request or a watch waits on a connection whose server has stopped answering."""
        return any(each.is_used and each.is_silent for each in self._connections)

    @override
    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Send a request over a shared HTTP/2 connection, or else by HTTP/1.1."""
        for _ in range(_TRIES):
            connection = await self._acquire_shared_connection(len(request.content))
            if connection is None:
                return await self._pool.handle_async_request(request)
            try:
                return await connection.ask(request)
            except RefusedError:
                connection.retire()
            except httpx2.TransportError:
                # the server may have processed it, so only a GET can be repeated
                if connection.is_understood or request.method != "GET":
                    raise
        raise httpx2.RemoteProtocolError("the server takes no requests")

    @override
    async def aclose(self) -> None:
        """Close every connection, also those in use, even if the caller is cancelled meanwhile."""
        self._is_closed = True
        async with AsyncExitStack() as closing:
            closing.push_async_callback(self._pool.aclose)
            while self._connections:
                closing.push_async_callback(self._connections.pop().aclose)
            if self._connecting is not None:
                self._connecting.cancel()
                await asyncio.wait({self._connecting})

    async def _acquire_shared_connection(self, body_bytes: int) -> SharedConnection | None:
        """Return an HTTP/2 connection with room for a request; None if it must use HTTP/1.1."""
        identity = self._identity()
        if identity is not self._current:
            self._current = identity
            for connection in self._connections:
                connection.retire()
        while True:
            free = self._find_free_connection()
            if free is not None:
                return free if free.has_room(body_bytes) else None
            if clock.now() < self._http1_until:
                return None
            if self._is_closed:
                raise httpx2.ConnectError("the client has been closed")
            if self._connecting is None:
                self._connecting = asyncio.create_task(self._add(), name="connect")
                self._connecting.add_done_callback(self._on_connected)
            # a request that gives up waiting does not end what the others wait for
            await asyncio.shield(self._connecting)

    def _find_free_connection(self) -> SharedConnection | None:
        """Return a connection that takes another request, and forget those that have ended."""
        for connection in self._connections.copy():
            if not connection.is_open:
                self._connections.remove(connection)
            if not connection.is_understood:
                self._use_http1()
                if not self._is_reported:
                    self._log.warning("server does not keep to HTTP/2, HTTP/1.1 is used")
                    self._is_reported = True
        free = [connection for connection in self._connections if connection.has_room()]
        if self._connecting is None:
            # made while another was full or silent; pings would keep it for ever
            for spare in free[1:]:
                if not spare.is_used:
                    spare.retire()
        return free[0] if free else None

    async def _add(self) -> None:
        """Open another HTTP/2 connection, or fall back to HTTP/1.1 if the server allows none."""
        identity = self._current
        for _ in range(_TRIES):
            stream = await self._connect()
            if stream is None:
                break
            connection = SharedConnection(stream, ping_s=self._ping_s)
            self._connections.append(connection)
            self.connections_made += 1
            await connection.started()
            if identity is not self._current:  # renewed meanwhile
                connection.retire()
                return
            if connection.has_room():
                return
            connection.retire()
            if not connection.is_understood:
                return
        self._use_http1()

    def _use_http1(self) -> None:
        self._http1_until = clock.now() + ASK_AGAIN_S

    def _on_connected(self, task: asyncio.Task[None]) -> None:
        self._connecting = None
        if not task.cancelled():
            task.exception()  # now it is retrieved, should no task wait any more
