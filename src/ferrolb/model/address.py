"""IP addresses: parsing as the Kubernetes API reads them, families, ranges."""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass
from enum import StrEnum
from ipaddress import (
    IPv4Address,
    IPv4Interface,
    IPv4Network,
    IPv6Address,
    IPv6Interface,
    IPv6Network,
)
from typing import TYPE_CHECKING, override

if TYPE_CHECKING:
    from collections.abc import Iterable

type IPAddress = IPv4Address | IPv6Address
type IPInterface = IPv4Interface | IPv6Interface
type IPNetwork = IPv4Network | IPv6Network


@dataclass(frozen=True, slots=True)
class BadAddress:
    """Text in an address field that is not an IP address; prints as it was written."""

    text: str

    @override
    def __str__(self) -> str:
        return self.text


type RequestedAddress = IPAddress | BadAddress


class Family(StrEnum):
    """IP family of one address or of a set; the values are the words that messages use."""

    IPV4 = "ipv4"
    IPV6 = "ipv6"
    DUAL = "dual"
    UNKNOWN = "unknown"


def parse_address(text: str) -> RequestedAddress:
    """Parse one address as Go's `net.ParseIP`: no zone or leading zeros, ::ffff:a.b.c.d is IPv4."""
    try:
        address = ipaddress.ip_address(text)
    except ValueError:
        return BadAddress(text)
    if isinstance(address, IPv4Address):
        return address
    if address.scope_id is not None:
        return BadAddress(text)
    return address.ipv4_mapped or address


def family_of(addresses: Iterable[RequestedAddress]) -> Family:
    """Return a single address's family, `DUAL` for an IPv4 and IPv6 pair, else `UNKNOWN`."""
    versions = [
        None if isinstance(address, BadAddress) else address.version for address in addresses
    ]
    if versions == [4]:
        return Family.IPV4
    if versions == [6]:
        return Family.IPV6
    if versions in ([4, 6], [6, 4]):
        return Family.DUAL
    return Family.UNKNOWN


def families_of(addresses: Iterable[RequestedAddress]) -> Family:
    """Return the addresses' family, or `DUAL`; unlike `family_of`, allow several of each."""
    by_version = {
        None if isinstance(address, BadAddress) else address.version: address
        for address in addresses
    }
    return family_of(by_version.values())


def other_family(version: int) -> int:
    """Return 6 for IP version 4, and 4 for 6."""
    return 6 if version == 4 else 4


def is_buggy(address: IPAddress) -> bool:
    """Return whether `avoidBuggyIPs` skips it: an IPv4 address that ends in .0 or .255."""
    return address.version == 4 and int(address) & 0xFF in (0, 255)


def summarize_range(first: IPAddress, last: IPAddress) -> tuple[IPNetwork, ...]:
    """Return the minimal ascending list of prefixes that covers `first` to `last`, both included.

    Raises:
        ValueError: the families differ, or `first` is after `last`.
    """
    if isinstance(first, IPv4Address) and isinstance(last, IPv4Address):
        return tuple(ipaddress.summarize_address_range(first, last))
    if isinstance(first, IPv6Address) and isinstance(last, IPv6Address):
        return tuple(ipaddress.summarize_address_range(first, last))
    raise ValueError("the two ends are of different families")
