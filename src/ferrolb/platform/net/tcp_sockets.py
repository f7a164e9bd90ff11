"""Lists and resets other programs' TCP sockets by sock_diag(7), and sends tickles.

All functions raise `OSError` if the kernel refuses, as when it was built without `INET_DIAG`.
"""

from __future__ import annotations

import errno
import socket
import struct
from collections import defaultdict
from contextlib import suppress
from ipaddress import IPv4Address, ip_address
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net.nfnetlink import MAX_DATAGRAM_BYTES, answers, attribute
from ferrolb.platform.netlink import NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST, decode_attributes
from ferrolb.protocols.tickles import MAX_CONNECTIONS, Connection

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.model import IPAddress
    from ferrolb.protocols.tickles import Tickle

# from linux/sock_diag.h and linux/inet_diag.h
_NETLINK_SOCK_DIAG: Final = 4
_SOCK_DIAG_BY_FAMILY: Final = 20
_SOCK_DESTROY: Final = 21
_INET_DIAG_REQ_BYTECODE: Final = 1
_INET_DIAG_SKV6ONLY: Final = 11
_INET_DIAG_BC_S_COND: Final = 7
_INET_DIAG_BC_D_COND: Final = 8
_REQUEST: Final = struct.Struct("=IHH8xBBxxI")  # nlmsghdr, and inet_diag_req_v2 up to its id
_ID: Final = struct.Struct("!HH16s16s12x")  # inet_diag_sockid
_ATTRIBUTES_AT: Final = _ID.size + 20
_CONDITION: Final = struct.Struct("=BBHBBxxi")  # inet_diag_bc_op and inet_diag_hostcond

_LISTENING: Final = 1 << 10
_OPEN: Final = 1 << 1 | 1 << 4 | 1 << 8
"""ESTABLISHED, FIN_WAIT1 and CLOSE_WAIT: the peer's address is proven, and it may be waiting."""
_OPENING: Final = 1 << 2 | 1 << 3
"""SYN_SENT and SYN_RECV."""

_FAMILIES: Final = {4: socket.AF_INET, 6: socket.AF_INET6}
_MAPPED: Final = bytes(10) + b"\xff\xff"


def listening_addresses(port: int) -> set[IPAddress]:
    """Return the addresses to which a port's listeners are bound; 0.0.0.0 and :: stand for all."""
    found: set[IPAddress] = set()
    for family in _FAMILIES.values():
        for entry in _dump(family, _LISTENING, _ID.pack(port, 0, b"", b"")):
            found.add(ip := ip_address(_connection(family, entry).local))
            is_ipv6_only = (
                dict(decode_attributes(entry, _ATTRIBUTES_AT)).get(_INET_DIAG_SKV6ONLY) != b"\0"
            )
            if ip.is_unspecified and not is_ipv6_only:
                found.add(IPv4Address(0))
    return found


def connections_of(ip: IPAddress) -> list[Connection]:
    """Return up to `MAX_CONNECTIONS` open connections that have this local address."""
    return [
        _connection(*found)
        for found in islice(_sockets(_INET_DIAG_BC_S_COND, ip, _OPEN), MAX_CONNECTIONS)
    ]


def reset_connections_of(ip: IPAddress) -> None:
    """Abort up to `MAX_CONNECTIONS` connections that have this local address. Needs `NET_ADMIN`.

    Their programs get ECONNABORTED. The peers get a reset, as long as this node has the address.
    """
    _destroy(_sockets(_INET_DIAG_BC_S_COND, ip, _OPEN | _OPENING))


def reset_connections_to(ip: IPAddress) -> None:
    """Abort the connections that this node has made to an address before it had that itself."""
    sockets = _sockets(_INET_DIAG_BC_D_COND, ip, _OPEN | _OPENING)
    _destroy(found for found in sockets if _connection(*found).local != ip.packed)


def send_tickles(tickles: Iterable[Tickle]) -> None:
    """Send tickles from addresses of this node, and drop the others. Needs `NET_RAW`."""
    by_source: defaultdict[bytes, list[Tickle]] = defaultdict(list)
    for tickle in tickles:
        by_source[tickle.connection.local].append(tickle)
    for source, some in by_source.items():
        ip = ip_address(source)
        kind = socket.SOCK_RAW | socket.SOCK_NONBLOCK
        # not kept open: such a socket gets a copy of every segment for its address
        with suppress(OSError), socket.socket(_FAMILIES[ip.version], kind, socket.SOL_TCP) as sock:
            sock.bind((str(ip), 0))
            for tickle in some:
                with suppress(OSError):
                    sock.sendto(tickle.encode(), (str(ip_address(tickle.connection.remote)), 0))


def _destroy(sockets: Iterable[tuple[int, bytes]]) -> None:
    with _open() as sock:
        for family, entry in [*islice(sockets, MAX_CONNECTIONS)]:
            # The id has the socket's cookie. Without it, the kernel would abort the listener in
            # place of a connection that has just ended.
            sock.send(_request(_SOCK_DESTROY, NLM_F_ACK, family, 0, entry[: _ID.size]))
            try:
                next(answers(sock.recv(MAX_DATAGRAM_BYTES)))
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.ESTALE):
                    raise


def _sockets(end: int, ip: IPAddress, states: int) -> Iterator[tuple[int, bytes]]:
    """Yield family and entry of the sockets with an address at one end.

    IPv6 sockets can have IPv4 addresses too.
    """
    size = _CONDITION.size + len(ip.packed)
    condition = (end, size, size + 4, _FAMILIES[ip.version], ip.max_prefixlen, -1)
    wanted = bytes(_ID.size) + attribute(
        _INET_DIAG_REQ_BYTECODE, _CONDITION.pack(*condition) + ip.packed
    )
    for family in {_FAMILIES[ip.version], socket.AF_INET6}:
        for entry in _dump(family, states, wanted):
            yield family, entry


def _dump(family: int, states: int, wanted: bytes) -> Iterator[bytes]:
    """Yield each matching socket's `inet_diag_msg`, from its id on."""
    with _open() as sock:
        sock.send(_request(_SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family, states, wanted))
        while True:
            for entry in answers(sock.recv(MAX_DATAGRAM_BYTES)):
                if entry is None:
                    return
                yield entry


def _connection(family: int, entry: bytes) -> Connection:
    local_port, remote_port, local, remote = _ID.unpack_from(entry)
    if family == socket.AF_INET:
        local, remote = local[:4], remote[:4]
    elif local.startswith(_MAPPED):
        local, remote = local[-4:], remote[-4:]
    return Connection(local, local_port, remote, remote_port)


def _request(kind: int, flags: int, family: int, states: int, rest: bytes) -> bytes:
    size, flags = _REQUEST.size + len(rest), flags | NLM_F_REQUEST
    return _REQUEST.pack(size, kind, flags, family, socket.IPPROTO_TCP, states) + rest


def _open() -> socket.socket:
    return socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG)
