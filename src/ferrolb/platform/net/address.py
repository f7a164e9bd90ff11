"""Addresses as sockets return and accept them."""

from __future__ import annotations

import socket
from functools import lru_cache
from ipaddress import IPv6Address, ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip import SocketAddress

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

_CACHED: Final = 1024
"""The size of the LRU caches of converted socket addresses.

Gossip members are few and send often, so their addresses are not evicted.
"""


def socket_address(address: tuple[str, int] | tuple[str, int, int, int]) -> SocketAddress:
    """Return the address of a peer, as `recvfrom` or a transport gives it."""
    return _parse_socket_address(address[0], address[1])


@lru_cache(maxsize=_CACHED)
def _parse_socket_address(host: str, port: int) -> SocketAddress:
    ip = ip_address(host.partition("%")[0])
    if isinstance(ip, IPv6Address) and ip.ipv4_mapped is not None:
        ip = ip.ipv4_mapped  # as a socket of both families reports it
    return SocketAddress(ip, port)


def source_address(peer: SocketAddress) -> IPAddress | None:
    """Return the local address that routing chooses for a peer, or None. Nothing is sent."""
    family = socket.AF_INET if peer.ip.version == 4 else socket.AF_INET6
    with socket.socket(family, socket.SOCK_DGRAM) as udp:
        try:
            udp.connect((str(peer.ip), peer.port))
        except OSError:
            return None
        return socket_address(udp.getsockname()).ip


@lru_cache(maxsize=_CACHED)
def destination(address: SocketAddress, *, is_ipv6: bool) -> tuple[str, int]:
    """Return a peer's address for `sendto`; IPv4 is mapped if the socket `is_ipv6`."""
    text = str(address.ip)
    return f"::ffff:{text}" if is_ipv6 and address.ip.version == 4 else text, address.port
