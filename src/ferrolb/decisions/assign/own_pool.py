"""Says which pool a Service waits for once it has lost its addresses, as after a wrong prune.

That is the pool which the Service names, or which selects it, if it has had addresses from it.
The controller stores this in the Service's status, because a deleted pool shows neither whom it
selected nor what it was called before.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.decisions.assign.address_request import address_request_of
from ferrolb.decisions.ipam import claim_of, is_own
from ferrolb.model import Annotation, OwnPool, PoolName

if TYPE_CHECKING:
    from ferrolb.decisions.ipam import Allocation
    from ferrolb.model import PoolSet, Service


def own_pool_of(service: Service, pools: PoolSet, *, remembered: OwnPool | None) -> OwnPool | None:
    """Return the remembered pool if it still counts, or else the one that the marks show."""
    named = PoolName(service.annotation(Annotation.ADDRESS_POOL))
    if remembered and remembered.is_named and remembered.name == named:
        return remembered
    if named and (marked := _marked_pool(service, named, pools)):
        return marked
    if remembered is None or remembered.is_named or _has_request(service, pools):
        return None
    pool = pools.pools.get(remembered.name)
    return None if pool and pool.rules.overflows else remembered


def own_pool_with(
    service: Service, held: Allocation, pools: PoolSet, *, before: OwnPool | None
) -> OwnPool | None:
    """Return the own pool of a Service that holds these addresses."""
    pool = pools.pools.get(held.pool) if held.pool and not held.is_doubtful else None
    if pool is None:
        return before and replace(before, ips=held.ips)
    if pool.name == service.annotation(Annotation.ADDRESS_POOL):
        return OwnPool(name=pool.name, is_named=True, ips=held.ips)
    if before and before.is_named:  # a renamed pool counts as the one that the Service names
        return replace(before, ips=held.ips)
    if pool.allocation is None or pool.rules.overflows or _has_request(service, pools):
        return None
    is_selected = is_own(pool, claim_of(service))
    return OwnPool(name=pool.name, is_named=False, ips=held.ips) if is_selected else None


def _marked_pool(service: Service, named: PoolName, pools: PoolSet) -> OwnPool | None:
    """Return the named pool if `ip-allocated-from-pool` shows that the Service has used it.

    Unlike the status, that annotation outlasts a restore from a backup.
    """
    marks = (service.allocated_from, service.legacy_pool_mark)
    if named in marks:
        return OwnPool(name=named, is_named=True)
    pool = pools.pools.get(PoolName(marks[0] or marks[1]))
    if pool is None or pool.auto_assign or _has_request(service, pools):
        return None
    if service.key in pools.reserved:
        return None
    # no fallback gives an address of this pool, so it must be the named one under a new name
    ips = (ip for ip in service.last_addresses if any(ip in net for net in pool.prefixes))
    return OwnPool(name=named, is_named=True, ips=tuple(ips))


def _has_request(service: Service, pools: PoolSet) -> bool:
    requested = address_request_of(service, pools)
    return bool(requested.ips or (requested.pool and pools.exists(requested.pool)))
