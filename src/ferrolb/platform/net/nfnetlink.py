"""The framing that nf_tables and conntrack share on netlink. Their numbers are big-endian."""

from __future__ import annotations

import os
import socket
import struct
import sys
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net_errors import NetlinkError
from ferrolb.platform.netlink import NLM_F_REQUEST, MessageType, decode_attributes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

MAX_DATAGRAM_BYTES: Final = 32 * 1024
"""The receive size for a netfilter netlink datagram; the kernel sends no more in one."""

_NETLINK_NETFILTER: Final = 12
_SOL_NETLINK: Final = 270
_NETLINK_CAP_ACK: Final = 10
_NLA_F_NESTED: Final = 0x8000
_HEADER: Final = struct.Struct("=IHHII")  # nlmsghdr: length, type, flags, sequence, port
_GENERAL: Final = struct.Struct("!BxH")  # nfgenmsg: family, version, resource
_NLA_HDRLEN: Final = 4
_NLA_ALIGNTO: Final = 4


def open_netfilter() -> socket.socket:
    """Open a non-blocking netfilter netlink socket whose errors do not quote the request."""
    kind = socket.SOCK_RAW | socket.SOCK_NONBLOCK
    sock = socket.socket(socket.AF_NETLINK, kind, _NETLINK_NETFILTER)
    sock.setsockopt(_SOL_NETLINK, _NETLINK_CAP_ACK, 1)
    return sock


def attribute(kind: int, value: bytes | int | str) -> bytes:
    """Encode a netlink attribute; an int becomes 32 big-endian bits, a str ends with NUL."""
    if isinstance(value, int):
        value = value.to_bytes(4)
    elif isinstance(value, str):
        value = value.encode() + b"\0"
    return (
        struct.pack("=HH", _NLA_HDRLEN + len(value), kind)
        + value
        + bytes(-len(value) % _NLA_ALIGNTO)
    )


def nested(kind: int, *attributes: bytes) -> bytes:
    """Encode an attribute that consists of others."""
    return attribute(kind | _NLA_F_NESTED, b"".join(attributes))


def find_attribute(data: bytes, path: Iterable[int]) -> bytes:
    """Return the value of a nested attribute; empty if there is none."""
    for wanted in path:
        for kind, value in decode_attributes(data, 0):
            if kind == wanted:
                data = value
                break
        else:
            return b""
    return data


def request(kind: int, family: int, *attributes: bytes, flags: int = 0, resource: int = 0) -> bytes:
    """Encode a netfilter netlink request with these attributes."""
    body = _GENERAL.pack(family, resource) + b"".join(attributes)
    return _HEADER.pack(_HEADER.size + len(body), kind, NLM_F_REQUEST | flags, 0, 0) + body


def answers(data: bytes) -> Iterator[bytes | None]:
    """Yield the attributes of each netfilter message in a datagram; otherwise like `bodies`."""
    return (None if body is None else body[_GENERAL.size :] for body in bodies(data))


def bodies(data: bytes) -> Iterator[bytes | None]:
    """Yield the body of each netlink message in a datagram, and None at the end of a dump.

    Raises:
        OSError: the kernel reports an error.
        NetlinkError: a length is wrong.
    """
    at = 0
    while at + _HEADER.size <= len(data):
        size, kind, *_ = _HEADER.unpack_from(data, at)
        if not _HEADER.size <= size <= len(data) - at:
            raise NetlinkError(f"message length {size} at {at} of {len(data)}")
        body = data[at + _HEADER.size : at + size]
        if kind not in (MessageType.ERROR, MessageType.DONE):
            yield body
        elif number := -int.from_bytes(body[:4], sys.byteorder, signed=True):
            raise OSError(number, os.strerror(number))
        else:
            yield None
        at += (size + 3) & ~3
