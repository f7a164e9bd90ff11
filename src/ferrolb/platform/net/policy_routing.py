"""Reads and writes routing rules, and the routes in their tables (rtnetlink(7), ip-rule(8)).

Reading needs no capability. The functions raise `OSError` if the kernel refuses, and `NetlinkError`
at a malformed answer.
"""

from __future__ import annotations

import errno
import os
import socket
import struct
import sys
from contextlib import suppress
from ipaddress import ip_address, ip_network
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.platform.net.nfnetlink import MAX_DATAGRAM_BYTES, attribute, bodies
from ferrolb.platform.net_errors import NetlinkError
from ferrolb.platform.netlink import NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST, decode_attributes

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

    from ferrolb.model import IPAddress, IPNetwork

MAIN_TABLE: Final = 254

_MAX_FOREIGN: Final = 64
"""The most tables of other programs that are read, and routes of each: one may hold a full feed."""

# from linux/netlink.h, linux/rtnetlink.h and linux/fib_rules.h
_RTM_NEWROUTE: Final = 24
_RTM_DELROUTE: Final = 25
_RTM_GETROUTE: Final = 26
_RTM_NEWRULE: Final = 32
_RTM_DELRULE: Final = 33
_RTM_GETRULE: Final = 34
_NLM_F_CREATE: Final = 0x400
_RTA_DST: Final = 1
_RTA_OIF: Final = 4
_RTA_GATEWAY: Final = 5
_RTA_TABLE: Final = 15
_RTA_MARK: Final = 16
_FRA_IIFNAME: Final = 3
_FRA_PRIORITY: Final = 6
_FRA_FWMARK: Final = 10
_FRA_SUPPRESS_PREFIXLEN: Final = 14
_FRA_TABLE: Final = 15
_FRA_FWMASK: Final = 16
_FRA_PROTOCOL: Final = 21
_FR_ACT_TO_TBL: Final = 1
_RTN_UNICAST: Final = 1
_RTN_THROW: Final = 9
_RT_SCOPE_LINK: Final = 253
_RT_SCOPE_NOWHERE: Final = 255
_RTNH_F_ONLINK: Final = 0x4
_RTM_F_CLONED: Final = 0x200
_RTM_F_LOOKUP_TABLE: Final = 0x1000
_SOL_NETLINK: Final = 270
_NETLINK_GET_STRICT_CHK: Final = 12
_BUILT_IN_TABLES: Final = (0, 253, 254, 255)
_FAMILIES: Final = {4: socket.AF_INET, 6: socket.AF_INET6}

_RTPROT_KERNEL: Final = 2
"""`proto kernel`: systemd-networkd deletes all other rules and routes that it has not made."""

_HEADER: Final = struct.Struct("=IHH8x")  # nlmsghdr: length, type, flags
_BODY: Final = struct.Struct("=BB3xBBBI")
"""rtmsg, and likewise fib_rule_hdr: family, prefix length, protocol, scope, type, flags."""


class RoutingRule(NamedTuple):
    """A rule that selects a table by the packet's mark."""

    version: int
    table: int
    priority: int
    mark: int
    mask: int
    arriving_on: str = ""
    """Limits the rule to packets from this interface, and to routes other than the default."""

    def add(self) -> None:
        """Add the rule."""
        _change(
            _RTM_NEWRULE,
            _NLM_F_CREATE,
            self._encode() + attribute(_FRA_PROTOCOL, bytes([_RTPROT_KERNEL])),
        )

    def delete(self) -> None:
        """Delete the rule."""
        _change(_RTM_DELRULE, 0, self._encode())

    def _encode(self) -> bytes:
        fields = {
            _FRA_TABLE: self.table,
            _FRA_PRIORITY: self.priority,
            _FRA_FWMARK: self.mark,
            _FRA_FWMASK: self.mask,
        }
        body = _BODY.pack(_FAMILIES[self.version], 0, 0, 0, _FR_ACT_TO_TBL, 0)
        if self.arriving_on:
            body += attribute(_FRA_IIFNAME, os.fsencode(self.arriving_on) + b"\0")
            fields[_FRA_SUPPRESS_PREFIXLEN] = 0
        return body + b"".join(_number(kind, value) for kind, value in fields.items())


class TableRoute(NamedTuple):
    """A route in a numbered table."""

    table: int
    destination: IPNetwork
    interface: int
    """0 for a `throw` route, which leaves the destination to the following rules."""
    gateway: IPAddress | None = None

    def add(self) -> None:
        """Add the route. The interface needs no address in the gateway's subnet."""
        scope, flags = (_RT_SCOPE_LINK, 0) if self.gateway is None else (0, _RTNH_F_ONLINK)
        kind = _RTN_UNICAST if self.interface else _RTN_THROW
        _change(_RTM_NEWROUTE, _NLM_F_CREATE, self._encode(_RTPROT_KERNEL, scope, kind, flags))

    def delete(self) -> None:
        """Delete the route."""
        _change(_RTM_DELROUTE, 0, self._encode(0, _RT_SCOPE_NOWHERE, 0, 0))

    def _encode(self, protocol: int, scope: int, kind: int, flags: int) -> bytes:
        to = self.destination
        return (
            _BODY.pack(_FAMILIES[to.version], to.prefixlen, protocol, scope, kind, flags)
            + _number(_RTA_TABLE, self.table)
            + _number(_RTA_OIF, self.interface)
            + attribute(_RTA_DST, to.network_address.packed)
            + (b"" if self.gateway is None else attribute(_RTA_GATEWAY, self.gateway.packed))
        )


