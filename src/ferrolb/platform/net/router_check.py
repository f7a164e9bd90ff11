"""Has the kernel ask for routers by ARP or NDP, and tells which of them do not answer."""

from __future__ import annotations

import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net.nfnetlink import attribute
from ferrolb.platform.net.policy_routing import ask_routing
from ferrolb.platform.net_errors import NetlinkError
from ferrolb.platform.netlink import NLM_F_ACK, MessageType

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.replies import NextHop

SILENT_S: Final = 3.5
"""Seconds without a MAC address until a router counts as silent: the kernel asks for 3 s."""

_ENTRY: Final = struct.Struct("=B3xiHBx")  # ndmsg: family, interface, state, flags
_NDA_DST: Final = 1
_NLM_F_CREATE: Final = 0x400
_NUD_NONE: Final = 0x0
_NUD_INCOMPLETE: Final = 0x1
_NUD_STALE: Final = 0x4
_NUD_FAILED: Final = 0x20
_NTF_USE: Final = 0x1
_NTF_EXT_LEARNED: Final = 0x10


class RouterCheck:
    """Follows the routers' neighbour entries. It needs `NET_ADMIN`, and Linux 5.0 to find any."""

    def __init__(self) -> None:
        self._unresolved_since: dict[NextHop, float] = {}

    def silent(self, hops: Iterable[NextHop], *, now: float) -> set[NextHop]:
        """Return the hops that do not answer. Call it every few seconds; it never blocks."""
        before, self._unresolved_since = self._unresolved_since, {}
        for hop in hops:
            with suppress(OSError, NetlinkError):  # what cannot be checked counts as working
                if not _resolve(hop):
                    self._unresolved_since[hop] = before.get(hop, now)
        return {hop for hop, since in self._unresolved_since.items() if now >= since + SILENT_S}


def _resolve(hop: NextHop) -> bool:
    """Use a router's entry as a packet would, and return whether it has a MAC address."""
    family = socket.AF_INET if hop.version == 4 else socket.AF_INET6
    index = socket.if_nametoindex(hop.interface)
    address = attribute(_NDA_DST, hop.router.packed)
    state, flags = _NUD_NONE, 0
    with suppress(FileNotFoundError):
        request = _ENTRY.pack(family, index, 0, 0) + address
        (answer,) = ask_routing(MessageType.GET_NEIGHBOUR, NLM_F_ACK, request)
        *_, state, flags = _ENTRY.unpack_from(answer)
    # such a use would turn a static entry, or one of EVPN, into an ordinary one
    if state in (_NUD_NONE, _NUD_STALE, _NUD_FAILED) and not flags & _NTF_EXT_LEARNED:
        request = _ENTRY.pack(family, index, 0, _NTF_USE) + address
        list(ask_routing(MessageType.NEW_NEIGHBOUR, NLM_F_ACK | _NLM_F_CREATE, request))
    return state not in (_NUD_NONE, _NUD_INCOMPLETE, _NUD_FAILED)
