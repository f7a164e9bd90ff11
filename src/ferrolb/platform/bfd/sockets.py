"""Opens the sockets of a BFD session. Each function raises OSError; only echo needs CAP_NET_RAW."""

from __future__ import annotations

import errno
import secrets
import socket
from contextlib import contextmanager
from dataclasses import dataclass
from ipaddress import IPv6Address, ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.platform import bpf
from ferrolb.platform.netlink import decode_route, encode_route_request
from ferrolb.protocols.bfd import CONTROL_PORT, ECHO_PORT, TTL

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import IPAddress
    from ferrolb.platform.bfd.messages import BfdPath

_SOURCE_PORTS: Final = range(49152, 65536)
"""The UDP source ports that BFD packets may use (RFC 5881 section 4)."""

_CS6: Final = 0xC0
_SO_TIMESTAMPNS: Final = 35
_ETH_P_IP: Final = 0x0800
_UDP_DESTINATION_PORT_AT: Final = 2
_UDP_HEADER_BYTES: Final = 8
_MAX_ROUTE_BYTES: Final = 8192


@dataclass(frozen=True, slots=True, kw_only=True)
class Route:
    """How the kernel reaches a peer at the moment."""

    peer: IPAddress
    local: IPAddress
    device: str
    device_index: int
    """The interface index of `device`, or 0 without one.

    It changes when the interface is recreated under the same name, which requires new sockets.
    """
    interface_index: int
    is_multihop: bool

    @property
    def is_unnumbered(self) -> bool:
        """Whether the peer's address is link-local, which rules out multihop."""
        return _is_unnumbered(self.peer)


def _local_address(sock: socket.socket) -> IPAddress:
    host, _, _zone = sock.getsockname()[0].partition("%")
    ip = ip_address(host)
    if isinstance(ip, IPv6Address) and ip.ipv4_mapped is not None:
        return ip.ipv4_mapped
    return ip


def find_route(path: BfdPath) -> Route:
    """Look up the kernel's route and source address for a BFD peer, without sending it a packet."""
    peer = ip_address(path.address)
    with _open_socket(peer, path.device) as udp, udp:
        udp.bind((path.source_address, 0))
        udp.connect((path.address, CONTROL_PORT))
        local = _local_address(udp)
    index = socket.if_nametoindex(path.device) if path.device else 0
    kind = socket.SOCK_RAW | socket.SOCK_NONBLOCK
    with socket.socket(socket.AF_NETLINK, kind, socket.NETLINK_ROUTE) as kernel:
        kernel.send(encode_route_request(peer, source=local, index=index))
        found = decode_route(kernel.recv(_MAX_ROUTE_BYTES))
    if found is None:
        raise OSError(errno.ENETUNREACH, "no route")
    return Route(
        peer=peer,
        local=local,
        device=path.device,
        device_index=index,
        interface_index=found.index,
        is_multihop=(path.is_multihop or found.has_gateway) and not _is_unnumbered(peer),
    )


def _is_unnumbered(peer: IPAddress) -> bool:
    return peer.version == 6 and peer.is_link_local


def open_listener(route: Route, port: int) -> socket.socket:
    """Bind a port exclusively: sharing it would take packets away from another BFD daemon."""
    with _open_socket(route.local, route.device) as udp:
        if route.local.version == 4:
            udp.setsockopt(socket.IPPROTO_IP, socket.IP_RECVTTL, 1)
        else:
            udp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVHOPLIMIT, 1)
        udp.setsockopt(socket.SOL_SOCKET, _SO_TIMESTAMPNS, 1)
        if not _bind(udp, route.local, port):
            text = (
                f"UDP port {port} is in use, probably by FRR's bfdd of the host, MetalLB or frr-k8s"
            )
            raise OSError(errno.EADDRINUSE, text)
        return udp


def open_sender(route: Route, *, ttl: int = TTL) -> socket.socket:
    """Bind a source port. The socket is not connected, so an ICMP error costs no packet."""
    with _open_socket(route.local, route.device) as udp:
        if route.local.version == 4:
            udp.setsockopt(socket.IPPROTO_IP, socket.IP_TOS, _CS6)
            udp.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, ttl)
        else:
            udp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_TCLASS, _CS6)
            udp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, ttl)
        if not any(_bind(udp, route.local, secrets.choice(_SOURCE_PORTS)) for _ in range(100)):
            raise OSError(errno.EADDRINUSE, "no UDP source port is free")
        return udp


def open_echo_sender(route: Route) -> socket.socket:
    """Open a raw socket for sending BFD echo packets, including their IP header.

    The address given to `sendto` selects the next hop, whatever the header's destination is.
    """
    with _open_socket(route.local, route.device, is_raw=True) as raw:
        raw.bind((str(route.local), 0))
        return raw


def open_echo_listener(route: Route, discriminator: int) -> socket.socket:
    """Open a socket that receives a BFD session's echo packets when the peer loops them back.

    It is a packet socket, because the IPv4 stack drops incoming packets with a local source
    address.
    """
    is_ipv4 = route.local.version == 4
    ttl, protocol, udp = (8, 9, 20) if is_ipv4 else (7, 6, 40)
    lines: list[bpf.Line] = []
    for op, offset, value in (
        (bpf.Op.LOAD_BYTE, protocol, socket.IPPROTO_UDP),
        (bpf.Op.LOAD_HALF, udp + _UDP_DESTINATION_PORT_AT, ECHO_PORT),
        (bpf.Op.LOAD_BYTE, ttl, TTL - 1),
        (bpf.Op.LOAD_WORD, udp + _UDP_HEADER_BYTES, discriminator),
    ):
        lines += [bpf.Load(op, offset), bpf.JumpIf(value, other="refuse")]
    program = bpf.assemble([*lines, bpf.Return(1), bpf.Label("refuse"), bpf.Return(0)])
    name = socket.if_indextoname(route.interface_index)
    sock = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    with _closed_on_error(sock):
        bpf.attach(sock, program)
        sock.bind((name, _ETH_P_IP if is_ipv4 else bpf.ETH_P_IPV6))
        return sock


def _bind(udp: socket.socket, local: IPAddress, port: int) -> bool:
    """Bind the socket; return False if the port is in use."""
    try:
        udp.bind((str(local), port))
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    return True


@contextmanager
def _open_socket(
    address: IPAddress, device: str, *, is_raw: bool = False
) -> Iterator[socket.socket]:
    family = socket.AF_INET if address.version == 4 else socket.AF_INET6
    kind, protocol = (socket.SOCK_RAW, socket.IPPROTO_RAW) if is_raw else (socket.SOCK_DGRAM, 0)
    sock = socket.socket(family, kind | socket.SOCK_NONBLOCK, protocol)
    with _closed_on_error(sock):
        if device:  # it is also the scope of link-local addresses
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, device.encode())
        yield sock


@contextmanager
def _closed_on_error(sock: socket.socket) -> Iterator[None]:
    try:
        yield
    except BaseException:
        sock.close()
        raise
