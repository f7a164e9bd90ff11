"""Adds addresses that the kernel removes by itself unless they are renewed. Needs `NET_ADMIN`.

The functions raise `OSError` if the kernel refuses. They change only the named address.
"""

from __future__ import annotations

import errno
import socket
import struct
from contextlib import suppress
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net.nfnetlink import MAX_DATAGRAM_BYTES, answers, attribute
from ferrolb.platform.netlink import (
    IFA_F_DADFAILED,
    NLM_F_ACK,
    NLM_F_DUMP,
    NLM_F_REQUEST,
    AddressMessage,
    DumpDone,
    MessageType,
    decode_messages,
)

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

_NLM_F_CREATE_OR_REPLACE: Final = 0x500
_IFA_ADDRESS: Final = 1
_IFA_LOCAL: Final = 2
_IFA_CACHEINFO: Final = 6
_IFA_FLAGS: Final = 8
_IFA_F_NODAD_NOPREFIXROUTE: Final = 0x202
_HEADER: Final = struct.Struct("=IHH8xBBxxI")  # nlmsghdr and ifaddrmsg
_SOL_NETLINK: Final = 270
_NETLINK_GET_STRICT_CHK: Final = 12


def add_address(index: int, ip: IPAddress, *, lifetime_s: int) -> None:
    """Add or renew an address.

    It has no subnet and is deprecated (RFC 6724 section 5, rule 3), so the kernel prefers the
    interface's other addresses as the source of connections to other hosts.

    It is removed first if it has failed duplicate address detection, which a renewal does not undo.
    Likewise if it has become the first of several IPv4 addresses: the kubelet and others take the
    first for the node's own, and the kernel appends a new one. Connections survive that.
    """
    entries = [entry for entry in _entries(index, ip) if not entry.address.is_link_local]
    has_others = any(entry.address != ip for entry in entries)
    for entry in entries:
        # with a subnet it is another program's, and removing it could remove the node's own too
        is_first = entry is entries[0] and ip.version == 4 and entry.prefix_length == 32
        if entry.address == ip and ((is_first and has_others) or entry.flags & IFA_F_DADFAILED):
            _remove(entry)
    wanted = AddressMessage(index=index, address=ip, prefix_length=ip.max_prefixlen)
    more = attribute(_IFA_CACHEINFO, struct.pack("=II8x", 0, lifetime_s))
    more += attribute(_IFA_FLAGS, struct.pack("=I", _IFA_F_NODAD_NOPREFIXROUTE))
    _request(MessageType.NEW_ADDRESS, _NLM_F_CREATE_OR_REPLACE, wanted, more)


def remove_address(index: int, ip: IPAddress) -> None:
    """Remove an address if it is there, also if another program has added it with a subnet."""
    for entry in _entries(index, ip):
        if entry.address == ip:
            _remove(entry)


def may_change_addresses() -> bool:
    """Return whether this process has `NET_ADMIN`, which it needs to add and remove addresses.

    The test removes an address from interface 0, which never exists, so it changes nothing.
    """
    try:
        _remove(AddressMessage(index=0, address=IPv4Address(0)))
    except PermissionError:
        return False
    return True


def _entries(index: int, like: IPAddress) -> list[AddressMessage]:
    """Return an interface's addresses of one family, in the kernel's order."""
    found: list[AddressMessage] = []
    with _open() as sock:
        with suppress(OSError):  # from Linux 4.20 on, the kernel then leaves out other interfaces
            sock.setsockopt(_SOL_NETLINK, _NETLINK_GET_STRICT_CHK, 1)
        kind, flags = MessageType.GET_ADDRESS, NLM_F_REQUEST | NLM_F_DUMP
        sock.send(_HEADER.pack(_HEADER.size, kind, flags, _family(like), 0, index))
        while True:
            for message in decode_messages(sock.recv(MAX_DATAGRAM_BYTES)):
                if isinstance(message, DumpDone):
                    return found
                if isinstance(message, AddressMessage) and message.index == index:
                    found.append(message)


def _remove(entry: AddressMessage) -> None:
    try:  # with IFA_ADDRESS, the length of an IPv4 prefix must match too
        _request(MessageType.DEL_ADDRESS, 0, entry, attribute(_IFA_ADDRESS, entry.address.packed))
    except OSError as error:
        if error.errno not in (errno.EADDRNOTAVAIL, errno.ENODEV, errno.ENXIO):
            raise


def _request(kind: int, flags: int, entry: AddressMessage, more: bytes) -> None:
    body = attribute(_IFA_LOCAL, entry.address.packed) + more
    size, flags = _HEADER.size + len(body), flags | NLM_F_REQUEST | NLM_F_ACK
    head = _HEADER.pack(size, kind, flags, _family(entry.address), entry.prefix_length, entry.index)
    with _open() as sock:
        sock.send(head + body)
        next(answers(sock.recv(MAX_DATAGRAM_BYTES)))


def _family(ip: IPAddress) -> int:
    return socket.AF_INET if ip.version == 4 else socket.AF_INET6


def _open() -> socket.socket:
    return socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)
