"""Follows the kernel's interfaces and addresses: subscribes, reads all once, then changes only."""

from __future__ import annotations

import asyncio
import socket
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net.interfaces import InterfaceTable, KernelInterface
from ferrolb.platform.net_errors import NetlinkError
from ferrolb.platform.netlink import (
    RTMGRP_IPV4_IFADDR,
    RTMGRP_IPV6_IFADDR,
    RTMGRP_LINK,
    DumpDone,
    Lost,
    Message,
    MessageType,
    NeighbourMessage,
    decode_messages,
    encode_dump_request,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

RECEIVE_BUFFER_BYTES: Final = 1024 * 1024
"""The netlink receive buffer, for some 500 messages; after an overflow all is read again."""

MAX_DATAGRAM_BYTES: Final = 64 * 1024
"""The receive size for a netlink datagram; the kernel sends at most 32 KiB in one."""

MAX_DATAGRAMS: Final = 64
"""The most netlink datagrams read at once, so that a flood does not delay ARP and NDP replies."""

RESTART_S: Final = 0.05
"""Pause before interfaces are dumped again; it bounds the work in a storm of changes."""

_DUMPS: Final = (MessageType.GET_LINK, MessageType.GET_ADDRESS)
_GROUPS: Final = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR
_KERNEL: Final = 0


class InterfaceMonitor:
    """Calls `on_change` with all interfaces: once they are known, and for each batch of changes."""

    def __init__(self, on_change: Callable[[Mapping[int, KernelInterface]], None]) -> None:
        self._on_change = on_change
        self._table = InterfaceTable()
        self._interfaces: Mapping[int, KernelInterface] = {}
        self._sequence = 0
        self._dumps_left: list[MessageType] = []
        self.restarts = 0
        """How often all interfaces had to be dumped again, as after a lost message."""

    @property
    def by_index(self) -> Mapping[int, KernelInterface]:
        """The interfaces by index, as last reported."""
        return self._interfaces

    async def run(self) -> None:
        """Follow the interfaces until cancelled."""
        while True:
            await self._follow()
            self.restarts += 1
            get_logger().info("links are read again")
            await asyncio.sleep(RESTART_S)

    async def _follow(self) -> None:
        """Dump all interfaces and addresses, then follow changes; return when a message was lost.

        Each call opens a new socket: the old one may still have half a dump queued, and would
        refuse another.
        """
        lost = asyncio.Event()
        loop = asyncio.get_running_loop()
        with _open_socket() as sock:
            self._table = self._table.successor()
            self._dumps_left = list(_DUMPS)
            self._request(sock)
            loop.add_reader(sock, self._on_readable, sock, lost)
            try:
                await lost.wait()
            finally:
                loop.remove_reader(sock)

    def _on_readable(self, sock: socket.socket, lost: asyncio.Event) -> None:
        was_known = not self._dumps_left
        try:
            for _ in range(MAX_DATAGRAMS):
                data, _, flags, sender = sock.recvmsg(MAX_DATAGRAM_BYTES)
                if sender[0] != _KERNEL:
                    continue
                if flags & socket.MSG_TRUNC or not self._take(sock, decode_messages(data)):
                    lost.set()
                    return
        except BlockingIOError:
            pass
        except OSError, NetlinkError:  # ENOBUFS: the kernel had to leave something out
            lost.set()
            return
        if not self._dumps_left:
            self._notify(is_new_reading=not was_known)

    def _take(self, sock: socket.socket, messages: list[Message]) -> bool:
        """Apply netlink messages to the table; return False if some were lost."""
        for message in messages:
            match message:
                case Lost():
                    return False
                case DumpDone(sequence, error):
                    if error:
                        return False
                    if sequence == self._sequence and self._dumps_left:
                        self._dumps_left.pop(0)
                        self._request(sock)
                case NeighbourMessage():
                    pass  # they are not needed here
                case _:
                    self._table.apply(message)
        return True

    def _request(self, sock: socket.socket) -> None:
        if self._dumps_left:
            self._sequence += 1
            sock.send(encode_dump_request(self._dumps_left[0], sequence=self._sequence))

    def _notify(self, *, is_new_reading: bool) -> None:
        """Call `on_change` if the interfaces have changed, or were all read anew from the kernel.

        In the latter case, one that looks unchanged may have been recreated with the same index.
        """
        interfaces = self._table.interfaces()
        if interfaces != self._interfaces or is_new_reading:
            self._interfaces = interfaces
            self._on_change(interfaces)


def _open_socket() -> socket.socket:
    sock = socket.socket(
        socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.NETLINK_ROUTE
    )
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
    sock.bind((0, _GROUPS))
    return sock
