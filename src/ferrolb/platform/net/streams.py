"""Opens, accepts and writes the gossip's TCP connections, as its state machine directs."""

from __future__ import annotations

import asyncio
import fcntl
import os
import socket
from typing import TYPE_CHECKING, Final, Protocol, override

from ferrolb.platform.net.address import socket_address

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.protocols.gossip import SocketAddress, StreamId, StreamRequest, StreamWrite

ACCEPTS_PER_WAKE_UP: Final = 32
"""The listen backlog, and the most TCP connections accepted in one event loop iteration.

It keeps a flood of connections from starving other tasks. Normal gossip brings only one or two at a
time.
"""

LINGER_S: Final = 10.0
"""Seconds that a peer has to read the remaining data of a connection that we close.

The value is memberlist's TCP timeout.
"""

LINGERING_MAX: Final = 128
"""The most finished connections that wait for their peer to read. Beyond it the oldest is
aborted, which bounds the memory that stalled readers hold."""

IDLE_S: Final = 15
"""Idle seconds before a TCP keepalive, which keeps firewalls from forgetting the connection.

Connections with MetalLB's speakers are too short-lived to get a keepalive.
"""

PROBE_S: Final = 3
PROBES: Final = 5
"""The number of unanswered TCP keepalives after which a connection fails."""

HIGH_DESCRIPTOR: Final = 768
"""The lowest file descriptor number that `close_first_at_exit` uses for a socket's duplicate.

It is above the descriptors of the packet sockets, and below the smallest usual limit of 1,024.
"""


class StreamInputs(Protocol):
    """Callbacks that pass events of TCP connections to the gossip's state machine."""

    def on_accepted(self, source: SocketAddress) -> StreamId | None:
        """Return the stream id for an incoming connection; None refuses it."""

    def on_opened(self, stream: StreamId) -> None:
        """An outgoing connection has been established."""

    def on_bytes(self, stream: StreamId, data: bytes) -> None:
        """Bytes have been received on a connection."""

    def on_ended(self, stream: StreamId) -> None:
        """The peer has sent a FIN. What is written during this call is still sent."""

    def on_closed(self, stream: StreamId) -> None:
        """The peer has closed, or the connection failed; not called after `StreamWrite.close`."""


