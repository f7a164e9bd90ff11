"""Prefixes as UPDATEs have them: the length in bits, and as many octets as it needs.

Routes are kept in this form: it is small, quick to compare, and ready to be sent.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NewType

if TYPE_CHECKING:
    from ferrolb.model import IPNetwork
    from ferrolb.protocols.bgp.constants import AddressFamily

Prefix = NewType("Prefix", bytes)


class PrefixError(Exception):
    """A list of prefixes is malformed; the caller turns this into the right `BgpError`."""


def encode_prefix(network: IPNetwork) -> Prefix:
    """Return the wire form of a network."""
    length = network.prefixlen
    return Prefix(bytes((length,)) + network.network_address.packed[: (length + 7) // 8])


def read_prefixes(data: bytes, start: int, end: int, family: AddressFamily) -> list[Prefix]:
    """Read a field of prefixes; bits beyond a length count as zero (RFC 4271 section 4.3).

    Raises:
        PrefixError: a length that no address has, or a prefix that leaves the field.
    """
    found: list[Prefix] = []
    while start < end:
        length = data[start]
        after = start + 1 + (length + 7) // 8
        if length > family.bits:
            raise PrefixError(f"{family.name} prefix of {length} bits")
        if after > end:
            raise PrefixError(f"{family.name} prefix of {length} bits in {end - start - 1} octets")
        spare = -length % 8
        if spare and data[after - 1] & ((1 << spare) - 1):
            last = data[after - 1] >> spare << spare
            found.append(Prefix(data[start : after - 1] + bytes((last,))))
        else:
            found.append(Prefix(data[start:after]))
        start = after
    return found
