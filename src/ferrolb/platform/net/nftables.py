"""Encodes nftables rules, and loads them into the kernel over netlink.

It has only what the module `passing_rules` needs to forward packets to other nodes. The numeric
constants come from linux/netfilter/nf_tables.h.
"""

from __future__ import annotations

import socket
import struct
from contextlib import suppress
from enum import IntEnum
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.platform.net.netlink import NLM_F_DUMP
from ferrolb.platform.net.nfnetlink import (
    MAX_DATAGRAM_BYTES,
    answers,
    attribute,
    find_attribute,
    nested,
    open_netfilter,
    request,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

_SUBSYSTEM: Final = 10
_BATCH_BEGIN, _BATCH_END = 16, 17
_NEW_TABLE, _NEW_CHAIN, _NEW_RULE, _GET_RULE, _DELETE_RULE = 0, 3, 6, 7, 8
_NEW_SET, _NEW_ELEMENTS, _DELETE_ELEMENTS = 9, 12, 14
_CREATE, _APPEND = 0x400, 0x800
_SET_IS_MAP, _SET_HAS_TIMEOUT = 0x8, 0x10
_DROP, _ACCEPT, _GOTO = 0, 1, 2**32 - 4
_SO_SNDBUFFORCE: Final = 32

_ELEMENTS_PER_MESSAGE: Final = 1000
"""The most set elements in one message: an attribute holds 64 KiB, an element up to 52 bytes."""


class DataType(NamedTuple):
    """The type of a set's keys or values. Only its size matters to the kernel, the rest to nft."""

    number: int
    size: int
    byte_order: int = 2
    """The byte order of this nftables data type: 1 for host order, 2 for network order."""


IPV4_ADDRESS: Final = DataType(7, 4)
IPV6_ADDRESS: Final = DataType(8, 16)
MAC_ADDRESS: Final = DataType(9, 6)
INTERFACE_INDEX: Final = DataType(20, 4, byte_order=1)


class Header(IntEnum):
    """The packet header from which the offset of an nftables `payload` expression counts."""

    LINK = 0
    NETWORK = 1
    TRANSPORT = 2


class Meta(IntEnum):
    """The packet properties that an nftables `meta` expression can load."""

    INPUT = 4
    INPUT_TYPE = 8
    PROTOCOL = 16
    PACKET_TYPE = 19


class Is(IntEnum):
    """The comparison operators of an nftables `cmp` expression."""

    EQUAL = 0
    UNEQUAL = 1
    ABOVE = 4


def _expression(name: str, *attributes: bytes) -> bytes:
    return nested(1, attribute(1, name), nested(2, *attributes))


def _value(kind: int, value: bytes) -> bytes:
    return nested(kind, attribute(1, value))


def payload(header: Header, offset: int, size: int, *, register: int = 1) -> bytes:
    """Return an expression that loads bytes of the packet into an nftables register.

    The default is register 1, which this module's other expressions use unless they say otherwise.
    """
    fields = (register, header, offset, size)
    return _expression("payload", *(attribute(kind, value) for kind, value in enumerate(fields, 1)))


def meta(key: Meta) -> bytes:
    """Load a property of the packet."""
    return _expression("meta", attribute(1, 1), attribute(2, key))


def conntrack_state() -> bytes:
    """Load the state of the packet's connection: one bit of 32, in the host's byte order."""
    return _expression("ct", attribute(1, 1), attribute(2, 0))


def conntrack_status() -> bytes:
    """Load the flags of the packet's connection: 32 bits in the host's byte order."""
    return _expression("ct", attribute(1, 1), attribute(2, 2))


def counter(packets: int) -> bytes:
    """Return an expression that counts packets, with `packets` as its initial count."""
    return _expression("counter", attribute(2, packets.to_bytes(8)))


def mask(bits: bytes) -> bytes:
    """Return an expression that ANDs register 1 with `bits`."""
    registers = attribute(1, 1) + attribute(2, 1) + attribute(3, len(bits))
    return _expression("bitwise", registers, _value(4, bits), _value(5, bytes(len(bits))))


def compare(operator: Is, value: bytes) -> bytes:
    """Return an expression that matches if register 1 compares to `value` as `operator` says."""
    return _expression("cmp", attribute(1, 1), attribute(2, operator), _value(3, value))


def member(name: str) -> bytes:
    """Return an expression that matches if the value in register 1 is in the set `name`."""
    return _expression("lookup", attribute(1, name), attribute(2, 1))


def mapped(name: str, *, register: int) -> bytes:
    """Return an expression that replaces a register's value by its entry in the map `name`.

    If the map has no such entry, the rule does not match.
    """
    return _expression("lookup", attribute(1, name), attribute(2, register), attribute(3, register))


def duplicate() -> bytes:
    """Send a copy to the neighbour in register 1, through the interface in register 2."""
    return _expression("dup", attribute(1, 1), attribute(2, 2))


def tee(neighbour: bytes, interface: str) -> bytes:
    """Send a copy to a neighbour, by the target TEE of iptables (`xt_tee_tginfo`)."""
    settings = struct.pack("16s16s8x", neighbour, interface.encode(errors="surrogateescape"))
    return _expression("target", attribute(1, "TEE"), attribute(2, 1), attribute(3, settings))


def reset() -> bytes:
    """Drop the packet, and answer it with a TCP reset."""
    return _expression("reject", attribute(1, 1))


def _verdict(code: int, *chain: bytes) -> bytes:
    verdict = nested(2, attribute(1, code), *chain)
    return _expression("immediate", attribute(1, 0), nested(2, verdict))


def drop() -> bytes:
    """Drop the packet."""
    return _verdict(_DROP)


def accept() -> bytes:
    """Return the nftables verdict `accept`; other tables still process the packet."""
    return _verdict(_ACCEPT)


def goto(chain: str) -> bytes:
    """Continue in another chain, and do not return."""
    return _verdict(_GOTO, attribute(2, chain))


def read_rules(family: int, table: str) -> list[bytes]:
    """Return the rules of a table; none if it is missing. The kernel answers at once.

    Raises:
        OSError: the kernel refuses.
        NetlinkError: its answer is malformed.
    """
    found: list[bytes | None] = []
    with open_netfilter() as sock:
        sock.send(
            request(_SUBSYSTEM << 8 | _GET_RULE, family, attribute(1, table), flags=NLM_F_DUMP)
        )
        while None not in found:
            found += answers(sock.recv(MAX_DATAGRAM_BYTES))
    return [*filter(None, found)]


def counted(rule: bytes) -> int:
    """Return the packet count of a rule that begins with a `counter`; 0 for other rules."""
    first = find_attribute(rule, (4, 1))
    is_counter = find_attribute(first, (1,)) == b"counter\0"
    return int.from_bytes(find_attribute(first, (2, 2))) if is_counter else 0


class Transaction:
    """Creates one table if it is missing, and replaces its contents in one step.

    Chains and sets stay in place, so that no packet finds the table without them.
    """

    def __init__(self, family: int, table: str) -> None:
        self._family = family
        self._table = attribute(1, table)
        self._messages: list[bytes] = []
        self.rules = 0
        """How many rules the table will have after the commit."""
        self._add(_NEW_TABLE)
        self._add(_DELETE_RULE, flags=0)

    def _add(self, kind: int, *attributes: bytes, flags: int = _CREATE) -> None:
        kind |= _SUBSYSTEM << 8
        self._messages.append(request(kind, self._family, self._table, *attributes, flags=flags))

    def chain(self, name: str, rules: Iterable[bytes], *, prerouting: int | None = None) -> None:
        """Add a chain with these rules to the transaction.

        If `prerouting` is given, the chain is attached to the prerouting hook with that priority.
        """
        hook = b""
        if prerouting is not None:
            hook = nested(4, attribute(1, 0), attribute(2, prerouting % 2**32))
            hook += attribute(7, "filter")
        self._add(_NEW_CHAIN, attribute(3, name), hook)
        for rule in rules:
            self.rules += 1
            self._add(_NEW_RULE, attribute(2, name), nested(4, rule), flags=_CREATE | _APPEND)

    def set(
        self,
        name: str,
        elements: Mapping[bytes, bytes],
        *,
        key: DataType,
        value: DataType | None = None,
        timeout_s: int,
    ) -> None:
        """Add an nftables map to the transaction, replacing its elements with `elements`.

        They expire after `timeout_s`. Without a `value` type it is a set, and the values of
        `elements` must be empty.
        """
        named = attribute(2, name)
        byte_orders = struct.pack("=BBI", 0, 4, key.byte_order)
        fields = [attribute(4, key.number), attribute(5, key.size)]
        if value is not None:
            byte_orders += struct.pack("=BBI", 1, 4, value.byte_order)
            fields += [attribute(6, value.number), attribute(7, value.size)]
        self._add(
            _NEW_SET,
            named,
            attribute(3, _SET_HAS_TIMEOUT | (0 if value is None else _SET_IS_MAP)),
            *fields,
            attribute(10, len(self._messages)),  # an id that is unique in the transaction
            attribute(11, (timeout_s * 1000).to_bytes(8)),
            attribute(13, byte_orders),
        )
        self._add(_DELETE_ELEMENTS, named, flags=0)
        encoded = [
            nested(1, _value(1, element), data and _value(2, data))
            for element, data in elements.items()
        ]
        for at in range(0, len(encoded), _ELEMENTS_PER_MESSAGE):
            self._add(_NEW_ELEMENTS, named, nested(3, *encoded[at : at + _ELEMENTS_PER_MESSAGE]))

    def commit(self) -> None:
        """Apply all or nothing. This blocks while the kernel loads modules or waits for its lock.

        Raises:
            OSError: the kernel refuses.
        """
        begin, end = (request(kind, 0, resource=_SUBSYSTEM) for kind in (_BATCH_BEGIN, _BATCH_END))
        batch = b"".join([begin, *self._messages, end])
        with open_netfilter() as sock:
            try:
                sock.setsockopt(socket.SOL_SOCKET, _SO_SNDBUFFORCE, len(batch))
            except PermissionError:  # in a user namespace
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, len(batch))
            sock.send(batch)
            with suppress(BlockingIOError):  # the kernel has finished, and reports only errors
                list(answers(sock.recv(MAX_DATAGRAM_BYTES)))