def read_routing_rules(version: int) -> Iterator[RoutingRule]:
    """Yield the rules of an IP version; selectors that `RoutingRule` lacks are left out."""
    try:
        for *_, found in _dump(_RTM_GETRULE, version):
            rule = RoutingRule(
                version,
                table=_read(found, _FRA_TABLE),
                priority=_read(found, _FRA_PRIORITY),
                mark=_read(found, _FRA_FWMARK),
                mask=_read(found, _FRA_FWMASK),
            )
            name = (
                found.get(_FRA_IIFNAME, b"") if _read(found, _FRA_SUPPRESS_PREFIXLEN) == 0 else b""
            )
            yield rule._replace(arriving_on=os.fsdecode(name[:-1]))
    except OSError as error:
        if error.errno != errno.EAFNOSUPPORT:  # the kernel was booted without IPv6
            raise


def read_routes(version: int, table: int, *, interface: int = 0) -> Iterator[TableRoute]:
    """Yield the routes of a table, or those through one interface; none if it is missing."""
    wanted = _number(_RTA_TABLE, table) + (_number(_RTA_OIF, interface) if interface else b"")
    with suppress(FileNotFoundError):
        for length, kind, found in _dump(_RTM_GETROUTE, version, wanted):
            index = 0 if kind == _RTN_THROW else _read(found, _RTA_OIF) or interface  # multipath
            if _read(found, _RTA_TABLE) == table and interface in (0, index):
                start = found.get(_RTA_DST, bytes(4 if version == 4 else 16))
                gateway = ip_address(found[_RTA_GATEWAY]) if _RTA_GATEWAY in found else None
                yield TableRoute(table, ip_network((ip_address(start), length)), index, gateway)


def look_up_marked(ip: IPAddress, mark: int) -> tuple[int, int]:
    """Return the table and the interface that a packet with this mark would take."""
    request = _BODY.pack(
        _FAMILIES[ip.version], ip.max_prefixlen, 0, 0, 0, _RTM_F_LOOKUP_TABLE * (ip.version == 4)
    )
    request += attribute(_RTA_DST, ip.packed) + _number(_RTA_MARK, mark)
    (answer,) = ask_routing(_RTM_GETROUTE, NLM_F_ACK, request)
    found = dict(decode_attributes(answer, _BODY.size))
    return _read(found, _RTA_TABLE), _read(found, _RTA_OIF)


def policy_routed_interfaces(version: int, *, ignored: Container[int]) -> set[int]:
    """Return the interfaces to whose gateways a rule leads, unless by an `ignored` table.

    Never raises: what cannot be read is left out.
    """
    found: set[int] = set()
    with suppress(OSError, NetlinkError):
        tables = {rule.table for rule in read_routing_rules(version) if rule.table not in ignored}
        for table in sorted(tables.difference(_BUILT_IN_TABLES))[:_MAX_FOREIGN]:
            routes = islice(read_routes(version, table), _MAX_FOREIGN)
            found.update(route.interface for route in routes if route.gateway)
    return found


def _dump(
    kind: int, version: int, wanted: bytes = b""
) -> Iterator[tuple[int, int, dict[int, bytes]]]:
    """Yield prefix length, type and attributes of each entry."""
    for body in ask_routing(
        kind, NLM_F_DUMP, _BODY.pack(_FAMILIES[version], 0, 0, 0, 0, 0) + wanted
    ):
        family, length, *_, entry_type, flags = _BODY.unpack_from(body)
        if family == _FAMILIES[version] and not flags & _RTM_F_CLONED:  # not a cached path MTU
            yield length, entry_type, dict(decode_attributes(body, _BODY.size))


def _change(kind: int, flags: int, body: bytes) -> None:
    list(ask_routing(kind, flags | NLM_F_ACK, body))


def ask_routing(kind: int, flags: int, body: bytes) -> Iterator[bytes]:
    """Send an rtnetlink request for a dump or an acknowledgement, and yield the answers."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | socket.SOCK_NONBLOCK) as sock:
        with suppress(OSError):  # from Linux 4.20 on, the kernel then leaves out other tables
            sock.setsockopt(_SOL_NETLINK, _NETLINK_GET_STRICT_CHK, 1)
        sock.send(_HEADER.pack(_HEADER.size + len(body), kind, NLM_F_REQUEST | flags) + body)
        while True:
            for answer in bodies(sock.recv(MAX_DATAGRAM_BYTES)):
                if answer is None:
                    return
                yield answer


def _number(kind: int, value: int) -> bytes:
    return attribute(kind, value.to_bytes(4, sys.byteorder))


def _read(attributes: dict[int, bytes], kind: int) -> int:
    return int.from_bytes(attributes.get(kind, b""), sys.byteorder)
