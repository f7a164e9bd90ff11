"""Checks whether the addresses that Services have now will stay, and are looked after."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.config import POOL_KIND
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_migration, of_services
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.diagnostics.explain.pending import can_decide
from ferrolb.diagnostics.report import name_some
from ferrolb.diagnostics.snapshot import losses_at_start
from ferrolb.model import describe_classes

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions, StatusChange
    from ferrolb.model import PoolName, ServiceKey


def address_changes(change: StatusChange) -> Finding:
    """Return the finding that a starting controller would take addresses from a Service."""
    return of_migration.ADDRESS_CHANGES(
        service=change.service.key,
        ref=kubectl.ref_of(change.service),
        held=change.lost,
        then=name_some(change.outcome.addresses) or "no address",
        why=f": {change.why}",
    )


def _losses(decisions: Decisions) -> Iterator[Finding]:
    installation = decisions.snapshot.installation
    is_running = not installation.is_metallb and any(
        pod.is_ready for pod in installation.controllers
    )
    for change in losses_at_start(decisions) if can_decide(decisions.snapshot) else ():
        # a status that a running controller has not marked is reported as another load balancer's
        if change.service.allocated_from or not is_running:
            yield address_changes(change)


def _forgotten_classes(decisions: Decisions) -> Iterator[Finding]:
    """Yield a finding for each class that is not served, but has addresses of a pool."""
    view = decisions.view
    installation = decisions.snapshot.installation
    knows_classes = installation.controllers or installation.speakers or decisions.facts
    found: dict[tuple[str, PoolName], list[ServiceKey]] = {}
    for key, service in decisions.snapshot.services.items():
        if view.announces(service) or key in decisions.refused_guests:
            continue
        ips = addresses_of(service) if knows_classes or not service.allocated_from else ()
        pool = view.index.pool_of(ips) if ips else None
        if pool and not all(map(view.pools.pools[pool].rules.excludes, ips)):
            found.setdefault((service.load_balancer_class or "", pool), []).append(key)
    for (name, pool), keys in sorted(found.items()):
        yield of_services.CLASS_FORGOTTEN(
            service=sorted(keys), pool=pool, classes=describe_classes([name])
        )


KEPT_ADDRESSES: Final = Check("present addresses", _losses, (POOL_KIND, "Service"))
SERVED_CLASSES: Final = Check("classes", _forgotten_classes, (POOL_KIND, "Service"))
