"""Finds FerroLB features in use that would stop working after a return to MetalLB."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.config import (
    ASN_FROM_LABEL,
    BGP_ADVERTISEMENT_KIND,
    L2_ADVERTISEMENT_KIND,
    PEER_KIND,
    POOL_KIND,
    SOURCE_FROM,
    own_annotations,
)
from ferrolb.decisions.ipam import claim_of
from ferrolb.diagnostics.explain.catalogue import Finding, of_migration
from ferrolb.model import (
    ADDRESS_COUNT_ANNOTATION,
    MAINTENANCE_ANNOTATION,
    describe_classes,
    served_classes,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions, Snapshot
    from ferrolb.model import Service

_OURS: Final = "ferrolb.io/"
_ANNOTATED: Final = (POOL_KIND, L2_ADVERTISEMENT_KIND, BGP_ADVERTISEMENT_KIND, PEER_KIND)
KINDS: Final = ("Service", "Node", *_ANNOTATED)
"""The kinds that must be readable to find everything that a return to MetalLB would break."""

_WITHOUT_NODE_VALUES: Final = {
    ASN_FROM_LABEL: "all use myASN",
    SOURCE_FROM: "connect from the address that the kernel chooses",
}


def losses(decisions: Decisions) -> Iterator[Finding]:
    """Yield findings for extra addresses, classes and annotations that MetalLB does not support."""
    snapshot = decisions.snapshot
    view = decisions.view
    services = [
        service for _, service in sorted(snapshot.services.items()) if service.is_load_balancer
    ]
    if several := [
        service.key
        for service in services
        if view.handles(service)
        and len(ips := addresses_of(service)) > len({ip.version for ip in ips})
    ]:
        yield of_migration.SEVERAL_ADDRESSES(service=several, annotation=ADDRESS_COUNT_ANNOTATION)
    if sharers := [service.key for service in services if _needs_opt_in(decisions, service)]:
        yield of_migration.SHARED_ACROSS_PODS(service=sharers)
    classes = served_classes(snapshot.installation.lb_class)
    if classes[1:]:
        yield of_migration.SEVERAL_CLASSES(classes=describe_classes(classes))
    for name, objects in sorted(_objects_by_annotation(snapshot).items()):
        if effect := _WITHOUT_NODE_VALUES.get(name):
            yield of_migration.NODE_VALUES_LOST(annotation=name, objects=objects, effect=effect)
        else:
            yield of_migration.ANNOTATION_LOST(annotation=name, objects=objects)


def _needs_opt_in(decisions: Decisions, service: Service) -> bool:
    """Return whether a Service shares its address with one of another policy or other Pods."""
    if not service.shares_with_other_pods:
        return False
    partners = (decisions.snapshot.services[key] for key in decisions.sharers.partners(service.key))
    return len({claim_of(sharer).terms.backend for sharer in (service, *partners)}) > 1


def _objects_by_annotation(snapshot: Snapshot) -> dict[str, list[str]]:
    """Return the objects that have each of FerroLB's own annotations."""
    found = defaultdict(list)
    for kind in _ANNOTATED:
        for obj in snapshot.own(kind):
            for name in own_annotations(obj):
                found[name].append(f"{kind}/{text_at(obj, 'metadata', 'name')}")
    for key, service in sorted(snapshot.services.items()):
        for name in service.annotations:
            found[name].append(str(key))
    for node in sorted(name for name, node in snapshot.nodes.items() if node.is_in_maintenance):
        found[MAINTENANCE_ANNOTATION].append(f"Node/{node}")
    return {name: objects for name, objects in found.items() if name.startswith(_OURS)}
