"""Adoption: fills the allocator from the Services' statuses, before anything is assigned.

It runs at the start, and again after a lost connection. The statuses are authoritative: an earlier
decision is kept only if no status contradicts it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.assign.decision import Pass
from ferrolb.decisions.ipam import claim_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import PoolSet, Service


def is_settled(service: Service, allocator: Allocator) -> bool:
    """Return whether the allocation matches the Service's status, ports and sharing key."""
    held = allocator.allocations.get(service.key)
    if allocator.leaving(service.key):
        return False
    if held is None:
        return not service.addresses_in_status
    is_shown = set(held.ips) == set(service.addresses_in_status)
    return is_shown and held.terms == claim_of(service).terms


def adopt_all(
    services: Iterable[Service], allocator: Allocator, pools: PoolSet, *, is_patient: bool
) -> None:
    """Reset the allocations of these Services to the addresses in their statuses.

    If two show one address and may not share it, its previous holder wins, else the older Service,
    else the smaller uid. With `is_patient`, a Service provisionally keeps even addresses that the
    pools or sharing rules do not allow it.
    """
    ordered = sorted(services, key=_seniority)
    before = {
        service.key: held.ips
        for service in ordered
        if (held := allocator.allocations.get(service.key))
    }
    kept = {
        service.key
        for service in ordered
        if set(service.addresses_in_status) & set(before.get(service.key, ()))
    }
    # the removal of these addresses was decided already: it gets no second delay
    losing = {
        service.key
        for service in ordered
        if set(service.addresses_in_status) & set(allocator.leaving(service.key))
    }
    ordered.sort(key=lambda service: service.key not in kept)
    for service in ordered:
        allocator.unassign(service.key)
        allocator.set_leaving(service.key, ())
    rest = [
        service
        for service in ordered
        if not (service.addresses_in_status and Pass(service, allocator, pools).adopt())
    ]
    for service in rest:
        if is_patient and service.addresses_in_status and service.key not in losing:
            Pass(service, allocator, pools).adopt_provisionally()
    for service in rest:
        if service.key in before and service.key not in allocator.allocations:
            allocator.assign(claim_of(service), before[service.key])  # a refusal changes nothing


def _seniority(service: Service) -> tuple[bool, float, str]:
    created = service.created
    return (created is None, created.timestamp() if created is not None else 0.0, service.uid)
