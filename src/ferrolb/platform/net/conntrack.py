"""Counts the node's open TCP connections by their original destination, and forgets ended ones."""

from __future__ import annotations

import asyncio
import socket
from collections import Counter
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net.nfnetlink import (
    MAX_DATAGRAM_BYTES,
    answers,
    attribute,
    find_attribute,
    nested,
    open_netfilter,
    request,
)
from ferrolb.platform.netlink import NLM_F_DUMP, decode_attributes

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ferrolb.model import IPAddress

# from linux/netfilter/nfnetlink_conntrack.h
_NFNL_SUBSYS_CTNETLINK: Final = 1
_IPCTNL_MSG_CT_GET: Final = 1
_IPCTNL_MSG_CT_DELETE: Final = 2
_GET: Final = _NFNL_SUBSYS_CTNETLINK << 8 | _IPCTNL_MSG_CT_GET
_DELETE: Final = _NFNL_SUBSYS_CTNETLINK << 8 | _IPCTNL_MSG_CT_DELETE
_CTA_TUPLE_ORIG: Final = 1
_CTA_ID: Final = 12
_CTA_ZONE: Final = 18
_ORIGINAL_ADDRESSES: Final = (_CTA_TUPLE_ORIG, 1)  # CTA_TUPLE_IP
_TCP_STATE: Final = (4, 1, 1)  # CTA_PROTOINFO, CTA_PROTOINFO_TCP, CTA_PROTOINFO_TCP_STATE
_CTA_IP_V4_SRC: Final = 1
_CTA_IP_V4_DST: Final = 2
_CTA_IP_V6_SRC: Final = 3
_CTA_IP_V6_DST: Final = 4

_OPEN: Final = frozenset({b"\x02", b"\x03", b"\x04", b"\x05"})
"""SYN_RECV, ESTABLISHED, FIN_WAIT and CLOSE_WAIT: data may still flow in one direction."""

_ENDED: Final = frozenset({b"\x07", b"\x08"})
"""TIME_WAIT and CLOSE. Conntrack keeps the first for two minutes."""


async def count_connections(
    addresses: Iterable[IPAddress], *, own: Collection[IPAddress], forgets_ended: bool = False
) -> Counter[IPAddress]:
    """Count the connections to these addresses, except those from the node's `own` addresses.

    This reads the whole conntrack table, and lets other tasks run after each 150 entries or so.
    `forgets_ended` also deletes the entries of closed connections. Use it only for addresses that
    get no new connections on this node: a new one could reuse an entry just before its deletion.

    Raises:
        OSError: the kernel refuses.
        NetlinkError: its answer is malformed.
    """
    wanted = {ip.packed: ip for ip in addresses}
    local = {ip.packed for ip in own}
    counts: Counter[IPAddress] = Counter()
    loop = asyncio.get_running_loop()
    with open_netfilter() as sock:
        sock.send(request(_GET, socket.AF_UNSPEC, flags=NLM_F_DUMP))
        while True:
            entries = list(answers(await loop.sock_recv(sock, MAX_DATAGRAM_BYTES)))
            deletions = []
            for entry in filter(None, entries):
                ends = dict(decode_attributes(find_attribute(entry, _ORIGINAL_ADDRESSES), 0))
                ip = wanted.get(ends.get(_CTA_IP_V4_DST) or ends.get(_CTA_IP_V6_DST, b""))
                if ip is None or (ends.get(_CTA_IP_V4_SRC) or ends.get(_CTA_IP_V6_SRC)) in local:
                    continue
                state = find_attribute(entry, _TCP_STATE)
                if state in _OPEN:
                    counts[ip] += 1
                elif forgets_ended and state in _ENDED:
                    deletions.append(_deletion(entry, ip))
            if deletions:
                with open_netfilter() as other:  # its only answers say that an entry has expired
                    other.send(b"".join(deletions))
            if None in entries:
                return counts
            await asyncio.sleep(0)


def _deletion(entry: bytes, ip: IPAddress) -> bytes:
    """Return the netlink request to delete a conntrack entry.

    The request must have the entry's address and port tuple, or the kernel deletes all entries.
    """
    fields = dict(decode_attributes(entry, 0))
    return request(
        _DELETE,
        socket.AF_INET if ip.version == 4 else socket.AF_INET6,
        nested(_CTA_TUPLE_ORIG, fields[_CTA_TUPLE_ORIG]),
        *(attribute(kind, fields[kind]) for kind in (_CTA_ID, _CTA_ZONE) if kind in fields),
    )
