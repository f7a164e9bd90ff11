"""Encodes and decodes rtnetlink messages on links, addresses, routes and neighbours (RFC 3549).

Integers are in the machine's byte order. Unknown messages and attributes are skipped. A wrong
length field raises `NetlinkError`; the caller should then read the kernel's state anew.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from enum import IntEnum, unique
from ipaddress import IPv4Address, IPv6Address
from socket import AF_INET, AF_INET6
from typing import TYPE_CHECKING, Final

from ferrolb.model import IPAddress, MacAddress
from ferrolb.platform.net_errors import NetlinkError

if TYPE_CHECKING:
    from collections.abc import Iterator

RTMGRP_LINK: Final = 0x1
RTMGRP_IPV4_IFADDR: Final = 0x10
RTMGRP_IPV6_IFADDR: Final = 0x100

NLM_F_REQUEST: Final = 0x1
NLM_F_ACK: Final = 0x4
NLM_F_DUMP_INTR: Final = 0x10
NLM_F_DUMP: Final = 0x300

IFF_UP: Final = 0x1
IFF_BROADCAST: Final = 0x2
IFF_LOOPBACK: Final = 0x8
IFF_RUNNING: Final = 0x40
IFF_NOARP: Final = 0x80

IFA_F_TEMPORARY: Final = 0x1
"""The flag of a temporary IPv6 address; with IPv4 the same bit marks a secondary address."""
IFA_F_DADFAILED: Final = 0x8
IFA_F_DEPRECATED: Final = 0x20
IFA_F_TENTATIVE: Final = 0x40

ARPHRD_ETHER: Final = 1

MAX_NAME_BYTES: Final = 15
"""The length limit for an interface's name: IFNAMSIZ without the terminating NUL."""


NO_MAC: Final = MacAddress(b"")


@unique
class MessageType(IntEnum):
    """The rtnetlink message types that this codec sends or decodes."""

    NOOP = 1
    ERROR = 2
    DONE = 3
    OVERRUN = 4
    NEW_LINK = 16
    DEL_LINK = 17
    GET_LINK = 18
    NEW_ADDRESS = 20
    DEL_ADDRESS = 21
    GET_ADDRESS = 22
    NEW_ROUTE = 24
    GET_ROUTE = 26
    NEW_NEIGHBOUR = 28
    GET_NEIGHBOUR = 30


_IFLA_ADDRESS: Final = 1
_IFLA_IFNAME: Final = 3
_IFLA_MTU: Final = 4
_IFLA_LINK: Final = 5
_IFLA_MASTER: Final = 10
_IFLA_LINKINFO: Final = 18
_IFLA_LINK_NETNSID: Final = 37
_IFLA_INFO_KIND: Final = 1
_IFA_ADDRESS: Final = 1
_IFA_LOCAL: Final = 2
_IFA_CACHEINFO: Final = 6
_IFA_FLAGS: Final = 8
_WHOLE: Final = (_IFLA_ADDRESS, _IFLA_MTU)
"""The netlink attributes that mark a message as a full description of a link; one is enough.

A message without any only reports an event, such as a wireless scan. It has the link's name, but
neither its MAC address nor its master.
"""
_RTA_DST: Final = 1
_RTA_SRC: Final = 2
_RTA_OIF: Final = 4
_RTA_GATEWAY: Final = 5
_RTA_VIA: Final = 18
_NDA_DST: Final = 1
_NDA_LLADDR: Final = 2
_ATTRIBUTE_TYPE_MASK: Final = 0x3FFF  # the two high bits are flags

_HEADER: Final = struct.Struct("=IHHII")  # nlmsghdr: length, type, flags, sequence, port
_LINK: Final = struct.Struct("=BxHiII")  # ifinfomsg: family, device type, index, flags, change
_ADDRESS: Final = struct.Struct("=BBBBI")  # ifaddrmsg: family, prefix, flags, scope, index
_NEIGHBOUR: Final = struct.Struct("=B3xiHBB")  # ndmsg: family, index, state, flags, type
_ROUTE: Final = struct.Struct("=BBB9x")  # rtmsg: family, prefixes of destination and source
_CREATED: Final = struct.Struct("=8xI4x")  # ifa_cacheinfo: two lifetimes, created, updated
_ATTRIBUTE: Final = struct.Struct("=HH")  # rtattr: length, type


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkMessage:
    """RTM_NEWLINK or RTM_DELLINK: an interface exists, has changed, or is gone."""

    index: int
    flags: int = 0
    device_type: int = ARPHRD_ETHER
    name: str = ""
    mac: MacAddress = NO_MAC
    master: int = 0
    """Index of the bridge, bond, team or VRF it belongs to; 0: none."""
    kind: str = ""
    """The link type as `ip link add` names it, such as `veth`; empty for a physical card."""
    lower: int = 0
    """Index of the link that it is stacked on or paired with; 0: none."""
    lower_namespace: int | None = None
    """The id of the lower link's network namespace; None if it is this one."""
    is_whole: bool = True
    """Whether the message describes the link in full; a mere event omits attributes."""
    is_gone: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressMessage:
    """RTM_NEWADDR or RTM_DELADDR: an interface has or has lost an address."""

    index: int
    address: IPAddress
    flags: int = 0
    is_gone: bool = False
    prefix_length: int = 0
    created: int = 0
    """When the address was added, in hundredths of a second after the boot."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NeighbourMessage:
    """An entry of the kernel's neighbour (ARP or NDP) table: an IP address and its MAC address."""

    address: IPAddress
    mac: MacAddress


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteMessage:
    """The interface by which an address is reached."""

    index: int
    has_gateway: bool
    gateway: IPAddress | None = None
    """The route's gateway; None if there is none, or it is of the other address family."""


