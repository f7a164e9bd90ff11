"""Finds the documented difference that explains why MetalLB and FerroLB assign different IPs.

The checks read the raw Kubernetes objects where they can. Otherwise, a bug in FerroLB's parsing
could make the mismatch that it causes look like a documented difference.
"""

from __future__ import annotations

from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import LEGACY_POOL_KIND, POOL_KIND, own_annotations
from ferrolb.diagnostics.compare.rules import Rule
from ferrolb.model import (
    ADDRESS_COUNT_ANNOTATION,
    ADDRESSES_ANNOTATION,
    OTHER_PODS_ANNOTATION,
    Annotation,
    BadAddress,
    IPFamilyPolicy,
    PoolRule,
    Reason,
    array_at,
    family_of,
    object_at,
    parse_address,
)

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, JsonObject, PoolName, Service, Verdict

_BROADCAST: Final = IPv4Address("255.255.255.255")
_ABOUT_ADDRESSES: Final = frozenset(
    {ADDRESS_COUNT_ANNOTATION, ADDRESSES_ANNOTATION, OTHER_PODS_ANNOTATION, *PoolRule}
)


def addresses_shown(service: Service) -> frozenset[IPAddress]:
    """Return the load balancer IP addresses in a Service's status."""
    return frozenset(ip for ip in service.addresses_in_status if not isinstance(ip, BadAddress))


def pool_mark(service: Service) -> str:
    """Return the pool that MetalLB has noted on the Service."""
    return service.allocated_from or service.legacy_pool_mark


def pool_of(state: Decisions, ips: Collection[IPAddress]) -> PoolName | None:
    """Return the pool that holds these addresses."""
    return state.view.index.pool_of(tuple(ips)) if ips else None


def find_rule(
    state: Decisions, service: Service, *, ours: Verdict, theirs: frozenset[IPAddress]
) -> Rule | None:
    """Return the documented difference from MetalLB that explains a Service's addresses, if any.

    `theirs` are the addresses that MetalLB assigned; `ours` is what FerroLB would have decided.
    """
    if _has_own_annotation(state, service, pools=(ours.pool, pool_of(state, theirs))):
        return Rule.OWN_ANNOTATION
    if _has_overflowed(ours, pool_of(state, theirs)):
        return Rule.OWN_POOL
    return _metallb_rule(state, service, ours=ours, theirs=theirs) or _dual_stack_rule(
        service, ours=ours, theirs=theirs
    )


def _has_overflowed(ours: Verdict, theirs: PoolName | None) -> bool:
    """Return whether MetalLB has used a pool that FerroLB bars, as the Service has its own."""
    return any(one.pool == theirs and one.reason is Reason.NOT_OWN_POOL for one in ours.pools)


def _dual_stack_rule(
    service: Service, *, ours: Verdict, theirs: frozenset[IPAddress]
) -> Rule | None:
    held, given = addresses_shown(service), frozenset(ours.addresses)
    named = service.load_balancer_ip or service.annotation(Annotation.LOAD_BALANCER_IPS)
    is_dual = len(service.cluster_ips) == 2
    if not theirs and is_dual and parse_address(named.strip()) in given:
        prefers = service.ip_family_policy is IPFamilyPolicy.PREFER_DUAL_STACK
        if prefers or held & given:
            return Rule.ONE_REQUESTED if prefers else Rule.KEPT_IN_PART
    is_partial = held != given or ours.shortfall is not None
    return Rule.KEPT_IN_PART if is_partial and (held & given) - theirs else None


def _has_own_annotation(
    state: Decisions, service: Service, *, pools: Collection[PoolName | None]
) -> bool:
    names = [*service.annotations]
    for pool in filter(None, pools):
        names += own_annotations(state.snapshot.find(POOL_KIND, pool))
    return not _ABOUT_ADDRESSES.isdisjoint(names)


def _metallb_rule(
    state: Decisions, service: Service, *, ours: Verdict, theirs: frozenset[IPAddress]
) -> Rule | None:
    held = addresses_shown(service)
    wanted = service.annotation(Annotation.ADDRESS_POOL)
    if not theirs and wanted and not _spec(state, wanted):
        return Rule.MISSING_POOL
    if not theirs and held and not pool_mark(service) and ours.pool is None:
        return Rule.FOREIGN_STATUS
    if not theirs and ours.reason is Reason.BAD_REQUEST and wanted not in ("", ours.pool):
        return Rule.BAD_REQUEST
    if any(
        ip.is_unspecified or ip.is_loopback or ip.is_multicast or ip == _BROADCAST for ip in theirs
    ):
        return Rule.SPECIAL_ADDRESS
    if _selects_no_namespace(state, pool_of(state, theirs)):
        return Rule.NO_NAMESPACE
    if len(service.cluster_ips) != 1:
        return None
    if len(theirs) == 2 and service.ip_family_policy is IPFamilyPolicy.PREFER_DUAL_STACK:
        return Rule.SECOND_FAMILY
    is_kept = ours.reason in (Reason.KEPT, Reason.BAD_REQUEST)
    keeps_one = len(held) == 2 and len(ours.addresses) == 1 and is_kept
    return Rule.SINGLE_STACK if keeps_one and len(theirs) < 2 else None


def find_equal_pool(
    state: Decisions, service: Service, *, ours: Verdict, theirs: frozenset[IPAddress]
) -> PoolName | None:
    """Return the pool that MetalLB chose, if FerroLB chose another one of equal precedence."""
    pool = pool_of(state, theirs)
    is_free_choice = ours.reason is Reason.CHOSEN and not (
        service.annotation(Annotation.ADDRESS_POOL)
        or service.annotation(Annotation.LOAD_BALANCER_IPS)
        or service.load_balancer_ip
    )
    if not is_free_choice or pool is None or ours.pool is None or pool == ours.pool:
        return None
    is_equal = _rank(_spec(state, pool)) == _rank(_spec(state, ours.pool))
    return pool if is_equal and family_of(theirs) == family_of(ours.addresses) else None


def _spec(state: Decisions, pool: str) -> JsonObject:
    find = state.snapshot.find
    return object_at(find(POOL_KIND, pool) or find(LEGACY_POOL_KIND, pool), "spec")


def _rank(spec: JsonObject) -> object:
    priority = object_at(spec, "serviceAllocation").get("priority", 0)
    return spec.get("autoAssign", True), "serviceAllocation" in spec, priority


def _selects_no_namespace(state: Decisions, pool: PoolName | None) -> bool:
    if pool is None or not array_at(_spec(state, pool), "serviceAllocation", "namespaceSelectors"):
        return False
    pin = state.pools.pools.pools[pool].allocation
    return pin is not None and pin.namespaces == frozenset()
