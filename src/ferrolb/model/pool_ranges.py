"""Looks up addresses in one pool, and maps those of a former IPv6 prefix into it."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from ipaddress import IPv6Address, IPv6Network
from typing import TYPE_CHECKING, Final

from ferrolb.model.address import IPNetwork, is_buggy

if TYPE_CHECKING:
    from ferrolb.model.address import IPAddress
    from ferrolb.model.pool import Pool

_SUBNET_SIZE: Final = 1 << 64
"""Addresses in an IPv6 subnet: the last 64 bits identify an interface (RFC 4291 section 2.5.4)."""


_MAX_SUBNETS: Final = 16
"""Most IPv6 subnets of a pool that is renumbered; each lookup tries them all."""


class PoolRanges:
    """An index of one pool's addresses. A lookup does not scan the pool's prefixes."""

    def __init__(self, pool: Pool) -> None:
        self._avoids_buggy = pool.avoid_buggy_ips
        self._spans = sorted((net.version, int(net[0]), int(net[-1])) for net in pool.prefixes)
        ipv6 = self._spans[bisect_left(self._spans, (6,)) :]
        subnets = {first - first % _SUBNET_SIZE for _, first, _ in ipv6}
        is_wide = any(last - first >= _SUBNET_SIZE for _, first, last in ipv6)
        self._subnets = set() if is_wide or len(subnets) > _MAX_SUBNETS else subnets

    def __contains__(self, ip: IPAddress) -> bool:
        """Return whether the pool has the address, and `avoidBuggyIPs` does not leave it out."""
        return self._overlaps(ip.version, int(ip), int(ip)) and not (
            self._avoids_buggy and is_buggy(ip)
        )

    def renumbered(self, ip: IPAddress) -> IPv6Address | None:
        """Return the pool's address for one of a former prefix; it has the same last 64 bits."""
        first = self._renumbered_start(int(ip), 1) if ip.version == 6 else None
        return None if first is None else IPv6Address(first)

    def renumbered_prefix(self, prefix: IPNetwork) -> IPv6Network | None:
        """Return what `renumbered` makes of a part of a former subnet."""
        if prefix.version != 6 or prefix.num_addresses >= _SUBNET_SIZE:
            return None
        first = self._renumbered_start(int(prefix[0]), prefix.num_addresses)
        return None if first is None else IPv6Network((first, prefix.prefixlen))

    def _renumbered_start(self, first: int, size: int) -> int | None:
        """Return where a range begins in the subnet that has replaced its own.

        That is the most similar subnet that has such addresses: the same leading bits keep a public
        address public and with its provider, and the same subnet ID keeps it on its segment. It
        needs no history, so every program finds the same.
        """
        offset = first % _SUBNET_SIZE
        if first - offset in self._subnets:
            return None
        starts = (subnet + offset for subnet in self._subnets)
        fitting = (start for start in starts if self._overlaps(6, start, start + size - 1))
        return min(fitting, key=lambda start: start ^ first, default=None)

    def _overlaps(self, version: int, first: int, last: int) -> bool:
        at = bisect_right(self._spans, (version, last + 1))
        return at > 0 and self._spans[at - 1][0] == version and first <= self._spans[at - 1][2]
