"""Which nodes are attached to the subnet of an address, by the segments that speakers report."""

from __future__ import annotations

from functools import lru_cache
from ipaddress import ip_network
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.arp_ndp import segment_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.model import IPAddress, NodeName

_BLOCK_BITS: Final = 8
"""Subnet checksums are cached per block of addresses that differ only in so many low bits."""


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
