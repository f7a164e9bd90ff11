"""Reads all sockets of the BFD process, and finds the session of each packet."""

from __future__ import annotations

import select
import socket
import struct
import sys
import time
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Final

from ferrolb.platform.bfd.ports import ListenAddress, Ports
from ferrolb.protocols.bfd import CONTROL_PORT, ECHO_PORT, your_discriminator_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ferrolb.platform.bfd.sockets import Route

type Sender = tuple[str, int] | tuple[str, int, int, int]
"""The source of a packet, as the socket module gives it."""

type Handler = Callable[[bytes, Sender, int, float], None]
"""Takes a UDP payload, its source, its TTL, and when it arrived."""

MAX_ROUNDS: Final = 512
"""The most packets that one call of `Receiver.read` takes from a socket.

It is more than a socket's buffer holds. Without a limit, a flood of packets could keep the process
from sending its own BFD packets.
"""

MAX_PACKET_BYTES: Final = 256
"""The receive size for a BFD packet, whose length field has one byte."""

_TIMESPEC: Final = struct.Struct("ll")
_ANCILLARY_BYTES: Final = socket.CMSG_SPACE(_TIMESPEC.size) + socket.CMSG_SPACE(4)


@dataclass(slots=True)
class _Listener:
    """A socket for one of BFD's ports, and the handlers of the sessions that share it."""

    udp: socket.socket
    port: int
    by_address: dict[str, Handler] = field(default_factory=dict)
    by_discriminator: dict[int, Handler] = field(default_factory=dict)

    def handlers_of(self, data: bytes, source: str) -> Iterable[Handler]:
        """Return the handlers for a packet.

        A router with several addresses may send from any. So the discriminator selects a
        single-hop session (RFC 5880 section 6.3), whose TTL check confines senders to the link.
        An echo packet has no field for that, so each session decides about an unknown source.
        """
        handler = self.by_address.get(source)
        if self.port == CONTROL_PORT:
            handler = self.by_discriminator.get(your_discriminator_of(data), handler)
        if handler is not None:
            return (handler,)
        return self.by_address.values() if self.port == ECHO_PORT else ()


class Receiver:
    """Reads all sockets and dispatches packets. Sessions with one local address share a socket."""

    def __init__(self) -> None:
        self.ports = Ports()
        self._poll = select.epoll()
        self._readers: dict[int, Callable[[], None]] = {}
        self._urgent = select.epoll()
        self._max_age_s = 0.0
        self._listeners: dict[ListenAddress, _Listener] = {}

    def watch(
        self, sock: socket.socket, read: Callable[[], None], *, is_urgent: bool = False
    ) -> None:
        """Register a socket, so that the callback `read` runs for each packet until it is closed.

        With `is_urgent`, its packets are handled at once, even during the `delay_s` of
        `Receiver.read`.
        """
        self._readers[sock.fileno()] = read
        self._poll.register(sock, select.EPOLLIN)
        if is_urgent:
            self._urgent.register(sock, select.EPOLLIN)

    @contextmanager
    def listen(
        self, route: Route, port: int, *, discriminator: int, handler: Handler
    ) -> Iterator[None]:
        """Within this context, pass a BFD session's packets for a UDP port to `handler`.

        Raises:
            OSError: the port is not available.
        """
        key = ListenAddress(route.local, route.device_index, port)
        if key not in self._listeners:
            udp = self.ports.open(route, port)
            self._listeners[key] = _Listener(udp, port)
            dispatch = partial(self._dispatch, self._listeners[key])
            self.watch(udp, dispatch, is_urgent=port == ECHO_PORT)  # the peer waits for its echo
        listener = self._listeners[key]
        listener.by_address[str(route.peer)] = handler
        listener.by_discriminator[discriminator] = handler
        try:
            yield
        finally:
            del listener.by_address[str(route.peer)]
            listener.by_discriminator.pop(discriminator, None)
            if not listener.by_address:
                del self._listeners[key]
                listener.udp.close()

    def read(self, *, wait_s: float, delay_s: float = 0.0) -> None:
        """Wait up to `wait_s` for a packet, then read the queued packets of all sockets.

        For the first `delay_s`, only a socket that was registered with `is_urgent` ends the wait;
        packets on the others accumulate.
        """
        self._max_age_s = delay_s
        if delay_s and wait_s:
            end = time.monotonic() + wait_s
            self._urgent.poll(min(delay_s, wait_s), 1)
            wait_s = max(end - time.monotonic(), 0)
        for _ in range(MAX_ROUNDS):
            if not (ready := self._poll.poll(wait_s, len(self._readers))):
                return
            for descriptor, _ in ready:
                self._readers[descriptor]()
            wait_s = 0

    def _dispatch(self, listener: _Listener) -> None:
        try:
            data, ancillary, _, sender = listener.udp.recvmsg(MAX_PACKET_BYTES, _ANCILLARY_BYTES)
        except OSError:  # such as a wrong checksum
            return
        if len(ancillary) != 2:
            return
        for handler in listener.handlers_of(data, sender[0]):
            (_, _, stamp), (_, _, ttl) = ancillary
            seconds, ns = _TIMESPEC.unpack(stamp)
            # the kernel stamps by the wall clock, which can be set
            age_s = min(max((time.time_ns() - ns) / 1e9 - seconds, 0), self._max_age_s)
            handler(data, sender, int.from_bytes(ttl, sys.byteorder), time.monotonic() - age_s)
