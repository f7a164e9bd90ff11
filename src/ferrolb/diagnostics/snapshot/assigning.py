"""Predicts which addresses the controller would give a Service, even without the other Services.

Listing and adopting 10,000 Services takes seconds, and a tenant may not list them. Without them,
the counters in the pools' status show which pools are full.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import Engine, Outcome, address_request_of
from ferrolb.decisions.config import POOL_KIND
from ferrolb.model import (
    LAST_ADDRESSES_ANNOTATION,
    Pool,
    PoolName,
    PoolSet,
    PoolVerdict,
    Reason,
    Service,
    object_at,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.diagnostics.snapshot.cluster import Snapshot

_NONE_LEFT: Final = (Reason.EXCLUDED, Reason.NO_FREE_ADDRESS)


class Assigner:
    """Predicts the addresses that the controller would give a Service, without reserving any."""

    def __init__(
        self, snapshot: Snapshot, pools: PoolSet, new_engine: Callable[[], Engine]
    ) -> None:
        self._snapshot = snapshot
        self._pools = pools
        self._new_engine = new_engine

    def decide(self, service: Service) -> Outcome:
        """Return what the controller would do with the Service, which may be an edited copy."""
        if service.ingress:
            return self._engine.converge(service)
        outcome = _trial(self._engine, service)
        if (
            self._snapshot.has_all_services
            or address_request_of(service, self._pools).ips
            or service.key in self._pools.reserved
            or not outcome.addresses
        ):
            return outcome
        outcome = _trial(self._engine_without_full_pools, service)
        if outcome.addresses:
            return outcome
        pools = tuple(
            PoolVerdict(verdict.pool, Reason.NO_FREE_ADDRESS, "no free address")
            if verdict.reason in _NONE_LEFT and self.full_versions(verdict.pool)
            else verdict
            for verdict in outcome.verdict.pools
        )
        return replace(
            outcome, verdict=replace(outcome.verdict, reason=Reason.NO_FREE_ADDRESS, pools=pools)
        )

    def decide_anew(self, service: Service) -> Outcome:
        """Return what a new Service like this one would get; the Service keeps its addresses."""
        annotations = {**service.annotations, LAST_ADDRESSES_ANNOTATION: ""}
        key = service.key._replace(name="")
        own = service.own_pool and replace(service.own_pool, ips=())
        new = replace(service, key=key, annotations=annotations, ingress=(), own_pool=own)
        return self.decide(new)

    @cached_property
    def counters(self) -> dict[PoolName, dict[int, tuple[int, int]]]:
        """Assigned and available addresses by pool and IP version, as far as they are known."""
        if self._snapshot.has_all_services:
            return {
                name: {
                    4: (usage.assigned_ipv4, usage.available_ipv4),
                    6: (usage.assigned_ipv6, usage.available_ipv6),
                }
                for name, usage in self._engine.usage().items()
            }
        found: dict[PoolName, dict[int, tuple[int, int]]] = {}
        for pool in self._snapshot.own(POOL_KIND):
            name = PoolName(text_at(pool, "metadata", "name"))
            status = object_at(pool, "status")
            for version in (4, 6):
                used, free = (
                    status.get(f"assignedIPv{version}"),
                    status.get(f"availableIPv{version}"),
                )
                if isinstance(used, int) and isinstance(free, int):
                    found.setdefault(name, {})[version] = (used, free)
        return found

    def full_versions(self, pool: PoolName) -> list[int]:
        """Return the IP versions of which the pool has assigned every address."""
        if pool in self._pools.pools and self._pools.pools[pool].rules.is_closed:
            return []  # a closed pool reports no available address, even if it is not full
        return [
            version
            for version, (used, free) in self.counters.get(pool, {}).items()
            if used and not free
        ]

    @cached_property
    def _engine(self) -> Engine:
        return self._new_engine()

    @cached_property
    def _engine_without_full_pools(self) -> Engine:
        engine = self._new_engine()
        pools = {name: self._free_part(pool) for name, pool in self._pools.pools.items()}
        engine.set_pools(replace(self._pools, pools=pools))
        return engine

    def _free_part(self, pool: Pool) -> Pool:
        full = self.full_versions(pool.name)
        taken = (prefix for prefix in pool.prefixes if prefix.version in full)
        # the pool keeps its ranges, so that it stays its Services' own
        return replace(pool, rules=replace(pool.rules, excluded=(*pool.rules.excluded, *taken)))


def _trial(engine: Engine, service: Service) -> Outcome:
    outcome = engine.converge(service)
    engine.forget(service.key)
    return outcome
