"""Creates and changes the speaker's own network interfaces. Needs `NET_ADMIN`.

The functions may block, and raise `OSError` if the kernel refuses.
"""

from __future__ import annotations

import errno
import socket
import struct
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net.nfnetlink import attribute, find_attribute, nested
from ferrolb.platform.net.policy_routing import ask_routing
from ferrolb.platform.net.syn_probes import ETHER_TYPES
from ferrolb.platform.netlink import IFF_NOARP, IFF_UP, NLM_F_ACK, NLM_F_DUMP, MessageType

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import IPAddress, IPNetwork, MacAddress

MAX_MTU: Final = 65000
"""It admits any packet, so these interfaces never make a sender use smaller ones."""

FAMILIES: Final = {4: socket.AF_INET, 6: socket.AF_INET6}
FORWARDING_TABLE: Final = 7
"""AF_BRIDGE, in the place of an IP family: the entries of a VXLAN interface."""

_TABLES: Final = {4: 253, 6: 254}
"""An IPv4 route is in the table `default`, so it takes nothing that `main` routes."""

# from linux/netlink.h, rtnetlink.h, if_link.h, neighbour.h and ip.h
_CREATE, _REPLACE = 0x400, 0x100
_RTM_DELNEIGH, _RTM_NEWQDISC, _RTM_DELQDISC, _RTM_NEWTFILTER = 29, 36, 37, 44
_RTA_DST, _RTA_OIF, _RTA_METRICS, _RTAX_LOCK, _RTAX_MTU = 1, 4, 8, 1, 2
_RTPROT_KERNEL, _RT_SCOPE_LINK, _RT_SCOPE_HOST, _RTN_UNICAST = 2, 253, 254, 1
_IFLA_ADDRESS, _IFLA_IFNAME, _IFLA_MTU, _IFLA_LINKINFO, _IFLA_AF_SPEC = 1, 3, 4, 18, 26
_INFO_KIND, _INFO_DATA = 1, 2
_INET_CONF, _FORWARDING, _RP_FILTER = 1, 1, 8
_ADDR_GEN_MODE, _NO_LINK_LOCAL = 8, b"\x01"
_IFA_LOCAL = 2
_NDA_DST, _NDA_LLADDR, _NDA_IFINDEX = 1, 2, 8
_NUD_PERMANENT, _NTF_SELF = 0x80, 0x02
_LINK: Final = struct.Struct("=BxHiII")  # family, type, index, flags, change
_NEIGHBOUR: Final = struct.Struct("=B3xiHBx")  # family, index, state, flags

# from linux/pkt_sched.h, pkt_cls.h and tc_act/tc_mirred.h
_TC: Final = struct.Struct("=4xiIII")  # index, handle, parent, priority and protocol
_INGRESS_HANDLE, _INGRESS_PARENT = 0xFFFF0000, 0xFFFFFFF1
_TCA_KIND, _TCA_OPTIONS, _TCA_U32_SEL, _TCA_U32_ACT, _TCA_MIRRED_PARMS = 1, 2, 5, 7, 2
_TC_U32_TERMINAL, _TC_ACT_STOLEN, _TCA_INGRESS_REDIR = 1, 4, 3

LOOSE: Final = 2
"""The value of `rp_filter` that admits any source with a route."""


@dataclass(frozen=True, slots=True)
class Link:
    """An interface as the kernel describes it. A missing one has the index 0."""

    index: int = 0
    is_up: bool = False
    attributes: bytes = b""

    @property
    def mac(self) -> bytes:
        """Its MAC address."""
        return find_attribute(self.attributes, [_IFLA_ADDRESS])

    def setting(self, kind: int) -> bytes:
        """Return one of the settings that its kind of interface has."""
        return find_attribute(self.attributes, [_IFLA_LINKINFO, _INFO_DATA, kind])


def number(kind: int, value: int) -> bytes:
    """Encode an attribute of 32 bits, in the host's byte order."""
    return attribute(kind, struct.pack("=I", value))


def read_link(name: str) -> Link:
    """Return an interface by its name."""
    request = _LINK.pack(0, 0, 0, 0, 0) + attribute(_IFLA_IFNAME, name)
    try:
        (body,) = ask_routing(MessageType.GET_LINK, NLM_F_ACK, request)
    except OSError as error:
        if error.errno != errno.ENODEV:
            raise
        return Link()
    _, _, index, flags, _ = _LINK.unpack_from(body)
    return Link(index, bool(flags & IFF_UP), body[_LINK.size :])


def describe_link(name: str, mac: MacAddress, *, mtu: int = MAX_MTU) -> bytes:
    """Encode a new interface. It is `NOARP`, so speakers announce nothing through it."""
    return (
        _LINK.pack(0, 0, 0, IFF_NOARP, IFF_NOARP)
        + attribute(_IFLA_IFNAME, name)
        + attribute(_IFLA_ADDRESS, bytes(mac))  # or systemd would replace it
        + number(_IFLA_MTU, mtu)
    )


def add_link(described: bytes, kind: str, *settings: bytes) -> None:
    """Create an interface, which is down at first."""
    info = nested(_IFLA_LINKINFO, attribute(_INFO_KIND, kind), nested(_INFO_DATA, *settings))
    _change(MessageType.NEW_LINK, _CREATE, described, info)


def delete_link(name: str) -> None:
    """Delete an interface if it exists, and with it its routes, neighbours and filters."""
    if index := read_link(name).index:
        _change(MessageType.DEL_LINK, 0, _LINK.pack(0, 0, index, 0, 0))


