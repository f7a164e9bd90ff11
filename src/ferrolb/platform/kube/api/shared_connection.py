"""One HTTP/2 connection with many requests on it, and the PINGs that keep it open.

The protocol is in `http2`; this module moves bytes, wakes the readers of responses, and notices
when the server is gone. Errors are those of the HTTP library, as for every other request.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final, override

import httpcore2
import httpx2

from ferrolb.platform import clock
from ferrolb.protocols.codec import WireError
from ferrolb.protocols.http2 import Answer, ClientConnection, Data, End, Event, Header, Reset

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

UNANSWERED_PINGS: Final = 2
"""After so many unanswered PINGs the server counts as gone. With one every 8 s that is 16 to 24
s after its last byte, time enough for a busy server and for lost packets."""

LATE_PINGS: Final = 1.2
"""After so many PING intervals of silence, new requests take another connection. It is below a
request's 10 s, so that a retry does not meet the same silence."""

_READ_BYTES: Final = 65_536

_BROKEN: Final = (httpcore2.NetworkError, OSError)
"""What the library raises when a connection ends; `OSError` for what TLS cannot read."""

_OF_ONE_CONNECTION: Final = (
    *(b"connection", b"host", b"keep-alive"),
    *(b"proxy-connection", b"transfer-encoding", b"upgrade"),
)
"""Headers that are not sent: HTTP/2 forbids them (RFC 9113 section 8.2.2), or has `:authority`."""


class RefusedError(httpx2.RemoteProtocolError):
    """The server did not process the request: repeat it over another connection."""


class SharedConnection:
    """Sends requests over an existing connection, until the server leaves or goes silent."""

    def __init__(self, stream: httpcore2.AsyncNetworkStream, *, ping_s: float) -> None:
        self._stream = stream
        self._ping_s = ping_s
        self._machine = ClientConnection()
        self._bodies: dict[int, _Body] = {}
        self._is_known = asyncio.Event()
        """Set once the server has said how many streams it allows, or has gone."""
        self.is_open = True
        self.is_understood = True
        """False after the server has broken the protocol, or asked for HTTP/1.1."""
        self._is_retired = False
        self._heard_at = clock.now()
        self._writing: asyncio.Task[None] | None = None
        self._running = asyncio.create_task(self._run(), name="connection")

    def has_room(self, body_bytes: int = 0) -> bool:
        """Return whether the connection is alive and can take a request with this body size."""
        return (
            self.is_open
            and not self._is_retired
            and not self.is_silent
            and self._machine.has_room(body_bytes)
        )

    @property
    def is_silent(self) -> bool:
        """Whether the answer to a PING is overdue."""
        return clock.now() - self._heard_at >= LATE_PINGS * self._ping_s

    @property
    def is_used(self) -> bool:
        """Whether a request is under way, or its reader has yet to learn that it has failed."""
        return bool(self._bodies)

    async def started(self) -> None:
        """Wait until the server's SETTINGS have arrived, or the connection has ended."""
        await self._is_known.wait()

    async def aclose(self) -> None:
        """Close the connection; every reader of a response gets an error."""
        self._end()
        await asyncio.wait({self._running})

    def retire(self) -> None:
        """Take no more requests, and close the connection after the last."""
        self._is_retired = True
        self._close_if_done()

    async def ask(self, request: httpx2.Request) -> httpx2.Response:
        """Send a request, and return the response once its headers have arrived.

        Raises:
            RefusedError: it is to be made again elsewhere.
            httpx2.TransportError: the connection has ended.
        """
        if not self.has_room(len(request.content)):
            raise RefusedError("the connection takes no more requests")
        number = self._machine.ask(_headers(request), request.content)
        body = self._bodies[number] = _Body(self, number, request)
        self._send()
        try:
            head = await body.head
        except BaseException:
            await body.aclose()
            raise
        return httpx2.Response(
            head.status,
            headers=head.headers,
            stream=body,
            extensions={"http_version": b"HTTP/2"},
        )

    def on_read(self, number: int, size: int) -> None:
        """Note that `size` bytes of a response were consumed, so that the server may send more."""
        self._machine.on_read(number, size)
        self._send()

    def leave(self, number: int) -> None:
        """Close a stream, and reset it if its response is incomplete."""
        self._machine.cancel(number)
        self._bodies.pop(number, None)
        self._send()
        self._close_if_done()

    def _close_if_done(self) -> None:
        if not self._bodies and (self._is_retired or self._machine.is_leaving):
            self._end()

    def _end(self) -> None:
        """Close the connection by cancelling its reading task in the event loop's next turn.

        The task closes the socket as it ends, which it would not do if cancelled before it started.
        """
        asyncio.get_running_loop().call_soon(self._running.cancel)

    async def _run(self) -> None:
        """Read HTTP/2 frames and send periodic PINGs until the connection ends."""
        error: httpx2.TransportError = httpx2.ReadError("the connection was closed")
        try:
            self._send()
            await self._read()
        except _BROKEN as broken:
            error = httpx2.ReadError(str(broken))
        except WireError as broken:
            self.is_understood = False
            error = httpx2.RemoteProtocolError(str(broken))
        finally:
            self.is_open = False
            self._is_known.set()
            for body in self._bodies.values():
                body.fail(error)
            await self._stream.aclose()

    async def _read(self) -> None:
        loop = asyncio.get_running_loop()
        due = loop.time() + self._ping_s
        unanswered = 0
        while True:
            try:
                left_s = due - loop.time()
                data = await self._stream.read(_READ_BYTES, timeout=left_s) if left_s > 0 else None
            except httpcore2.ReadTimeout:
                data = None
            if data is None:
                if unanswered == UNANSWERED_PINGS:
                    raise httpcore2.ReadError("no answer to pings")
                unanswered += 1
                due = loop.time() + self._ping_s
                self._machine.ping()
            elif not data:
                raise httpcore2.ReadError("the server closed the connection")
            else:
                unanswered = 0
                self._heard_at = loop.time()
                for event in self._machine.on_bytes(data):
                    self._on_event(event)
                if self._machine.wants_http1:
                    self.is_understood = False
                if self._machine.max_streams is not None:
                    self._is_known.set()
                self._close_if_done()
            self._send()

    def _on_event(self, event: Event) -> None:
        body = self._bodies.get(event.stream)
        if body is None:
            return
        match event:
            case Data():
                body.add(event.data)
            case Answer():
                if not body.head.done():  # no task waits any more
                    body.head.set_result(event)
            case End():
                body.end()
            case Reset():
                error = RefusedError if event.is_refused else httpx2.RemoteProtocolError
                body.fail(error(f"the server ended the request with code {event.code}"))

    def _send(self) -> None:
        """Write pending frames in a separate task: a cancelled write would cut a TLS record."""
        if self._writing is None and self.is_open and self._machine.has_bytes_to_send:
            self._writing = asyncio.create_task(self._write(), name="connection: write")

    async def _write(self) -> None:
        try:
            while data := self._machine.bytes_to_send():
                await self._stream.write(data)
        except _BROKEN:
            pass  # reading ends as well, and notifies the readers
        finally:
            self._writing = None


