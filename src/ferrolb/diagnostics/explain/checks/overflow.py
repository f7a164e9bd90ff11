"""Finds the teams' pools whose Services MetalLB has sent to a pool for everybody, or soon would."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.assign import address_request_of
from ferrolb.decisions.config import POOL_KIND
from ferrolb.decisions.ipam import OwnPools, claim_of
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import of_pools
from ferrolb.diagnostics.explain.pending import can_decide
from ferrolb.diagnostics.explain.usage import fill_of, usage_of
from ferrolb.diagnostics.report import name_some
from ferrolb.model import PoolRule

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, Pool, PoolName, ServiceKey

_SOON: Final = 0.85
"""The share of a pool, or of a namespace's quota, from which it counts as nearly used up."""


def overflowing_pools(decisions: Decisions) -> Iterator[Finding]:
    """Yield a finding for each pool whose Services would have to wait, unlike with MetalLB."""
    automatic = [pool for pool in decisions.pools.pools.pools.values() if pool.auto_assign]
    shared = [
        one.name for one in automatic if not one.allocation or one.allocation.is_for_everybody
    ]
    teams = [pool for pool in automatic if pool.name not in shared]
    if not (shared and teams and can_decide(decisions.snapshot)):
        return
    overflowed = _overflowed(decisions, teams)
    for pool in (pool for pool in teams if not pool.rules.overflows):
        ref = kubectl.own_ref(decisions.snapshot, POOL_KIND, pool.name)
        fix = kubectl.set_metadata("annotate", ref, {PoolRule.OVERFLOW: "true"})
        if services := overflowed.get(pool.name):
            yield of_pools.POOL_OVERFLOWS(pool=pool.name, ref=ref, fix=fix, others=sorted(services))
        elif why := _shortage(decisions, pool):
            yield of_pools.POOL_WOULD_OVERFLOW(
                pool=pool.name, ref=ref, fix=fix, why=why, others=shared
            )


def _overflowed(decisions: Decisions, teams: list[Pool]) -> dict[PoolName, list[ServiceKey]]:
    """Return by own pool the Services whose address a new one like them could not get."""
    pools, view = decisions.pools.pools, decisions.view
    found = defaultdict(list)
    for key, service in decisions.snapshot.services.items():
        ips = addresses_of(service) if view.handles(service) else ()
        pool = pools.pools[name] if ips and (name := view.index.pool_of(ips)) else None
        if pool is None or pool in teams or not pool.auto_assign:
            continue
        request = address_request_of(service, pools)
        own = OwnPools(claim_of(service), teams)
        if not (request.ips or request.reserved or request.pool == pool.name or own.allow(pool)):
            for name in own.names:
                found[name].append(key)
    return found


def _shortage(decisions: Decisions, pool: Pool) -> str:
    if pool.rules.is_closed:
        return "assigns no new addresses"
    if fill_of(decisions, pool.name) >= _SOON:
        return f"has {usage_of(decisions, pool.name)}"
    if (limit := pool.rules.max_per_namespace) is None:
        return ""
    held: dict[tuple[str, int], set[IPAddress]] = defaultdict(set)
    for key, service in decisions.snapshot.services.items():
        for ip in addresses_of(service) if service.allocated_from == pool.name else ():
            held[key.namespace, ip.version].add(ip)
    limited = {namespace for (namespace, _), ips in held.items() if len(ips) >= _SOON * limit}
    return f"has little or no quota left for {name_some(sorted(limited))}" if limited else ""
