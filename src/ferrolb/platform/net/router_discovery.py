"""The ICMPv6 socket through which an unnumbered peer is found on one interface."""

from __future__ import annotations

import socket
import struct
from ipaddress import IPv6Address
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp import (
    encode_router_advertisement,
    encode_router_solicitation,
    is_router_advertisement,
)

if TYPE_CHECKING:
    from ferrolb.platform.net.interfaces import KernelInterface

_ALL_NODES: Final = "ff02::1"
_ALL_ROUTERS: Final = "ff02::2"
_ICMP6_FILTER: Final = 1
_ND_HOP_LIMIT: Final = 255
_ND_ROUTER_ADVERT: Final = 134
_ONLY_ADVERTISEMENTS: Final = struct.pack(
    "=8i", -1, -1, -1, -1, ~(1 << _ND_ROUTER_ADVERT % 32), -1, -1, -1
)
"""The ICMP6_FILTER that admits only router advertisements; each set bit blocks one type."""

_HOP_LIMIT: Final = struct.Struct("=i")
_MAX_BYTES: Final = 65535


class DiscoverySocket:
    """Sends and receives router advertisements. Every method may raise OSError."""

    def __init__(self, interface: KernelInterface) -> None:
        self._interface = interface
        kind = socket.SOCK_RAW | socket.SOCK_NONBLOCK
        self._socket = raw = socket.socket(socket.AF_INET6, kind, socket.IPPROTO_ICMPV6)
        try:
            raw.setsockopt(socket.IPPROTO_ICMPV6, _ICMP6_FILTER, _ONLY_ADVERTISEMENTS)
            raw.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface.name.encode())
            raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, _ND_HOP_LIMIT)
            raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
            raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVHOPLIMIT, 1)
        except OSError:
            raw.close()
            raise

    def fileno(self) -> int:
        """Return the descriptor to wait for."""
        return self._socket.fileno()

    def close(self) -> None:
        """Release the socket."""
        self._socket.close()

    def advertise(self) -> None:
        """Send a router advertisement, from which the router learns this node's address."""
        self._send(encode_router_advertisement(self._interface.mac), _ALL_NODES)

    def solicit(self) -> None:
        """Ask the router for an advertisement."""
        self._send(encode_router_solicitation(self._interface.mac), _ALL_ROUTERS)

    def read(self) -> IPv6Address | None:
        """Read one packet; return its sender if it is another host's valid advertisement."""
        room = socket.CMSG_SPACE(_HOP_LIMIT.size)
        message, control, _, sender = self._socket.recvmsg(_MAX_BYTES, room)
        source = IPv6Address(sender[0].partition("%")[0])
        # packets of other links may have arrived before the socket was bound
        if not control or sender[3] != self._interface.index or source in self._interface.addresses:
            return None
        (hop_limit,) = _HOP_LIMIT.unpack(control[0][2])
        return source if is_router_advertisement(message, source, hop_limit=hop_limit) else None

    def _send(self, message: bytes, group: str) -> None:
        self._socket.sendto(message, (group, 0, 0, self._interface.index))
