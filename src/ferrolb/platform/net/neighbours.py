"""The hosts that the kernel has talked to on the links of this node, and its gateways."""

from __future__ import annotations

import socket
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net_errors import NetlinkError
from ferrolb.platform.netlink import (
    DumpDone,
    MessageType,
    NeighbourMessage,
    RouteMessage,
    decode_messages,
    decode_route,
    encode_dump_request,
    encode_route_request,
)

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.model import IPAddress, MacAddress

MAX_DATAGRAMS: Final = 256
"""The most datagrams read of a neighbour dump. Each has some 400 entries, and by default the
kernel keeps 1,024 per family."""

MAX_DATAGRAM_BYTES: Final = 64 * 1024

FAR_AWAY: Final = (IPv6Address("100::1"), IPv4Address("192.0.0.8"))
"""Addresses whose routes are looked up to find the default routes.

They are reserved (RFC 6666, RFC 7600), so no host has them.
"""


def default_gateways() -> dict[int, IPAddress]:
    """Return the default gateways by the index of their interface; that of IPv4 if it has two."""
    routes = filter(None, _routes_to(FAR_AWAY).values())
    return {route.index: route.gateway for route in routes if route.gateway is not None}


def gateways_by_version() -> dict[int, IPAddress]:
    """Return the default gateway of each IP version that has one."""
    routes = _routes_to(FAR_AWAY).items()
    return {ip.version: route.gateway for ip, route in routes if route and route.gateway}


def default_interfaces() -> dict[int, int]:
    """Return by IP version the index of the default route's interface, if there is such a route."""
    return {ip.version: route.index for ip, route in _routes_to(FAR_AWAY).items() if route}


def without_own_route(ips: Collection[IPAddress]) -> set[IPAddress]:
    """Return the addresses that have no route, or only one that leads where the default does."""
    routes = _routes_to((*FAR_AWAY, *ips))
    defaults = {ip.version: routes.pop(ip, None) for ip in FAR_AWAY}
    return {ip for ip, route in routes.items() if route in (None, defaults[ip.version])}


def _routes_to(ips: Collection[IPAddress]) -> dict[IPAddress, RouteMessage | None]:
    """Look up the kernel's route to each address; those that fail to be looked up are omitted."""
    found = {}
    kind = socket.SOCK_RAW | socket.SOCK_NONBLOCK
    with suppress(OSError, NetlinkError), socket.socket(socket.AF_NETLINK, kind) as sock:
        for ip in ips:
            sock.send(encode_route_request(ip, source=type(ip)(0), index=0))
            found[ip] = decode_route(sock.recv(MAX_DATAGRAM_BYTES))
    return found


def addresses_of(mac: MacAddress) -> frozenset[IPAddress]:
    """Return the IP addresses that the kernel's neighbour table maps to this MAC address.

    It never blocks. If the netlink request fails, the result is empty or incomplete.
    """
    found: set[IPAddress] = set()
    try:
        with socket.socket(
            socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.NETLINK_ROUTE
        ) as sock:
            sock.bind((0, 0))
            sock.send(encode_dump_request(MessageType.GET_NEIGHBOUR, sequence=1))
            for _ in range(MAX_DATAGRAMS):
                for message in decode_messages(sock.recv(MAX_DATAGRAM_BYTES)):
                    if isinstance(message, DumpDone):
                        return frozenset(found)
                    if isinstance(message, NeighbourMessage) and message.mac == mac:
                        found.add(message.address)
    except OSError, NetlinkError:
        pass
    return frozenset(found)
