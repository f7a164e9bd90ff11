"""Runs the memberlist state machine on UDP and TCP of one address and port, with one timer."""

from __future__ import annotations

import asyncio
import socket
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING, Final

from ferrolb.platform import clock
from ferrolb.platform.net.address import destination, socket_address
from ferrolb.platform.net.streams import Streams
from ferrolb.platform.net_errors import NetError
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.gossip import LeaveDone, SocketAddress, StreamId

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ferrolb.protocols.gossip import Event, Membership

DATAGRAMS_PER_WAKE_UP: Final = 64
"""The most gossip datagrams that are read before other tasks may run.

A higher limit delays those tasks during a flood; a lower one needs more event loop iterations.
"""

WAKE_UP_S: Final = 0.003
"""Time limit for reading gossip datagrams before other tasks may run.

If the gossip is not encrypted, any host can send a datagram that takes 20 ms to process. There is
no limit per source address, since sources can be forged.
"""

EVENTS_PER_WAKE_UP: Final = 100
"""A batch of datagram reads ends once it has produced this many gossip events.

Handling the events takes about as long as reading the datagrams, and the batch's time limit covers
only the reading.
"""

DATAGRAMS_PER_DEADLINE: Final = 512
DEADLINE_WAKE_UP_S: Final = 0.02
"""Time limit for reading queued datagrams before a gossip timeout is handled.

`DATAGRAMS_PER_DEADLINE` limits their number. After a stall of this process, replies may wait in the
socket; if they stayed unread, the timeout would make live members suspect.
"""

RECEIVE_BUFFER_BYTES: Final = 1_048_576
"""The UDP receive buffer: a second's gossip in a large cluster, in case this process stalls. The
kernel grants what `net.core.rmem_max` allows, doubled."""

DATAGRAM_MAX_BYTES: Final = 65_535

LEAVE_S: Final = 1.0
"""Time limit for leaving the gossip, in case the state machine's own equal limit fails."""

TIMER_MIN_S: Final = 0.001
"""The shortest delay of the gossip's timer, so that an overdue deadline causes no busy loop."""


class GossipBindError(NetError):
    """The gossip's address cannot be bound: report it and exit.

    A restart may help, if the address has become available by then.
    """

    def __init__(self, address: SocketAddress, cause: OSError) -> None:
        super().__init__(f"cannot bind the gossip to {address}: {cause.strerror or cause}")
        self.address = address