class _Body(httpx2.AsyncByteStream):
    """One response: its headers, and the part of its body that has arrived and is unread."""

    def __init__(self, connection: SharedConnection, number: int, request: httpx2.Request) -> None:
        self.head: asyncio.Future[Answer] = asyncio.get_running_loop().create_future()
        self._connection = connection
        self._number = number
        self._silence_s: float | None = request.extensions.get("timeout", {}).get("read")
        self._pieces: list[bytes] = []
        self._is_complete = False
        self._error: httpx2.TransportError | None = None
        self._data_ready = asyncio.Event()

    def add(self, data: bytes) -> None:
        """Append received bytes to the body, and wake its reader."""
        self._pieces.append(data)
        self._data_ready.set()

    def end(self) -> None:
        """Mark the body as complete, and wake its reader."""
        self._is_complete = True
        self._data_ready.set()

    def fail(self, error: httpx2.TransportError) -> None:
        """Make the reader of this response raise `error`."""
        self._error = error
        self._data_ready.set()
        if not self.head.done():
            self.head.set_exception(error)

    @override
    async def __aiter__(self) -> AsyncIterator[bytes]:
        while True:
            if self._pieces:
                data = b"".join(self._pieces)
                self._pieces.clear()
                self._connection.on_read(self._number, len(data))
                yield data
            elif self._is_complete:  # even if the connection has ended since
                return
            elif self._error is not None:
                raise self._error
            else:
                await self._wait()

    async def _wait(self) -> None:
        self._data_ready.clear()
        try:
            async with asyncio.timeout(self._silence_s):
                await self._data_ready.wait()
        except TimeoutError as error:
            raise httpx2.ReadTimeout("silent") from error

    @override
    async def aclose(self) -> None:
        self.head.cancel()
        self._connection.leave(self._number)


def _headers(request: httpx2.Request) -> list[Header]:
    return [
        (b":method", request.method.encode()),
        (b":scheme", request.url.raw_scheme),
        (b":authority", request.headers["host"].encode()),
        (b":path", request.url.raw_path),
        *(
            (name, value)
            for name, value in ((name.lower(), value) for name, value in request.headers.raw)
            if name not in _OF_ONE_CONNECTION
        ),
    ]