class Streams:
    """All TCP connections of one gossip member. asyncio sets TCP_NODELAY on each."""

    def __init__(
        self, inputs: StreamInputs, *, local: SocketAddress, linger_s: float = LINGER_S
    ) -> None:
        """Create the manager of the gossip's TCP connections, with none open yet.

        Outgoing connections use the IP address of `local` as their source, with any port. Firewalls
        and the other members' logs know this member by that address.
        """
        self._inputs = inputs
        self._local = local
        self._linger_s = linger_s
        self._server: asyncio.Server | None = None
        self._connecting: dict[StreamId, asyncio.Task[None]] = {}
        self._open: dict[StreamId, asyncio.Transport] = {}
        self._lingering: dict[asyncio.Transport, asyncio.TimerHandle] = {}

    @property
    def count(self) -> int:
        """How many connections there are, in any state."""
        return len(self._connecting) + len(self._open) + len(self._lingering)

    async def listen(self, listener: socket.socket) -> None:
        """Start accepting TCP connections on a bound socket, which `close` will close."""
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(
            lambda: _Connection(self, None), sock=listener, backlog=ACCEPTS_PER_WAKE_UP
        )

    def connect(self, requests: Iterable[StreamRequest]) -> None:
        """Start opening the requested TCP connections to other speakers, each in a task."""
        loop = asyncio.get_running_loop()
        for request in requests:
            task = loop.create_task(self._connect(request), name=f"gossip to {request.to}")
            self._connecting[request.stream] = task

    def write(self, writes: Iterable[StreamWrite]) -> None:
        """Send each write's data on its TCP connection, then close that if `write.close` is set.

        Data for a connection that is not open is dropped.
        """
        for write in writes:
            transport = self._open.get(write.stream)
            if transport is not None:
                transport.write(write.data)
                if write.close:
                    self._finish(write.stream, transport)
            elif write.close and write.stream in self._connecting:
                self._connecting.pop(write.stream).cancel()

    def close(self) -> None:
        """Cut every connection and stop listening; nothing is reported any more."""
        if self._server is not None:
            self._server.close()
        for task in self._connecting.values():
            task.cancel()
        for transport in [*self._open.values(), *self._lingering]:
            transport.abort()
        for timer in self._lingering.values():
            timer.cancel()
        self._connecting.clear()
        self._open.clear()
        self._lingering.clear()

    async def move(self, listener: socket.socket, *, local: SocketAddress) -> None:
        """Switch to a new local address and listening socket.

        All existing TCP connections are aborted, and reported to the gossip as closed.
        """
        streams = [*self._connecting, *self._open]
        self._local = local
        self.close()
        for stream in streams:
            self._inputs.on_closed(stream)
        await self.listen(listener)

    def accept(self, transport: asyncio.Transport) -> StreamId | None:
        """Register an incoming connection and return its id, or abort it if it is refused."""
        peer: tuple[str, int] | None = transport.get_extra_info("peername")
        # without a peer's name: it was gone before it could be looked at
        stream = None if peer is None else self._inputs.on_accepted(socket_address(peer))
        if stream is None:
            transport.abort()
        else:
            self._open[stream] = transport
        return stream

    def opened(self, stream: StreamId, transport: asyncio.Transport) -> None:
        """Register and report an established outgoing connection; abort it if it was cancelled."""
        if self._connecting.pop(stream, None) is None:
            transport.abort()
            return
        self._open[stream] = transport
        self._inputs.on_opened(stream)

    def received(self, stream: StreamId, data: bytes) -> None:
        """Pass received bytes to the gossip, unless our side has closed the TCP connection."""
        if stream in self._open:
            self._inputs.on_bytes(stream, data)

    def ended(self, stream: StreamId) -> None:
        """Report a peer's TCP FIN to the gossip, unless our side has closed the connection."""
        if stream in self._open:
            self._inputs.on_ended(stream)

    def lost(self, stream: StreamId | None, transport: asyncio.Transport) -> None:
        """Forget a lost TCP connection, and report it to the gossip unless our side closed it."""
        timer = self._lingering.pop(transport, None)
        if timer is not None:
            timer.cancel()
        if stream is not None and self._open.pop(stream, None) is not None:
            self._inputs.on_closed(stream)

    async def _connect(self, request: StreamRequest) -> None:
        loop = asyncio.get_running_loop()
        to = request.to
        local = None if self._local.ip.is_unspecified else (str(self._local.ip), 0)
        try:
            await loop.create_connection(
                lambda: _Connection(self, request.stream), str(to.ip), to.port, local_addr=local
            )
        except OSError:
            if self._connecting.pop(request.stream, None) is not None:
                self._inputs.on_closed(request.stream)

    def _finish(self, stream: StreamId, transport: asyncio.Transport) -> None:
        """Close a connection once its buffered data is sent; abort it if that takes too long."""
        del self._open[stream]
        if transport.is_closing():
            return
        if len(self._lingering) >= LINGERING_MAX:
            oldest = next(iter(self._lingering))
            self._lingering.pop(oldest).cancel()
            oldest.abort()
        loop = asyncio.get_running_loop()
        self._lingering[transport] = loop.call_later(self._linger_s, transport.abort)
        transport.close()


class _Connection(asyncio.Protocol):
    """The asyncio protocol of one gossip connection; it passes data and events to `Streams`."""

    def __init__(self, streams: Streams, stream: StreamId | None) -> None:
        self._streams = streams
        self._stream = stream
        self._transport: asyncio.Transport | None = None
        self._duplicate: int | None = None

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        if not isinstance(transport, asyncio.Transport):
            raise TypeError("a stream has a stream's transport")
        self._transport = transport
        if self._stream is None:
            self._stream = self._streams.accept(transport)
        else:
            self._streams.opened(self._stream, transport)
        if not transport.is_closing():  # any of them may become a lifeline
            sock = transport.get_extra_info("socket")
            keep_alive(sock)
            self._duplicate = close_first_at_exit(sock)

    @override
    def data_received(self, data: bytes) -> None:
        if self._stream is not None:
            self._streams.received(self._stream, data)

    @override
    def eof_received(self) -> None:
        if self._stream is not None:
            self._streams.ended(self._stream)

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        if self._duplicate is not None:
            os.close(self._duplicate)
        if self._transport is not None:
            self._streams.lost(self._stream, self._transport)


def keep_alive(sock: socket.socket) -> None:
    """Enable TCP keepalives on a gossip connection's socket."""
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, IDLE_S)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, PROBE_S)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, PROBES)


def close_first_at_exit(sock: socket.socket) -> int | None:
    """Duplicate a socket to a high descriptor, so that peers get its FIN sooner after a crash.

    Return the duplicate, which the caller must close along with the socket; None on failure.

    Linux releases a dead process's files from the highest descriptor down, and each AF_PACKET
    socket takes an RCU grace period. With four of those released first, the FIN left after 64 ms
    instead of 2 ms. Child processes do not inherit the duplicate: they would hold the FIN back.
    """
    try:
        return fcntl.fcntl(sock.fileno(), fcntl.F_DUPFD_CLOEXEC, HIGH_DESCRIPTOR)
    except OSError:
        return None
