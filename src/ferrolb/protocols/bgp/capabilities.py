"""Encodes and decodes the capabilities in an OPEN (RFC 5492)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.constants import AddressFamily, CapabilityCode, ErrorCode, OpenError
from ferrolb.protocols.bgp.errors import BgpError

if TYPE_CHECKING:
    from ferrolb.protocols.codec import Reader, Writer

_FAMILIES: Final = {family.value: family for family in AddressFamily}
_IPV4_BY_IPV6: Final = bytes.fromhex("000100010002")
"""IPv4 unicast routes with an IPv6 next hop (RFC 8950 section 4)."""

_LENGTHS: Final[dict[int, int]] = {
    CapabilityCode.MULTIPROTOCOL: 4,
    CapabilityCode.ROUTE_REFRESH: 0,
    CapabilityCode.EXTENDED_MESSAGE: 0,
    CapabilityCode.FOUR_OCTET_AS: 4,
}

_RESTARTED: Final = 0x8000
_NOTIFICATION: Final = 0x4000
_RESTART_TIME: Final = 0x0FFF
_FORWARDING: Final = 0x80

_NEXT_HOP_ENTRY_BYTES: Final = 6
"""NLRI AFI, NLRI SAFI and next hop AFI (RFC 8950)."""

_RESTART_ENTRY_BYTES: Final = 4
"""AFI, SAFI and flags (RFC 4724 section 3)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GracefulRestart:
    """The Graceful Restart capability (RFC 4724 section 3).

    A router that sends it keeps the routes of a restarting peer, for the families that the peer
    lists in its own.
    """

    time_s: int
    has_restarted: bool = False
    has_notification: bool = False
    """Whether graceful restart also applies after a NOTIFICATION, except Hard Reset (RFC 8538)."""
    forwarding: frozenset[AddressFamily] = frozenset()
    """The address families for which the capability's sender keeps forwarding while it restarts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """The capabilities in one side's OPEN, without unsupported ones."""

    families: frozenset[AddressFamily] = frozenset()
    """The address families that the Multiprotocol capabilities name, and that FerroLB supports."""
    has_other_families: bool = False
    four_octet_as: int | None = None
    has_route_refresh: bool = False
    has_extended_message: bool = False
    has_extended_next_hop: bool = False
    graceful_restart: GracefulRestart | None = None

    @property
    def usable_families(self) -> frozenset[AddressFamily]:
        """The families whose routes this side takes; IPv4 where none is named (RFC 4760)."""
        if self.families or self.has_other_families:
            return self.families
        return frozenset((AddressFamily.IPV4,))


def encode_capabilities(capabilities: Capabilities, writer: Writer) -> None:
    """Write the capabilities as the value of one optional parameter of an OPEN."""
    for family in sorted(capabilities.families, key=lambda family: family.afi):
        value = family.afi.to_bytes(2, "big") + bytes((0, family.safi))
        _put(writer, CapabilityCode.MULTIPROTOCOL, value)
    if capabilities.has_route_refresh:
        _put(writer, CapabilityCode.ROUTE_REFRESH)
    if capabilities.has_extended_next_hop:
        _put(writer, CapabilityCode.EXTENDED_NEXT_HOP, _IPV4_BY_IPV6)
    if capabilities.has_extended_message:
        _put(writer, CapabilityCode.EXTENDED_MESSAGE)
    if (restart := capabilities.graceful_restart) is not None:
        _put(writer, CapabilityCode.GRACEFUL_RESTART, _encode_restart(restart))
    if capabilities.four_octet_as is not None:
        asn = capabilities.four_octet_as.to_bytes(4, "big")
        _put(writer, CapabilityCode.FOUR_OCTET_AS, asn)


def decode_capabilities(values: list[tuple[int, bytes]]) -> Capabilities:
    """Decode the capabilities from the codes and values of all optional parameters.

    Raises:
        BgpError: a known capability has the wrong length.
    """
    found: dict[int, list[bytes]] = {}
    for code, value in values:
        if _LENGTHS.get(code, len(value)) != len(value):
            raise malformed(f"capability {code} of {len(value)} bytes")
        found.setdefault(code, []).append(value)
    families = [
        (int.from_bytes(value[:2], "big"), value[3])
        for value in found.get(CapabilityCode.MULTIPROTOCOL, ())
    ]
    four_octet_as = found.get(CapabilityCode.FOUR_OCTET_AS)
    next_hops = b"".join(found.get(CapabilityCode.EXTENDED_NEXT_HOP, ()))
    return Capabilities(
        families=frozenset(_FAMILIES[family] for family in families if family in _FAMILIES),
        has_other_families=any(family not in _FAMILIES for family in families),
        four_octet_as=int.from_bytes(four_octet_as[0], "big") if four_octet_as else None,
        has_route_refresh=CapabilityCode.ROUTE_REFRESH in found,
        has_extended_message=CapabilityCode.EXTENDED_MESSAGE in found,
        has_extended_next_hop=any(
            next_hops[at : at + _NEXT_HOP_ENTRY_BYTES] == _IPV4_BY_IPV6
            for at in range(0, len(next_hops), _NEXT_HOP_ENTRY_BYTES)
        ),
        graceful_restart=_decode_restart(found.get(CapabilityCode.GRACEFUL_RESTART, [b""])[-1]),
    )


def read_capabilities(reader: Reader) -> list[tuple[int, bytes]]:
    """Return the code and value of each capability in one optional parameter of an OPEN."""
    values = []
    while reader.remaining:
        code = reader.u8()
        length = reader.u8()
        values.append((code, reader.take(length)))
    return values


def malformed(detail: str) -> BgpError:
    """Return the error of an optional parameter that cannot be read (RFC 4271 section 6.2)."""
    return BgpError(ErrorCode.OPEN, OpenError.UNSPECIFIC, detail)


def _encode_restart(restart: GracefulRestart) -> bytes:
    flags = _RESTARTED * restart.has_restarted | _NOTIFICATION * restart.has_notification
    return (flags | restart.time_s).to_bytes(2, "big") + b"".join(
        family.afi.to_bytes(2, "big") + bytes((family.safi, _FORWARDING))
        for family in AddressFamily
        if family in restart.forwarding
    )


def _decode_restart(value: bytes) -> GracefulRestart | None:
    """Decode the Graceful Restart capability; None if its length is wrong."""
    if len(value) % _RESTART_ENTRY_BYTES != 2:
        return None
    head = int.from_bytes(value[:2], "big")
    forwarding = (
        (int.from_bytes(value[at : at + 2], "big"), value[at + 2])
        for at in range(2, len(value), _RESTART_ENTRY_BYTES)
        if value[at + 3] & _FORWARDING
    )
    return GracefulRestart(
        time_s=head & _RESTART_TIME,
        has_restarted=bool(head & _RESTARTED),
        has_notification=bool(head & _NOTIFICATION),
        forwarding=frozenset(_FAMILIES[family] for family in forwarding if family in _FAMILIES),
    )


def _put(writer: Writer, code: CapabilityCode, value: bytes = b"") -> None:
    writer.u8(code)
    writer.u8(len(value))
    writer.put(value)
