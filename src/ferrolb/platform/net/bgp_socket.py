"""Creates TCP sockets for BGP, with TCP-MD5, a chosen source address, and TTL security."""

from __future__ import annotations

import errno
import socket
import struct
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ferrolb.model import BGP_PORT
from ferrolb.platform.net_errors import NetError

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

MD5_KEY_MAX_BYTES: Final = 80
"""TCP_MD5SIG_MAXKEYLEN of the kernel."""

TAKE_S: Final = 600
"""TCP_USER_TIMEOUT: how long sent data may stay unacknowledged before the connection fails.
Since Linux 5.11 this also ends connections to a peer that is too busy to read, so the send
hold timer has to expire first (RFC 9687)."""

ASK_S: Final = 15
"""Seconds between TCP keepalives, which detect that a peer has rebooted.

With a BGP hold time of 0, the dead session would otherwise stay open, and the peer would never be
sent the routes again.
"""

UNSENT_BYTES: Final = 65536
"""The limit for unsent data in the kernel's socket buffer (TCP_NOTSENT_LOWAT).

Without it, a slow peer could have to read 4 MB of stale updates before it got a current one.
"""

_TCP_MD5SIG: Final = 14
_IP_MINTTL: Final = 21
_IP_BIND_ADDRESS_NO_PORT: Final = 24
_IPV6_MINHOPCOUNT: Final = 73
_INTERNETWORK_CONTROL: Final = 0xC0
"""Traffic class CS6, by which routers keep BGP alive on full links."""

_TCP_NOTSENT_LOWAT: Final = 25
"""From linux/tcp.h; conda's Python lacks the name."""

_TTL: Final = 255
"""The TTL of sent packets. A router with TTL security (RFC 5082) requires 255."""

_MD5_KEY: Final = struct.Struct("=128sBBHi80s")  # tcp_md5sig: address, flags, prefix, length, index
_MD5_IPV4: Final = struct.Struct("=HH4s")
_MD5_IPV6: Final = struct.Struct("=HHI16sI")


class BgpSocketError(NetError):
    """A BGP peer's socket cannot be set up as configured; the message says why. Retry later."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BgpEndpoint:
    """The address and the socket options for a BGP peer's TCP connection."""

    address: IPAddress
    port: int = BGP_PORT
    source_address: IPAddress | None = None
    interface: str = ""
    """The device to bind to: a VRF, or the link of a link-local address; empty: none."""
    password: str = field(default="", repr=False)
    """The TCP-MD5 key that signs every segment (RFC 2385); empty: none."""
    ttl: int | None = None
    """The TTL of sent packets; None: 255."""
    min_ttl: int | None = None
    """Packets of the peer with a lower TTL are dropped (RFC 5082); None: all are accepted."""


def open_bgp_socket(endpoint: BgpEndpoint) -> socket.socket:
    """Make a socket that is ready to be connected to the endpoint.

    Raises:
        BgpSocketError: something that is configured does not work on this node.
    """
    tcp = _open_tcp(endpoint.address.version)
    try:
        _limit_distance(tcp, endpoint)
        _bind(tcp, endpoint)
        if endpoint.password:
            sign(tcp, endpoint.address, endpoint.password)
    except BaseException:
        tcp.close()
        raise
    return tcp


def open_bgp_listener(version: int, port: int) -> socket.socket:
    """Make a socket that takes connections on each address of IPv4, or of IPv6.

    Raises:
        OSError: the port cannot be had.
    """
    tcp = _open_tcp(version)
    try:
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if version == 6:
            tcp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        tcp.bind(("0.0.0.0" if version == 4 else "::", port))  # noqa: S104 - peers alone are heard
    except BaseException:
        tcp.close()
        raise
    return tcp