@dataclass(frozen=True, slots=True)
class DumpDone:
    """The end of a netlink dump; `error` is 0 or an errno."""

    sequence: int
    error: int = 0


@dataclass(frozen=True, slots=True)
class Lost:
    """Netlink messages were lost, or a change interrupted a dump; the caller must dump again."""


type Message = LinkMessage | AddressMessage | NeighbourMessage | DumpDone | Lost

_BODIES: Final = {
    MessageType.GET_LINK: bytes(_LINK.size),
    MessageType.GET_ADDRESS: bytes(_ADDRESS.size),
    MessageType.GET_NEIGHBOUR: bytes(_NEIGHBOUR.size),
}
"""The body of each dump request: all zeros, which selects every family and index."""


def encode_dump_request(kind: MessageType, *, sequence: int) -> bytes:
    """Ask for all links, all addresses or all neighbours."""
    body = _BODIES[kind]
    size = _HEADER.size + len(body)
    return _HEADER.pack(size, kind, NLM_F_REQUEST | NLM_F_DUMP, sequence, 0) + body


def encode_route_request(address: IPAddress, *, source: IPAddress, index: int) -> bytes:
    """Ask for the route to an address; `index` is an interface or VRF, 0 for any."""
    family = AF_INET if address.version == 4 else AF_INET6
    body = _ROUTE.pack(family, address.max_prefixlen, source.max_prefixlen)
    values = {_RTA_DST: address.packed, _RTA_SRC: source.packed, _RTA_OIF: struct.pack("=I", index)}
    for kind, value in values.items():
        body += _ATTRIBUTE.pack(_ATTRIBUTE.size + len(value), kind) + value
    return _HEADER.pack(_HEADER.size + len(body), MessageType.GET_ROUTE, NLM_F_REQUEST, 1, 0) + body


def decode_route(data: bytes) -> RouteMessage | None:
    """Decode the kernel's answer to `encode_route_request`; None if there is no route."""
    size, kind, *_ = _HEADER.unpack_from(data)
    if kind != MessageType.NEW_ROUTE:
        return None
    found = dict(decode_attributes(data[:size], _HEADER.size + _ROUTE.size))
    (index,) = struct.unpack("=I", found.get(_RTA_OIF, bytes(4)))
    return RouteMessage(
        index=index,
        has_gateway=_RTA_GATEWAY in found or _RTA_VIA in found,
        gateway=_decode_ip(data[_HEADER.size], found.get(_RTA_GATEWAY, b"")),
    )


def decode_messages(data: bytes) -> list[Message]:
    """Decode one datagram of the kernel; work and result are bounded by its length.

    Raises:
        NetlinkError: a length is wrong.
    """
    messages: list[Message] = []
    at = 0
    while at < len(data):
        if len(data) - at < _HEADER.size:
            raise NetlinkError("header cut off")
        size, kind, flags, sequence, _ = _HEADER.unpack_from(data, at)
        if not _HEADER.size <= size <= len(data) - at:
            raise NetlinkError(f"message length {size} at {at} of {len(data)}")
        if flags & NLM_F_DUMP_INTR:
            messages.append(Lost())
        message = _decode(kind, sequence, data[at + _HEADER.size : at + size])
        if message is not None:
            messages.append(message)
        at += _align(size)
    return messages


