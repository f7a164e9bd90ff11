"""Keeps the last 64 bits of each Service's IPv6 addresses when its pool gets a new prefix.

The new addresses follow from the pools and the Service's status alone, so a controller that starts
after the change finds the same ones.

Of several /64 subnets, the one most like the old prefix is used, so a public address stays public.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.assign.request import addresses_in
from ferrolb.model import PoolName, PoolRanges

if TYPE_CHECKING:
    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, PoolSet, Service, ServiceKey


class _Status(NamedTuple):
    pool: PoolName
    ips: tuple[IPAddress, ...]


class Renumbering:
    """Earmarks the new address of each Service whose status still shows the former prefix."""

    def __init__(self, allocator: Allocator) -> None:
        self._allocator = allocator
        self._ranges: dict[PoolName, PoolRanges] = {}
        # only Services with an IPv6 address
        self._statuses: dict[ServiceKey, _Status] = {}

    def set_pools(self, pools: PoolSet) -> None:
        """Find all new addresses again. The allocator must already have these pools."""
        self._ranges = {name: PoolRanges(pool) for name, pool in pools.pools.items()}
        for key, status in self._statuses.items():
            self._allocator.earmark(key, self._new_addresses(status))

    def note(self, key: ServiceKey, service: Service | None) -> None:
        """Record a Service's status; None stands for one that is deleted or not ours."""
        status = None if service is None else _status_of(service)
        if status == self._statuses.get(key):
            return
        if status is None:
            del self._statuses[key]
            self._allocator.earmark(key, ())
        else:
            self._statuses[key] = status
            self._allocator.earmark(key, self._new_addresses(status))

    def _new_addresses(self, status: _Status) -> tuple[IPAddress, ...]:
        ranges = self._ranges.get(status.pool)
        if ranges is None:  # a renamed pool is known by the Service's other addresses
            pool = next(filter(None, map(self._allocator.pool_covering, status.ips)), None)
            if pool is None:
                return ()
            ranges = self._ranges[pool.name]
        found = (ranges.renumbered(ip) for ip in status.ips if ip not in ranges)
        return tuple(filter(None, found))


def _status_of(service: Service) -> _Status | None:
    pool = service.allocated_from or service.legacy_pool_mark
    ips = addresses_in(service.addresses_in_status) if pool else ()
    return _Status(PoolName(pool), ips) if any(ip.version == 6 for ip in ips) else None