def _open_tcp(version: int) -> socket.socket:
    """Make a TCP socket with keepalives, TTL 255 and CS6; accepted sockets inherit these."""
    is_ipv4 = version == 4
    tcp = socket.socket(socket.AF_INET if is_ipv4 else socket.AF_INET6, socket.SOCK_STREAM)
    tcp.settimeout(0)
    tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, TAKE_S * 1000)
    tcp.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, ASK_S)
    tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, ASK_S)
    tcp.setsockopt(socket.IPPROTO_TCP, _TCP_NOTSENT_LOWAT, UNSENT_BYTES)
    if is_ipv4:
        tcp.setsockopt(socket.IPPROTO_IP, socket.IP_TOS, _INTERNETWORK_CONTROL)
        tcp.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, _TTL)
    else:
        tcp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_TCLASS, _INTERNETWORK_CONTROL)
        tcp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, _TTL)
    return tcp


def sign(tcp: socket.socket, peer: IPAddress, password: str) -> None:
    """Set the TCP-MD5 key for a peer (RFC 2385); an empty password removes the key.

    The kernel then signs all segments to the peer, and drops the peer's unless their signature is
    valid.

    Raises:
        BgpSocketError: the password is too long, or the kernel cannot do it.
    """
    key = password.encode()
    if len(key) > MD5_KEY_MAX_BYTES:
        raise BgpSocketError(f"the password has more than {MD5_KEY_MAX_BYTES} bytes")
    if tcp.family == socket.AF_INET:
        address = _MD5_IPV4.pack(socket.AF_INET, 0, peer.packed)
    else:
        packed = peer.packed if peer.version == 6 else b"\0" * 10 + b"\xff\xff" + peer.packed
        address = _MD5_IPV6.pack(socket.AF_INET6, 0, 0, packed, 0)
    try:
        option = _MD5_KEY.pack(address, 0, 0, len(key), 0, key)
        tcp.setsockopt(socket.IPPROTO_TCP, _TCP_MD5SIG, option)
    except OSError as error:
        raise BgpSocketError(f"this kernel signs no TCP (TCP_MD5SIG): {error.strerror}") from error


def _limit_distance(tcp: socket.socket, endpoint: BgpEndpoint) -> None:
    if tcp.family == socket.AF_INET:
        level, sent, least = socket.IPPROTO_IP, socket.IP_TTL, _IP_MINTTL
    else:
        level, sent, least = socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, _IPV6_MINHOPCOUNT
    if endpoint.ttl is not None:
        tcp.setsockopt(level, sent, endpoint.ttl)
    if endpoint.min_ttl is not None:
        tcp.setsockopt(level, least, endpoint.min_ttl)


def _bind(tcp: socket.socket, endpoint: BgpEndpoint) -> None:
    if endpoint.interface:
        try:
            name = endpoint.interface.encode()
            tcp.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, name)
        except OSError as error:
            detail = f"interface {endpoint.interface!r}: {error.strerror}"
            raise BgpSocketError(detail) from error
    if endpoint.source_address is None:
        return
    with suppress(OSError):  # older kernels: ports are chosen early then, and may run out
        tcp.setsockopt(socket.IPPROTO_IP, _IP_BIND_ADDRESS_NO_PORT, 1)
    try:
        tcp.bind((str(endpoint.source_address), 0))
    except OSError as error:
        source = endpoint.source_address
        if error.errno == errno.EADDRNOTAVAIL:
            raise BgpSocketError(f'address "{source}" doesn\'t exist on this host') from error
        raise BgpSocketError(f"source address {source}: {error.strerror}") from error


def destination_of(endpoint: BgpEndpoint) -> tuple[str, int] | tuple[str, int, int, int]:
    """Return the address as `connect` takes it.

    Raises:
        BgpSocketError: there is no such interface.
    """
    if endpoint.address.version == 4 or not endpoint.address.is_link_local:
        return (str(endpoint.address), endpoint.port)
    try:
        index = socket.if_nametoindex(endpoint.interface)
    except OSError as error:
        detail = f"{endpoint.address} needs an interface, and {endpoint.interface!r} is none"
        raise BgpSocketError(detail) from error
    return (str(endpoint.address), endpoint.port, 0, index)
