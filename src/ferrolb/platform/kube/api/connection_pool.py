"""A pool of HTTP/1.1 connections to the API server that finds an idle one in constant time.

The HTTP library's pool looks at every connection it has for every request, and asks the kernel
about each idle one. With some twenty connections that costs more than the request itself. Here
each transport of the library has one connection. The one used last is used next, so that a quiet
program keeps few of them open.

Only servers without HTTP/2 need them: see `multiplexer`.
"""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING, Self, cast, override

import httpx2

from ferrolb.platform import clock

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from httpcore2 import AsyncNetworkStream


class ConnectionPool(httpx2.AsyncBaseTransport):
    """A pool of HTTP/1.1 connections: each request takes an idle one, or a new one.

    `identity` returns an object that changes when the client certificate is renewed. Those opened
    before that are closed once they are free, because the server still knows them by the old
    certificate. One that has been idle for `idle_s` is closed too; the HTTP library would only
    do so at the next request.
    """

    def __init__(
        self,
        new_transport: Callable[[], httpx2.AsyncBaseTransport],
        *,
        max_idle: int,
        idle_s: float,
        identity: Callable[[], object] = lambda: None,
    ) -> None:
        self._new_transport = new_transport
        self._max_idle = max_idle
        self._idle_s = idle_s
        self._identity = identity
        self._current = identity()
        self._idle: dict[httpx2.AsyncBaseTransport, float] = {}
        """The idle transports, each with when it became idle; the most recently used is last."""
        self._closing: asyncio.Task[None] | None = None
        self._busy: dict[httpx2.AsyncBaseTransport, object] = {}
        self._is_closed = False
        # of the idle transports whose last answer was complete, so that they should be connected
        self._kept: dict[httpx2.AsyncBaseTransport, AsyncNetworkStream] = {}
        self._lost = 0

    def count_lost(self) -> int:
        """Return how many idle connections the server has closed so far."""
        for transport in [
            transport for transport, stream in self._kept.items() if _is_ended(stream)
        ]:
            del self._kept[transport]
            self._lost += 1
        return self._lost

    @override
    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Send a request on a pooled connection, which is free once the response is closed."""
        identity = self._identity()
        if identity is not self._current:
            self._current = identity
            outdated, self._idle = self._idle, {}
            self._kept.clear()
            await _close_all(outdated)
        transport = self._idle.popitem()[0] if self._idle else self._new_transport()
        if (kept := self._kept.pop(transport, None)) is not None and _is_ended(kept):
            self._lost += 1
        self._busy[transport] = identity
        try:
            response = await transport.handle_async_request(request)
        except BaseException:
            await self._leave(transport)
            raise
        # an asynchronous transport returns only asynchronous streams
        stream = cast("httpx2.AsyncByteStream", response.stream)
        connection = response.extensions.get("network_stream")
        # a callback that referred to the stream would leave each request to the garbage collector
        response.stream = _PooledStream(
            stream, lambda is_complete: self._leave(transport, connection if is_complete else None)
        )
        return response

    @override
    async def aclose(self) -> None:
        """Close every connection, also those in use; a pending one once it is established."""
        self._is_closed = True
        if self._closing is not None:
            self._closing.cancel()
        pool = [*self._idle, *self._busy]
        self._idle.clear()
        self._busy.clear()
        self._kept.clear()
        await _close_all(pool)

    async def _leave(
        self, transport: httpx2.AsyncBaseTransport, connection: AsyncNetworkStream | None = None
    ) -> None:
        if self._is_closed:
            await transport.aclose()
            return
        if transport not in self._busy:
            return
        identity = self._busy.pop(transport)
        if identity is self._current and len(self._idle) < self._max_idle:
            self._idle[transport] = clock.now()
            if connection is not None:
                self._kept[transport] = connection
            if self._closing is None:
                self._closing = asyncio.create_task(self._close_unused(), name="idle connections")
        else:
            await transport.aclose()

    async def _close_unused(self) -> None:
        while self._idle:
            transport, since = next(iter(self._idle.items()))
            left_s = since + self._idle_s - clock.now()
            if left_s > 0:
                await asyncio.sleep(left_s)
            else:
                del self._idle[transport]
                self._kept.pop(transport, None)
                await transport.aclose()
        self._closing = None


async def _close_all(pool: Iterable[httpx2.AsyncBaseTransport]) -> None:
    """Close the given HTTP/1.1 connections, even if the caller is cancelled meanwhile."""
    async with AsyncExitStack() as closing:
        for transport in pool:
            closing.push_async_callback(transport.aclose)


def _is_ended(connection: AsyncNetworkStream) -> bool:
    """Return whether the server has closed an idle connection; only that makes it readable."""
    return bool(connection.get_extra_info("is_readable"))


class _PooledStream(httpx2.AsyncByteStream):
    """A response body that calls back when closed, so that its connection can be reused."""

    def __init__(
        self, inner: httpx2.AsyncByteStream, closed: Callable[[bool], Awaitable[None]]
    ) -> None:
        self._inner = inner
        self._chunks = aiter(inner)
        self._closed = closed
        self.is_complete = False

    @override
    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> bytes:
        try:
            return await anext(self._chunks)
        except StopAsyncIteration:
            self.is_complete = True
            raise

    @override
    async def aclose(self) -> None:
        try:
            await self._inner.aclose()
        finally:
            await self._closed(self.is_complete)
