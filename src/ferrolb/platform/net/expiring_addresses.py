"""Adds addresses that the kernel removes by itself unless they are renewed. Needs `NET_ADMIN`."""

from __future__ import annotations

import errno
import socket
import struct
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net.netlink import NLM_F_REQUEST, MessageType
from ferrolb.platform.net.nfnetlink import MAX_DATAGRAM_BYTES, answers, attribute

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

_NLM_F_ACK: Final = 0x4
_NLM_F_CREATE_OR_REPLACE: Final = 0x500
_IFA_LOCAL: Final = 2
_IFA_CACHEINFO: Final = 6
_IFA_FLAGS: Final = 8
_IFA_F_NODAD_NOPREFIXROUTE: Final = 0x202
_HEADER: Final = struct.Struct("=IHH8xBBxxI")  # nlmsghdr and ifaddrmsg


def add_address(index: int, ip: IPAddress, *, lifetime_s: int) -> None:
    """Add or renew an address, or raise `OSError`.

    It has no subnet and is deprecated (RFC 6724 section 5, rule 3), so the kernel prefers the
    interface's other addresses as the source of connections to other hosts.
    """
    more = attribute(_IFA_CACHEINFO, struct.pack("=II8x", 0, lifetime_s))
    more += attribute(_IFA_FLAGS, struct.pack("=I", _IFA_F_NODAD_NOPREFIXROUTE))
    _request(MessageType.NEW_ADDRESS, _NLM_F_CREATE_OR_REPLACE, index=index, ip=ip, more=more)


def remove_address(index: int, ip: IPAddress) -> None:
    """Remove an address if it is there, or raise `OSError`."""
    try:
        _request(MessageType.DEL_ADDRESS, 0, index=index, ip=ip)
    except OSError as error:
        if error.errno not in (errno.EADDRNOTAVAIL, errno.ENODEV, errno.ENXIO):
            raise


def may_change_addresses() -> bool:
    """Return whether this process has `NET_ADMIN`, which it needs to add and remove addresses.

    The test removes an address from interface 0, which never exists, so it changes nothing.
    """
    try:
        remove_address(0, IPv4Address(0))
    except PermissionError:
        return False
    return True


def _request(kind: int, flags: int, *, index: int, ip: IPAddress, more: bytes = b"") -> None:
    family = socket.AF_INET if ip.version == 4 else socket.AF_INET6
    body, flags = attribute(_IFA_LOCAL, ip.packed) + more, flags | NLM_F_REQUEST | _NLM_F_ACK
    head = _HEADER.pack(_HEADER.size + len(body), kind, flags, family, ip.max_prefixlen, index)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as sock:
        sock.send(head + body)
        next(answers(sock.recv(MAX_DATAGRAM_BYTES)))
