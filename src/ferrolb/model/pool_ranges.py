"""Looks up addresses in one pool, also by the last 64 bits of an IPv6 address."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from ipaddress import IPv6Address
from typing import TYPE_CHECKING, Final

from ferrolb.model.address import is_buggy

if TYPE_CHECKING:
    from ferrolb.model.address import IPAddress
    from ferrolb.model.pool import Pool

_SUBNET_SIZE: Final = 1 << 64
"""Addresses in an IPv6 subnet: the last 64 bits identify an interface (RFC 4291 section 2.5.4)."""


class PoolRanges:
    """An index of one pool's addresses. A lookup does not scan the pool's prefixes."""

    def __init__(self, pool: Pool) -> None:
        self._avoids_buggy = pool.avoid_buggy_ips
        self._spans = sorted((net.version, int(net[0]), int(net[-1])) for net in pool.prefixes)
        # the first address of each IPv6 prefix, by the prefix's size and first interface ID
        self._starts: dict[int, dict[int, list[int]]] = {}
        for _, first, last in self._spans[bisect_left(self._spans, (6,)) :]:
            by_id = self._starts.setdefault(last - first + 1, {})
            by_id.setdefault(first % _SUBNET_SIZE, []).append(first)

    def __contains__(self, ip: IPAddress) -> bool:
        """Return whether the pool has the address, and `avoidBuggyIPs` does not leave it out."""
        at = bisect_right(self._spans, (ip.version, int(ip) + 1))
        if not at or (self._avoids_buggy and is_buggy(ip)):
            return False
        version, _, last = self._spans[at - 1]
        return version == ip.version and int(ip) <= last

    def renumbered(self, ip: IPAddress) -> IPv6Address | None:
        """Return the pool's IPv6 address with the same last 64 bits, if it has exactly one."""
        if ip.version != 6 or max(self._starts, default=0) > _SUBNET_SIZE:
            return None
        interface_id, found = int(ip) % _SUBNET_SIZE, []
        for size, by_id in self._starts.items():
            offset = interface_id % size
            found += [first + offset for first in by_id.get(interface_id - offset, ())[:2]]
        return IPv6Address(found[0]) if len(found) == 1 else None