class GossipDriver:
    """Connects one `Membership` state machine to its sockets and its timer.

    Time is that of the running event loop, which is `time.monotonic()`.
    """

    def __init__(
        self,
        membership: Membership,
        *,
        on_event: Callable[[Event], None],
        bind: SocketAddress | None = None,
    ) -> None:
        """Make a driver that does not run yet.

        Args:
            membership: the gossip's state machine, not started yet.
            on_event: called with each event, after pending output has been sent. If it changes
                `membership`, it must call `wake`.
            bind: the address for UDP and TCP; None: the address that the member advertises. 0.0.0.0
                and :: are every interface, and both families, as in memberlist.
        """
        self._membership = membership
        self._bind = bind
        self._on_event = on_event
        self._streams = Streams(self, local=bind or membership.address)
        self._buffer = memoryview(bytearray(DATAGRAM_MAX_BYTES))
        self._loop: asyncio.AbstractEventLoop | None = None
        self._udp: socket.socket | None = None
        self._is_ipv6 = False
        self._timer = clock.Timer(self._on_timer)
        self._is_woken = False
        self._left = asyncio.Event()
        self.listening = asyncio.Event()
        """Set once the sockets are bound and the gossip has started."""
        self.unsent = 0
        """Datagrams that the kernel did not take, since the start; the protocol repeats them."""

    @property
    def membership(self) -> Membership:
        """The gossip's state machine that this driver runs."""
        return self._membership

    async def run(self) -> None:
        """Gossip until cancelled. To tell the other members about the end, call `leave` first.

        Raises:
            GossipBindError: the address cannot be bound.
        """
        self._loop = asyncio.get_running_loop()
        bound = self._bind or self._membership.address
        self._udp, listener = _bind(bound)
        self._is_ipv6 = self._udp.family == socket.AF_INET6
        try:
            await self._streams.listen(listener)
            self._membership.start(now=monotonic())
            self._loop.add_reader(self._udp, self._on_readable)
            self._follow_up([])
            self.listening.set()
            get_logger().info(
                "gossip listens", address=str(bound), told=str(self._membership.address)
            )
            await self._loop.create_future()
        finally:
            self._stop(self._loop)

    async def move(self, address: SocketAddress) -> None:
        """Gossip at another address of the same family; nothing happens unless it runs.

        Raises:
            GossipBindError: the address cannot be bound; nothing has changed then.
        """
        if self._loop is None or self._udp is None:
            return
        if self._bind is None or not self._bind.ip.is_unspecified:
            former = self._udp
            self._udp, listener = _bind(address)
            self._loop.remove_reader(former)
            former.close()
            self._loop.add_reader(self._udp, self._on_readable)
            await self._streams.move(listener, local=address)
        self._membership.move(address)
        self.wake()

    def wake(self) -> None:
        """Send the gossip's pending output soon; call this after changing `membership`."""
        if self._loop is not None and not self._is_woken:
            self._is_woken = True
            self._loop.call_soon(self._on_wake)

    def join(self, peers: Iterable[SocketAddress]) -> None:
        """Exchange state with the peers; events report the outcome."""
        self._membership.join(peers, now=monotonic())
        self.wake()

    async def leave(self) -> None:
        """Announce that this member leaves; return when the others know, after 1 s at most.

        Nothing is sent unless `run` is still running, so cancel `run` only afterwards.
        """
        if self._loop is None:
            return
        self._membership.leave(now=monotonic())
        self.wake()
        with suppress(TimeoutError):
            async with asyncio.timeout(LEAVE_S):
                await self._left.wait()

    def on_accepted(self, source: SocketAddress) -> StreamId | None:
        """Report an incoming TCP connection to the gossip; return its id, or None to refuse it."""
        stream = self._membership.on_stream_accepted(source, now=monotonic())
        self._follow_up([])
        return stream

    def on_opened(self, stream: StreamId) -> None:
        """Tell the gossip's state machine that an outgoing TCP connection is established."""
        self._follow_up(self._membership.on_stream_opened(stream, now=monotonic()))

    def on_bytes(self, stream: StreamId, data: bytes) -> None:
        """Pass bytes received on a TCP connection to the gossip's state machine."""
        self._follow_up(self._membership.on_stream_bytes(stream, data, now=monotonic()))

    def on_ended(self, stream: StreamId) -> None:
        """Report a peer's TCP FIN, which may mean that it crashed, to the gossip's state machine.

        Queued datagrams are read first: after the FIN, they would make a crashed peer seem alive.
        """
        events = self._take_in(DATAGRAMS_PER_WAKE_UP, lasting_s=WAKE_UP_S)
        self._follow_up(events + self._membership.on_stream_ended(stream, now=monotonic()))

    def on_closed(self, stream: StreamId) -> None:
        """Tell the gossip's state machine that a TCP connection is gone."""
        self._follow_up(self._membership.on_stream_closed(stream, now=monotonic()))

    def _on_readable(self) -> None:
        self._follow_up(self._take_in(DATAGRAMS_PER_WAKE_UP, lasting_s=WAKE_UP_S))

    def _on_wake(self) -> None:
        self._is_woken = False
        if self._loop is not None:
            self._follow_up([])

    def _on_timer(self) -> None:
        events = self._take_in(DATAGRAMS_PER_DEADLINE, lasting_s=DEADLINE_WAKE_UP_S)
        self._follow_up(events + self._membership.on_deadline(now=monotonic()))

    def _take_in(self, limit: int, *, lasting_s: float) -> list[Event]:
        """Read the waiting datagrams; stop at `limit`, `lasting_s` or `EVENTS_PER_WAKE_UP`."""
        events: list[Event] = []
        if self._udp is None:
            return events
        now = monotonic()
        end = now + lasting_s
        view = self._buffer
        for _ in range(limit):
            if now > end or len(events) >= EVENTS_PER_WAKE_UP:
                break
            try:
                size, source = self._udp.recvfrom_into(view)
            except OSError:
                break  # nothing left; an error of the socket shows again at the next reading
            data = bytes(view[:size])
            events += self._membership.on_datagram(data, socket_address(source), now=now)
            now = monotonic()
        return events

    def _follow_up(self, events: Sequence[Event]) -> None:
        """Send the gossip's pending output, set its timer, and pass the events to `on_event`."""
        try:
            self._send()
            self._streams.connect(self._membership.streams_to_open())
            self._streams.write(self._membership.stream_writes())
        finally:
            self._set_timer()
        for event in events:
            if isinstance(event, LeaveDone):
                self._left.set()
            self._on_event(event)

    def _send(self) -> None:
        if self._udp is None:
            return
        for datagram in self._membership.datagrams_to_send():
            try:
                self._udp.sendto(datagram.payload, destination(datagram.to, is_ipv6=self._is_ipv6))
            except OSError:
                self.unsent += 1

    def _set_timer(self) -> None:
        """Set the timer to the gossip's next deadline, dropping an earlier one that is obsolete."""
        deadline = self._membership.next_deadline()
        if self._loop is None or deadline is None:
            return
        if deadline > self._timer.deadline:
            self._timer.cancel()  # otherwise the time-out of each answered probe is a wake-up
        self._timer.set_no_later_than(max(deadline, monotonic() + TIMER_MIN_S))

    def _stop(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = None
        self._timer.cancel()
        self._streams.close()
        if self._udp is not None:
            loop.remove_reader(self._udp)
            self._udp.close()
            self._udp = None


def _bind(address: SocketAddress) -> tuple[socket.socket, socket.socket]:
    """Return the UDP socket and the one to listen for TCP.

    Raises:
        GossipBindError: the kernel refuses.
    """
    try:
        udp = _open_bound_socket(address, socket.SOCK_DGRAM)
        try:
            tcp = _open_bound_socket(address, socket.SOCK_STREAM)
        except OSError:
            udp.close()
            raise
    except OSError as error:
        raise GossipBindError(address, error) from error
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
    return udp, tcp


def _open_bound_socket(address: SocketAddress, kind: socket.SocketKind) -> socket.socket:
    is_any = address.ip.is_unspecified
    is_ipv6 = address.ip.version == 6 or (is_any and socket.has_dualstack_ipv6())
    family = socket.AF_INET6 if is_ipv6 else socket.AF_INET
    sock = socket.socket(family, kind | socket.SOCK_NONBLOCK)
    try:
        if family == socket.AF_INET6:
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0 if is_any else 1)
        if kind == socket.SOCK_STREAM:
            # a restart must not wait for connections of the time before
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind(("" if is_any else str(address.ip), address.port))
    except OSError:
        sock.close()
        raise
    return sock
