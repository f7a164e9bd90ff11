"""Suggests changes to a Service that would get it an address.

Each change is first simulated with the controller's allocation code, to check that it works.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.configuration import is_advertised, unadvertised
from ferrolb.diagnostics.report import at_a_cost
from ferrolb.model import Annotation, Pool, Service

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ferrolb.diagnostics.snapshot import Decisions

GIVES_UP_ADDRESS: Final = "gives up the address that it asks for"

_MAX_TRIED: Final = 200
"""The most candidate edits that are simulated to find one that gets a Service an address."""


@dataclass(frozen=True, slots=True)
class Edit:
    """A suggested change to a Service: its result, its kubectl commands, and its drawbacks."""

    service: Service
    do: tuple[str, ...] = ()
    costs: tuple[str, ...] = ()

    @property
    def lines(self) -> tuple[str, ...]:
        """The edit's kubectl commands; if it has drawbacks, commented out below a warning."""
        if not self.costs:
            return self.do
        return at_a_cost(f"this {' and '.join(dict.fromkeys(self.costs))}", *self.do)

    def annotated(self, name: Annotation, value: str | None) -> Edit:
        """Return this edit extended to set an annotation on the Service.

        A `value` of None removes both its `metallb.io/` and its `metallb.universe.tf/` form.
        """
        old = self.service.annotations
        kept = {key: text for key, text in old.items() if key not in {name.stable, name.legacy}}
        added = {} if value is None else {self.service.annotation_name(name): value}
        if kept | added == old:
            return self
        changes = {key: None for key in old if key not in kept} | added
        line = kubectl.set_metadata("annotate", kubectl.ref_of(self.service), changes)
        return Edit(replace(self.service, annotations=kept | added), (*self.do, line), self.costs)

    def labelled(self, labels: Mapping[str, str]) -> Edit:
        """Return this edit extended to set labels on the Service."""
        if not labels:
            return self
        line = kubectl.set_metadata("label", kubectl.ref_of(self.service), labels)
        service = replace(self.service, labels={**self.service.labels, **labels})
        edit = Edit(service, (*self.do, line), self.costs)
        is_new = labels.keys().isdisjoint(self.service.labels)
        return edit if is_new else edit.costing("changes a label that others may select it by")

    def without_field(self) -> Edit:
        """Return this edit extended to remove `spec.loadBalancerIP`."""
        if not self.service.load_balancer_ip:
            return self
        line = kubectl.patch_spec(kubectl.ref_of(self.service), {"loadBalancerIP": None})
        return Edit(replace(self.service, load_balancer_ip=""), (*self.do, line), self.costs)

    def without_address(self) -> Edit:
        """Return this edit extended to remove the request for a specific address."""
        edit = self.without_field().annotated(Annotation.LOAD_BALANCER_IPS, None)
        return self if edit is self else edit.costing(GIVES_UP_ADDRESS)

    def to_pool(self, name: str | None) -> Edit:
        """Return this edit extended to request the named pool; None removes the request."""
        edit = self.annotated(Annotation.ADDRESS_POOL, name)
        if edit is self or not self.service.annotation(Annotation.ADDRESS_POOL):
            return edit
        return edit.costing("gives up the pool that it asks for")

    def costing(self, cost: str) -> Edit:
        """Return this edit with one more drawback; the user is warned with "this <cost>"."""
        return replace(self, costs=(*self.costs, cost))

    def careful(self) -> Edit:
        """Return this edit with a warning that the Service's address, if any, may change."""
        if not self.service.ingress:
            return self
        return self.costing("may replace the address that its clients know")


def first_working(decisions: Decisions, edits: Iterable[Edit]) -> tuple[str, ...]:
    """Return the commands of the first edit that gets a Service an address, ideally advertised."""
    fallback: tuple[str, ...] = ()
    for edit in islice(edits, _MAX_TRIED):
        # under another name, so that the trial leaves the Service's own addresses alone
        key = edit.service.key._replace(name="")
        pool = decisions.assigner.decide(replace(edit.service, key=key, ingress=())).pool
        if pool is not None and edit.do:
            if is_advertised(decisions, pool):
                return edit.careful().lines
            advertised = replace(edit, do=(*edit.do, *unadvertised(decisions, pool).do[:1]))
            fallback = fallback or advertised.careful().lines
    return fallback


def usual_edits(decisions: Decisions, service: Service) -> Iterator[Edit]:
    """Yield candidate edits for a Service that was refused an address, the least invasive first."""
    pools = {
        name: pool
        for name, pool in decisions.pools.pools.pools.items()
        if admits_namespace(pool, service)
    }
    for start in (Edit(service), Edit(service).without_address()):
        yield start
        for pool in pools.values():
            if pool.allocation is not None:
                yield start.labelled(
                    kubectl.labels_to_add(pool.allocation.service_selectors, service.labels)
                )
        yield start.to_pool(None)
        yield from map(start.to_pool, pools)


def admits_namespace(pool: Pool, service: Service) -> bool:
    """Return whether the pool is not reserved for other namespaces than the Service's."""
    pin = pool.allocation
    return pin is None or pin.namespaces is None or service.key.namespace in pin.namespaces