def _decode(kind: int, sequence: int, body: bytes) -> Message | None:
    match kind:
        case MessageType.NEW_LINK | MessageType.DEL_LINK:
            return _decode_link(body, is_gone=kind == MessageType.DEL_LINK)
        case MessageType.NEW_ADDRESS | MessageType.DEL_ADDRESS:
            return _decode_address(body, is_gone=kind == MessageType.DEL_ADDRESS)
        case MessageType.NEW_NEIGHBOUR:
            return _decode_neighbour(body)
        case MessageType.DONE | MessageType.ERROR:
            return DumpDone(sequence, _decode_error(body))
        case MessageType.OVERRUN:
            return Lost()
        case _:
            return None


def _decode_error(body: bytes) -> int:
    """Return the errno of an ERROR or DONE message; 0 if an older kernel has omitted it."""
    if len(body) < 4:
        return 0
    (number,) = struct.unpack_from("=i", body)
    return abs(int(number))


def _decode_link(body: bytes, *, is_gone: bool) -> LinkMessage | None:
    if len(body) < _LINK.size:
        raise NetlinkError(f"link message of {len(body)} bytes")
    family, device_type, index, flags, _ = _LINK.unpack_from(body)
    if family != 0:
        return None  # a bridge reports its ports in link messages of its own family
    found = dict(decode_attributes(body, _LINK.size))
    info = dict(decode_attributes(found.get(_IFLA_LINKINFO, b""), 0))
    return LinkMessage(
        index=index,
        flags=flags,
        device_type=device_type,
        name=_decode_name(found.get(_IFLA_IFNAME, b"")),
        mac=MacAddress(found.get(_IFLA_ADDRESS, b"")),
        master=_decode_number(found.get(_IFLA_MASTER, b"")) or 0,
        kind=_decode_name(info.get(_IFLA_INFO_KIND, b"")),
        lower=_decode_number(found.get(_IFLA_LINK, b"")) or 0,
        lower_namespace=_decode_number(found.get(_IFLA_LINK_NETNSID, b"")),
        is_whole=not found.keys().isdisjoint(_WHOLE),
        is_gone=is_gone,
    )


def _decode_name(value: bytes) -> str:
    return value.split(b"\0", 1)[0][:MAX_NAME_BYTES].decode("utf-8", "surrogateescape")


def _decode_number(value: bytes) -> int | None:
    return int(struct.unpack("=I", value)[0]) if len(value) == 4 else None


def _decode_address(body: bytes, *, is_gone: bool) -> AddressMessage | None:
    if len(body) < _ADDRESS.size:
        raise NetlinkError(f"address message of {len(body)} bytes")
    family, prefix_length, flags, _, index = _ADDRESS.unpack_from(body)
    address: IPAddress | None = None
    local: IPAddress | None = None
    created = 0
    for kind, value in decode_attributes(body, _ADDRESS.size):
        if kind == _IFA_LOCAL:
            local = _decode_ip(family, value)
        elif kind == _IFA_ADDRESS:
            address = _decode_ip(family, value)
        elif kind == _IFA_FLAGS and len(value) == 4:
            (flags,) = struct.unpack("=I", value)
        elif kind == _IFA_CACHEINFO and len(value) == _CREATED.size:
            (created,) = _CREATED.unpack(value)
    # On point-to-point links ADDRESS is the other end's.
    own = local or address
    if own is None:
        return None
    return AddressMessage(
        index=index,
        address=own,
        flags=flags,
        is_gone=is_gone,
        prefix_length=prefix_length,
        created=created,
    )


def _decode_neighbour(body: bytes) -> NeighbourMessage | None:
    if len(body) < _NEIGHBOUR.size:
        raise NetlinkError(f"neighbour message of {len(body)} bytes")
    family = body[0]
    found = dict(decode_attributes(body, _NEIGHBOUR.size))
    address = _decode_ip(family, found.get(_NDA_DST, b""))
    mac = found.get(_NDA_LLADDR, b"")
    if address is None or not mac:
        return None  # the kernel has asked, and has no answer yet
    return NeighbourMessage(address=address, mac=MacAddress(mac))


def _decode_ip(family: int, value: bytes) -> IPAddress | None:
    if family == AF_INET and len(value) == 4:
        return IPv4Address(value)
    if family == AF_INET6 and len(value) == 16:
        return IPv6Address(value)
    return None


def decode_attributes(body: bytes, start: int) -> Iterator[tuple[int, bytes]]:
    """Yield type and value of the attributes from `start` on; `NetlinkError` at a wrong length."""
    at, end, head = start, len(body), _ATTRIBUTE.size
    while at + head <= end:
        size, kind = _ATTRIBUTE.unpack_from(body, at)
        if not head <= size <= end - at:
            raise NetlinkError(f"attribute length {size} at {at} of {end}")
        yield kind & _ATTRIBUTE_TYPE_MASK, body[at + head : at + size]
        at += _align(size)


def _align(size: int) -> int:
    return (size + 3) & ~3
