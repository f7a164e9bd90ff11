"""Finds the pool of an address by binary search."""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import IPAddress, IPNetwork, PoolName, PoolSet


class PoolIndex:
    """The pools' address ranges, sorted for binary search; the ranges must not overlap."""

    def __init__(self, pools: PoolSet) -> None:
        self.pools = pools
        found: dict[int, list[tuple[int, int, PoolName]]] = {4: [], 6: []}
        for pool in pools.pools.values():
            for prefix in pool.prefixes:
                first = int(prefix.network_address)
                found[prefix.version].append((first, first + prefix.num_addresses - 1, pool.name))
        self._ranges = {version: sorted(ranges) for version, ranges in found.items()}
        # the first addresses alone, for bisect
        self._firsts = {
            version: [span[0] for span in ranges] for version, ranges in self._ranges.items()
        }

    def pool_of(self, addresses: Sequence[IPAddress]) -> PoolName | None:
        """Return the one pool that holds all of the addresses, None where there is none."""
        pool = self._find(addresses[0])
        if pool is None or any(self._find(address) != pool for address in addresses[1:]):
            return None
        return pool

    def overlaps(self, network: IPNetwork) -> bool:
        """Return whether any pool has an address in this network."""
        first = int(network.network_address)
        at = bisect_right(self._firsts[network.version], first + network.num_addresses - 1) - 1
        return at >= 0 and self._ranges[network.version][at][1] >= first

    def _find(self, address: IPAddress) -> PoolName | None:
        number = int(address)
        at = bisect_right(self._firsts[address.version], number) - 1
        if at < 0:
            return None
        _, last, pool = self._ranges[address.version][at]
        return pool if number <= last else None