def bring_up(index: int) -> None:
    """Set an interface up, without an IPv6 address."""
    quiet = nested(socket.AF_INET6, attribute(_ADDR_GEN_MODE, _NO_LINK_LOCAL))
    with suppress(OSError):  # the kernel has no IPv6
        _change(
            MessageType.NEW_LINK, 0, _LINK.pack(0, 0, index, 0, 0), nested(_IFLA_AF_SPEC, quiet)
        )
    _change(MessageType.NEW_LINK, 0, _LINK.pack(0, 0, index, IFF_UP, IFF_UP))


def admit_any_source(index: int, address: IPAddress) -> None:
    """Let IPv4 packets enter through an interface, whatever the way back to their source is.

    Even a loose `rp_filter` needs an address on it. The greater value wins, so this overrides a
    strict `all`. It uses netlink, because /proc/sys is read-only in a Pod.
    """
    values = nested(_INET_CONF, number(_RP_FILTER, LOOSE), number(_FORWARDING, 1))
    settings = nested(_IFLA_AF_SPEC, nested(socket.AF_INET, values))
    _change(MessageType.NEW_LINK, 0, _LINK.pack(0, 0, index, 0, 0), settings)
    head = struct.pack("=BBxBI", socket.AF_INET, 32, _RT_SCOPE_HOST, index)
    _change(
        MessageType.NEW_ADDRESS, _CREATE | _REPLACE, head, attribute(_IFA_LOCAL, address.packed)
    )


def add_route(index: int, to: IPNetwork, *, mtu: int = MAX_MTU) -> None:
    """Add a route with a locked MTU. Else the first large packet through a tunnel lowers it."""
    kinds = (_TABLES[to.version], _RTPROT_KERNEL, _RT_SCOPE_LINK, _RTN_UNICAST)
    head = struct.pack("=BB2x4B4x", FAMILIES[to.version], to.prefixlen, *kinds)
    way = attribute(_RTA_DST, to.network_address.packed) + number(_RTA_OIF, index)
    metrics = nested(_RTA_METRICS, number(_RTAX_LOCK, 1 << _RTAX_MTU), number(_RTAX_MTU, mtu))
    with suppress(FileExistsError):
        _change(MessageType.NEW_ROUTE, _CREATE, head, way, metrics)


def set_neighbours(index: int, family: int, wanted: Mapping[tuple[bytes, bytes], bytes]) -> None:
    """Replace the permanent entries: by MAC and IP address, each with further attributes."""
    is_fdb = family == FORWARDING_TABLE
    head = _NEIGHBOUR.pack(family, index, _NUD_PERMANENT, _NTF_SELF * is_fdb)
    only = _NEIGHBOUR.pack(family, index if is_fdb else 0, 0, 0)
    only += b"" if is_fdb else number(_NDA_IFINDEX, index)
    found = {}
    for body in ask_routing(MessageType.GET_NEIGHBOUR, NLM_F_DUMP, only):
        _, device, state, _ = _NEIGHBOUR.unpack_from(body)
        if device == index and state & _NUD_PERMANENT:
            fields = body[_NEIGHBOUR.size :]
            found[find_attribute(fields, [_NDA_LLADDR]), find_attribute(fields, [_NDA_DST])] = (
                fields
            )
    for key in found.keys() - wanted.keys():
        _change(_RTM_DELNEIGH, 0, head, found[key])
    for mac, ip in wanted.keys() - found.keys():
        keys = attribute(_NDA_LLADDR, mac) + attribute(_NDA_DST, ip)
        _change(MessageType.NEW_NEIGHBOUR, _CREATE | _REPLACE, head, keys, wanted[mac, ip])


def redirect(index: int, *, macs: bytes, versions: Iterable[int], to: int) -> None:
    """Have frames that arrive on an interface arrive on another one instead; nftables cannot.

    That applies to those of these IP versions whose destination and source are `macs`.
    """
    queue = _TC.pack(index, _INGRESS_HANDLE, _INGRESS_PARENT, 0)
    with suppress(OSError):  # it has none
        _change(_RTM_DELQDISC, 0, queue)
    _change(_RTM_NEWQDISC, _CREATE, queue, attribute(_TCA_KIND, "ingress"))
    # Words of the 16 bytes before the IP header, of which the first and last two do not count.
    mask, value = (bytes(2) + each + bytes(2) for each in (b"\xff" * len(macs), macs))
    keys = [
        struct.pack("=4s4si4x", mask[at : at + 4], value[at : at + 4], at - len(mask))
        for at in range(0, len(mask), 4)
    ]
    selector = struct.pack("=BxB13x", _TC_U32_TERMINAL, len(keys)) + b"".join(keys)
    mirred = attribute(
        _TCA_MIRRED_PARMS, struct.pack("=8xi8xiI", _TC_ACT_STOLEN, _TCA_INGRESS_REDIR, to)
    )
    action = nested(1, attribute(_TCA_KIND, "mirred"), nested(_TCA_OPTIONS, mirred))
    options = nested(_TCA_OPTIONS, attribute(_TCA_U32_SEL, selector), nested(_TCA_U32_ACT, action))
    for version in versions:
        head = _TC.pack(
            index, 0, _INGRESS_HANDLE, version << 16 | socket.htons(ETHER_TYPES[version])
        )
        _change(_RTM_NEWTFILTER, _CREATE, head, attribute(_TCA_KIND, "u32"), options)


def _change(kind: int, flags: int, *parts: bytes) -> None:
    list(ask_routing(kind, flags | NLM_F_ACK, b"".join(parts)))
