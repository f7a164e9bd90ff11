"""Special-purpose address blocks, on which a Service is unreachable or hard to reach."""

from __future__ import annotations

from dataclasses import dataclass, replace
from ipaddress import IPv4Network, IPv6Network, ip_network
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import AddressEntry, IPNetwork


@dataclass(frozen=True, slots=True)
class SpecialBlock:
    """A block of addresses, its name, and why an address from it may be unreachable."""

    prefix: IPNetwork
    kind: str
    why: str = ""


NEVER_GIVEN: Final = (
    SpecialBlock(ip_network("0.0.0.0/8"), "unspecified"),
    SpecialBlock(ip_network("127.0.0.0/8"), "loopback"),
    SpecialBlock(ip_network("224.0.0.0/4"), "multicast"),
    SpecialBlock(ip_network("255.255.255.255/32"), "broadcast"),
    SpecialBlock(ip_network("::/128"), "unspecified"),
    SpecialBlock(ip_network("::1/128"), "loopback"),
    SpecialBlock(ip_network("::ffff:0:0/96"), "IPv4-mapped"),
    SpecialBlock(ip_network("ff00::/8"), "multicast"),
)
"""Blocks whose addresses are never assigned (RFC 1122 section 3.2.1.3, RFC 4291 section 2.4).
MetalLB and the API server accept them in a status, although no client can reach them."""

HARDLY_SERVING: Final = (
    SpecialBlock(ip_network("169.254.0.0/16"), "link-local", "no router forwards them"),
    SpecialBlock(ip_network("fe80::/10"), "link-local", "no router forwards them"),
    SpecialBlock(ip_network("240.0.0.0/4"), "reserved", "many hosts and routers refuse them"),
)
"""Blocks that are assigned with a warning, since only some clients can reach them."""


def blocks_in(entry: AddressEntry, blocks: tuple[SpecialBlock, ...]) -> tuple[SpecialBlock, ...]:
    """Return the special-purpose blocks, such as loopback, that a pool's address range overlaps."""
    if not entry.prefixes:
        return ()
    # the prefixes of an entry ascend without a gap, unless something was left out of them
    first, last = entry.prefixes[0], entry.prefixes[-1]
    lowest, highest = int(first.network_address), int(last.broadcast_address)
    return tuple(
        block
        for block in blocks
        if block.prefix.version == first.version
        and int(block.prefix.network_address) <= highest
        and lowest <= int(block.prefix.broadcast_address)
    )


def without_unassignable(entry: AddressEntry) -> AddressEntry:
    """Return a pool's address range without unassignable blocks such as loopback; may be empty."""
    prefixes = entry.prefixes
    for block in blocks_in(entry, NEVER_GIVEN):
        prefixes = tuple(
            rest for prefix in prefixes for rest in _subtract_block(prefix, block.prefix)
        )
    return entry if prefixes is entry.prefixes else replace(entry, prefixes=prefixes)


def never_given_in(entry: AddressEntry) -> Iterator[tuple[IPNetwork, str]]:
    """Yield each unassignable prefix in a pool's address range, and its kind, like "loopback"."""
    for block in blocks_in(entry, NEVER_GIVEN):
        for prefix in entry.prefixes:
            if prefix.overlaps(block.prefix):
                # of two prefixes that overlap the longer one is what they have in common
                yield max(prefix, block.prefix, key=lambda prefix: prefix.prefixlen), block.kind


def _subtract_block(prefix: IPNetwork, block: IPNetwork) -> list[IPNetwork]:
    """Return the sorted prefixes that remain when `block` is subtracted from `prefix`."""
    if isinstance(prefix, IPv4Network) and isinstance(block, IPv4Network):
        if prefix.subnet_of(block):
            return []
        return sorted(prefix.address_exclude(block)) if block.subnet_of(prefix) else [prefix]
    if isinstance(prefix, IPv6Network) and isinstance(block, IPv6Network):
        if prefix.subnet_of(block):
            return []
        return sorted(prefix.address_exclude(block)) if block.subnet_of(prefix) else [prefix]
    return [prefix]
