"""The rows of the LoadBalancer Services."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain import Health, State
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.rows.order import natural

if TYPE_CHECKING:
    from ferrolb.diagnostics.explain import Finding, Verdicts
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import JsonObject, Service, ServiceKey

_ANNOUNCED: Final = "announced"
"""The state of a healthy Service; not "works", as no list connects to it."""

NOT_EXAMINED: Final = "not examined"


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceRow:
    """A Service with its addresses, and the nodes that announce them."""

    key: ServiceKey
    addresses: tuple[str, ...]
    ports: tuple[str, ...]
    pool: str
    nodes: tuple[str, ...]
    state: str
    severity: Severity
    """Unknown if the Service was not examined: in a large cluster, only the suspects are."""
    cause: Finding | None
    """The worst problem or doubt."""
    is_unexamined: bool
    """Whether the state is only what the speakers report. Its `why` then says so."""

    def as_json(self) -> JsonObject:
        """Return the item of `ferrolb get services`."""
        return {
            "namespace": self.key.namespace,
            "name": self.key.name,
            "addresses": [*self.addresses],
            "ports": [*self.ports],
            "pool": self.pool,
            "nodes": [*self.nodes],
            "state": self.state,
            "code": str(self.cause.code) if self.cause else "",
            "why": self.cause.text if self.cause else NOT_EXAMINED if self.is_unexamined else "",
        }


def service_rows(verdicts: Verdicts) -> dict[ServiceKey, ServiceRow]:
    """Return a row for each LoadBalancer Service, sorted by namespace and name."""
    services = verdicts.service_counts.examination.decisions.snapshot.services
    return {
        key: _row(verdicts, services[key])
        for key in sorted(services, key=lambda key: (*map(natural, key), key))
        if services[key].is_load_balancer
    }


def _row(verdicts: Verdicts, service: Service) -> ServiceRow:
    counts, key = verdicts.service_counts, service.key
    state = counts.states.get(key)
    verdict = verdicts.by_service.get(key)
    if state is None:
        text = "being deleted" if service.is_being_deleted else "other class"
    elif state is not State.SERVED:
        text = state.label
    elif verdict and verdict.health is not Health.NO_FAULT:
        text = verdict.health.label
    else:
        text = _ANNOUNCED
    return ServiceRow(
        key=key,
        addresses=tuple(map(str, service.addresses_in_status)),
        ports=tuple(map(str, service.ports)),
        pool="" if state is None else pool_of(counts.examination.decisions, service),
        nodes=tuple(sorted(counts.announcers(key), key=natural)) if state is State.SERVED else (),
        state=text,
        severity=verdict.health.tone if verdict else Severity.UNKNOWN,
        cause=verdict.cause if verdict else None,
        is_unexamined=state is not None and verdict is None,
    )


def pool_of(decisions: Decisions, service: Service) -> str:
    """Return the pool of the addresses; the controller's note if it is invalid or unreadable."""
    ips = addresses_of(service)
    return (decisions.view.pool_of(service, ips) or service.allocated_from or "") if ips else ""
