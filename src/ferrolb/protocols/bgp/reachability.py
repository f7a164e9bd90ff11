"""MP_REACH_NLRI and MP_UNREACH_NLRI: routes of any family (RFC 4760)."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.constants import (
    EXTENDED_LENGTH,
    OPTIONAL,
    AddressFamily,
    AttributeType,
    ErrorCode,
    UpdateError,
)
from ferrolb.protocols.bgp.errors import BgpError
from ferrolb.protocols.bgp.prefixes import Prefix, PrefixError, read_prefixes

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

FAMILIES: Final = {family.value: family for family in AddressFamily}

_NEXT_HOP_BYTES: Final = {AddressFamily.IPV4: (4, 16, 32), AddressFamily.IPV6: (16, 32)}
"""Valid next hop lengths by family. 32 is a global and a link-local address (RFC 2545 section
3); IPv4 routes may have IPv6 next hops (RFC 8950)."""

_AFI_SAFI_BYTES: Final = 3
_NEXT_HOP_OFFSET: Final = 4
_REACH_FIXED_BYTES: Final = 5
"""AFI, SAFI, the next hop's length and the reserved octet (RFC 4760 section 3)."""


@dataclass(frozen=True, slots=True)
class Reachable:
    """A decoded MP_REACH_NLRI attribute: announced prefixes with their family and next hop."""

    family: AddressFamily
    next_hop: IPAddress
    prefixes: list[Prefix]


def reach_header(
    family: AddressFamily, next_hop: IPAddress, link_local: IPv6Address | None = None
) -> bytes:
    """Return what stands before the prefixes in an MP_REACH_NLRI.

    `link_local` follows a global IPv6 next hop (RFC 2545 section 3).
    """
    packed = next_hop.packed
    if next_hop.version == 6 and next_hop.is_link_local:
        packed *= 2  # also in place of the global address, as FRR sends it
    elif next_hop.version == 6 and link_local is not None:
        packed += link_local.packed
    return _family(family) + bytes((len(packed),)) + packed + b"\0"


def long_attribute(kind: AttributeType, value: bytes) -> bytes:
    """Encode an MP_REACH_NLRI or MP_UNREACH_NLRI, always with the Extended Length flag.

    So its overhead does not depend on how many prefixes there are.
    """
    return bytes((OPTIONAL | EXTENDED_LENGTH, kind)) + len(value).to_bytes(2, "big") + value


def unreach_header(family: AddressFamily) -> bytes:
    """Return what stands before the prefixes in an MP_UNREACH_NLRI."""
    return _family(family)


def decode_reach(value: bytes) -> Reachable | None:
    """Read an MP_REACH_NLRI; None: its family is not known here.

    Raises:
        BgpError: its prefixes cannot be found, so nothing can be withdrawn either (RFC 7606
            sections 5.3 and 7.11).
    """
    if len(value) < _REACH_FIXED_BYTES:
        raise _error(f"MP_REACH_NLRI of {len(value)} bytes")
    family = FAMILIES.get((int.from_bytes(value[:2], "big"), value[2]))
    if family is None:
        return None
    length = value[_AFI_SAFI_BYTES]
    if length not in _NEXT_HOP_BYTES[family] or len(value) < _REACH_FIXED_BYTES + length:
        raise _error(f"next hop of {length} bytes for {family.name}")
    hop = value[_NEXT_HOP_OFFSET : _NEXT_HOP_OFFSET + length]
    next_hop: IPAddress = IPv4Address(hop) if length == 4 else IPv6Address(hop[:16])
    if length == 32 and next_hop.is_unspecified:
        next_hop = IPv6Address(hop[16:])
    return Reachable(family, next_hop, _prefixes(value, _REACH_FIXED_BYTES + length, family))


def decode_unreach(value: bytes) -> tuple[AddressFamily, list[Prefix]] | None:
    """Read an MP_UNREACH_NLRI; None: its family is not known here.

    Raises:
        BgpError: as in `decode_reach`.
    """
    if len(value) < _AFI_SAFI_BYTES:
        raise _error(f"MP_UNREACH_NLRI of {len(value)} bytes")
    family = FAMILIES.get((int.from_bytes(value[:2], "big"), value[2]))
    return None if family is None else (family, _prefixes(value, _AFI_SAFI_BYTES, family))


def _prefixes(value: bytes, start: int, family: AddressFamily) -> list[Prefix]:
    try:
        return read_prefixes(value, start, len(value), family)
    except PrefixError as error:
        raise _error(str(error)) from error


def _family(family: AddressFamily) -> bytes:
    return family.afi.to_bytes(2, "big") + bytes((family.safi,))


def _error(detail: str) -> BgpError:
    return BgpError(ErrorCode.UPDATE, UpdateError.OPTIONAL_ATTRIBUTE, detail)
