"""How the router on an interface is found: by router discovery (RFC 4861), or by its subnet.

Messages begin with the ICMPv6 header. The kernel writes and checks its checksum.
"""

from __future__ import annotations

from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable
    from ipaddress import IPv4Interface, IPv6Address, IPv6Interface

_SOLICITATION: Final = 133
_ADVERTISEMENT: Final = 134
_SOLICITATION_BYTES: Final = 8
_ADVERTISEMENT_BYTES: Final = 16
_HOP_LIMIT: Final = 255
_OPTION_UNIT_BYTES: Final = 8
_ETH_ALEN: Final = 6


def encode_router_solicitation(mac: bytes) -> bytes:
    """Return the request for a router advertisement (section 4.1)."""
    return bytes((_SOLICITATION,)).ljust(_SOLICITATION_BYTES, b"\0") + _source_option(mac)


def encode_router_advertisement(mac: bytes) -> bytes:
    """Return an advertisement with lifetime 0 and no prefix: it adds no route (section 4.2)."""
    return bytes((_ADVERTISEMENT,)).ljust(_ADVERTISEMENT_BYTES, b"\0") + _source_option(mac)


def is_router_advertisement(message: bytes, source: IPv6Address, *, hop_limit: int) -> bool:
    """Return whether a message is a valid advertisement from this link (section 6.1.2)."""
    if (
        hop_limit != _HOP_LIMIT
        or not source.is_link_local
        or message[:2] != bytes((_ADVERTISEMENT, 0))
    ):
        return False
    at = _ADVERTISEMENT_BYTES
    while at + 1 < len(message) and message[at + 1]:
        at += _OPTION_UNIT_BYTES * message[at + 1]
    return at == len(message)


def other_end(addresses: Iterable[IPv4Interface | IPv6Interface]) -> IPv4Address | None:
    """Return the other host of the first IPv4 subnet that has only two: a /30 or /31."""
    for address in addresses:
        if address.version == 4 and address.network.prefixlen in (30, 31):
            others = set(address.network.hosts()) - {address.ip}
            if len(others) == 1:
                return IPv4Address(others.pop())
    return None


def _source_option(mac: bytes) -> bytes:
    """Encode NDP's source link-layer address option; empty on links other than Ethernet."""
    return b"\x01\x01" + mac if len(mac) == _ETH_ALEN else b""
