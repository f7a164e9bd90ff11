"""ICMP echoes to other nodes. They need `NET_RAW`, as the packet sockets do."""

from __future__ import annotations

import os
import socket
from contextlib import suppress
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.platform import bpf

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import IPAddress

_REQUEST: Final = {4: 8, 6: 128}
_REPLY: Final = {4: 0, 6: 129}
_ICMP_AT: Final = {4: 20, 6: 0}
"""The offset of the ICMP header in a packet read from a raw socket, by IP version.

The IPv4 header has 20 bytes: our requests have no IP options, so neither do the replies.
"""

_SEND_BUFFER_BYTES: Final = 1_048_576
"""Echoes to dead nodes wait for ARP in this buffer, and must leave room for those to others."""

_MAX_REPLIES: Final = 256
"""The most ICMP echo replies that one call reads from a socket."""

_MAX_CONFIRMED: Final = 1024
_RECEIVE_BYTES: Final = 64
_ICMP_HEADER_BYTES: Final = 8


class Echoes:
    """Sends echo requests, and reads the replies. A socket is opened with its first request.

    The identifier is random, so only a host that sees the requests can forge a reply. The payload
    is the address that was asked, because a node may reply from another one.
    """

    def __init__(self, opened: Callable[[socket.socket], None] = lambda _: None) -> None:
        """Create a sender of ICMP echoes, with a random identifier and no sockets yet.

        `opened` is called with each new socket, so that the caller can wait for replies on it.
        """
        self._opened = opened
        self._identifier = os.urandom(4)  # with the sequence number
        self._confirmed: set[bytes] = set()
        self.sockets: Final[dict[int, socket.socket]] = {}
        """The open raw ICMP sockets, by IP version."""

    def send(self, ip: IPAddress) -> None:
        """Send one ICMP echo request. If the kernel refuses, it counts as lost."""
        version = ip.version
        packed = ip.packed
        head, body = bytes([_REQUEST[version], 0]), self._identifier + packed
        checksum = -int.from_bytes(head + body) % 0xFFFF  # RFC 1071; the kernel writes ICMPv6's
        # After a reply, the kernel need not check its neighbour by ARP, which may be lost.
        flags = socket.MSG_CONFIRM if packed in self._confirmed else 0
        self._confirmed.discard(packed)
        with suppress(OSError):
            sock = self.sockets.get(version) or self._open(version)
            sock.sendto(head + checksum.to_bytes(2) + body, flags, (str(ip), 0))

    def take_replies(self) -> list[IPAddress]:
        """Return the addresses that have replied since the last call."""
        found = []
        for version, sock in self.sockets.items():
            with suppress(OSError):
                for _ in range(_MAX_REPLIES):
                    packed = sock.recv(_RECEIVE_BYTES)[_ICMP_AT[version] + _ICMP_HEADER_BYTES :]
                    if len(packed) in (4, 16):
                        found.append(packed)
        if len(self._confirmed) > _MAX_CONFIRMED:
            self._confirmed.clear()
        self._confirmed.update(found)
        return [*map(ip_address, found)]

    def close(self) -> None:
        """Close the sockets."""
        while self.sockets:
            self.sockets.popitem()[1].close()

    def _open(self, version: int) -> socket.socket:
        family = socket.AF_INET if version == 4 else socket.AF_INET6
        protocol = socket.IPPROTO_ICMP if version == 4 else socket.IPPROTO_ICMPV6
        sock = socket.socket(family, socket.SOCK_RAW | socket.SOCK_NONBLOCK, protocol)
        self.sockets[version] = sock
        bpf.attach(sock, bpf.icmp_filter(_ICMP_AT[version], _REPLY[version], self._identifier))
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _SEND_BUFFER_BYTES)
        self._opened(sock)
        return sock
