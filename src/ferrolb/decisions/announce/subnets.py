"""Finds the nodes that have an interface in the subnet of an address, as their speakers report."""

from __future__ import annotations

from functools import lru_cache
from ipaddress import ip_network
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.arp_ndp import segment_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.model import IPAddress, NodeName

_BLOCK_BITS: Final = 8
"""Addresses that differ only in this many low bits share one cache entry of subnet checksums."""


def attached_nodes(
    ip: IPAddress, subnets: Mapping[NodeName, frozenset[str]]
) -> frozenset[NodeName]:
    """Return the nodes with a subnet that contains an address.

    Speakers publish only a checksum of each subnet, so every prefix of the address is tried.
    """
    block = type(ip)(int(ip) >> _BLOCK_BITS << _BLOCK_BITS)
    small = _names(ip, range(ip.max_prefixlen - _BLOCK_BITS + 1, ip.max_prefixlen))
    names = _names_of_block(block).union(small)
    return frozenset(node for node, segments in subnets.items() if not names.isdisjoint(segments))


@lru_cache(maxsize=256)
def _names_of_block(block: IPAddress) -> frozenset[str]:
    return frozenset(_names(block, range(1, block.max_prefixlen - _BLOCK_BITS + 1)))


def _names(ip: IPAddress, lengths: range) -> Iterator[str]:
    return (segment_of(ip_network((ip, length), strict=False)) for length in lengths)
