"""Narrows the status to what concerns the Services of one namespace."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain.catalogue import Kind

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.explain.service_counts import ServiceCounts
    from ferrolb.model import PoolName


def concerning_team(service_counts: ServiceCounts, findings: Iterable[Finding]) -> list[Finding]:
    """Return the findings that name one of the counted Services, or that their diagnoses have."""
    if not service_counts.namespace:
        return [*findings]
    names = {str(key) for key in service_counts.states}
    objects: dict[str, set[tuple[Kind, str]]] = {}
    for diagnosis in service_counts.diagnoses.values():
        for finding in diagnosis.findings:
            objects.setdefault(finding.code, set()).update(finding.objects)

    def is_relevant(finding: Finding) -> bool:
        if services := finding.names(Kind.SERVICE):
            return not names.isdisjoint(services)
        own = objects.get(finding.code)
        return own is not None and not (finding.objects and finding.objects.isdisjoint(own))

    return [*filter(is_relevant, findings)]


def pools_of_team(service_counts: ServiceCounts) -> list[PoolName]:
    """Return the pools from which the counted Services have addresses; without a namespace, all."""
    decisions = service_counts.examination.decisions
    if not service_counts.namespace:
        return [*decisions.view.pools.pools]
    services = (decisions.snapshot.services[key] for key in service_counts.states)
    pools = (decisions.view.index.pool_of(ips) for ips in map(addresses_of, services) if ips)
    return sorted({*filter(None, pools)})
