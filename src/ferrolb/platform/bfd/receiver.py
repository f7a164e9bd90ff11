"""Reads all sockets of the BFD process, and finds the session of each packet."""

from __future__ import annotations

import select
import socket
import struct
import sys
import time
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias

from ferrolb.platform.bfd.ports import ListenAddress, Ports
from ferrolb.protocols.bfd import ECHO_PORT

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ferrolb.platform.bfd.sockets import Route

Handler: TypeAlias = "Callable[[bytes, int, float], None]"
"""Takes a UDP payload, its TTL, and when it arrived."""

MAX_ROUNDS: Final = 512
"""The most packets that one call of `Receiver.read` takes from a socket.

It is more than a socket's buffer holds. Without a limit, a flood of packets could keep the process
from sending its own BFD packets.
"""

MAX_PACKET_BYTES: Final = 256
"""The receive size for a BFD packet, whose length field has one byte."""

_TIMESPEC: Final = struct.Struct("ll")
_ANCILLARY_BYTES: Final = socket.CMSG_SPACE(_TIMESPEC.size) + socket.CMSG_SPACE(4)


class Receiver:
    """Reads all sockets and dispatches packets. Sessions with one local address share a socket."""

    def __init__(self) -> None:
        self.ports = Ports()
        self._poll = select.epoll()
        self._readers: dict[int, Callable[[], None]] = {}
        # the handlers are by the sender's address
        self._urgent = select.epoll()
        self._max_age_s = 0.0
        self._listeners: dict[ListenAddress, tuple[socket.socket, dict[str, Handler]]] = {}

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
    def listen(self, route: Route, port: int, *, handler: Handler) -> Iterator[None]:
        """Within this context, pass the BFD peer's packets for a UDP port to `handler`.

        Raises:
            OSError: the port is not available.
        """
        key = ListenAddress(route.local, route.device_index, port)
        if key not in self._listeners:
            self._listeners[key] = udp, _ = self.ports.open(route, port), {}
            dispatch = partial(self._dispatch, *self._listeners[key])
            self.watch(udp, dispatch, is_urgent=port == ECHO_PORT)  # the peer waits for its echo
        udp, handlers = self._listeners[key]
        handlers[str(route.peer)] = handler
        try:
            yield
        finally:
            del handlers[str(route.peer)]
            if not handlers:
                del self._listeners[key]
                udp.close()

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

    def _dispatch(self, udp: socket.socket, handlers: dict[str, Handler]) -> None:
        try:
            data, ancillary, _, sender = udp.recvmsg(MAX_PACKET_BYTES, _ANCILLARY_BYTES)
        except OSError:  # such as a wrong checksum
            return
        if len(ancillary) == 2 and (handler := handlers.get(sender[0])) is not None:
            (_, _, stamp), (_, _, ttl) = ancillary
            seconds, ns = _TIMESPEC.unpack(stamp)
            # the kernel stamps by the wall clock, which can be set
            age_s = min(max((time.time_ns() - ns) / 1e9 - seconds, 0), self._max_age_s)
            handler(data, int.from_bytes(ttl, sys.byteorder), time.monotonic() - age_s)
