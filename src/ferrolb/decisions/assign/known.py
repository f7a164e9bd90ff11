"""The state kept between reconciliations of a Service, such as the warnings already reported."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.model import Reason

if TYPE_CHECKING:
    from ferrolb.decisions.assign.decision import Decision
    from ferrolb.model import EventNote, IPAddress, PoolName, Service


@dataclass(frozen=True, slots=True, kw_only=True)
class Known:
    """A Service's requested pool, warnings and unmet needs, as of its last reconciliation."""

    wanted_pool: PoolName | None = None
    depends_on_config: bool = False
    """Any change of the pools may matter: it lacks addresses, is frozen, or has external IPs."""
    standing_events: tuple[EventNote, ...] = ()
    duplicates: frozenset[IPAddress] = frozenset()
    """Duplicate addresses that the metric has counted and that are still in the status."""
    refused_version: str = ""
    """The Service's resourceVersion when it got no address; an edit repeats the warning."""
    waits_for_speakers: bool = False
    """The Service gets further addresses once all speakers can announce several."""

    def reported_of(self, service: Service) -> tuple[EventNote, ...]:
        """Return the lasting warnings already reported; none if a refused Service was edited."""
        is_edited = self.refused_version not in ("", service.resource_version)
        return () if is_edited else self.standing_events


NOTHING_KNOWN: Final = Known()

AS_MARKED: Final = frozenset({Reason.FROZEN, Reason.KEPT_FOR_NOW})
"""Reasons for which a Service keeps its pool annotation, although that pool may be gone."""


def known_after(service: Service, decision: Decision) -> Known:
    """Return the requested pool, warnings and unmet needs to keep until the next reconciliation."""
    verdict, lack = decision.verdict, decision.verdict.shortfall
    if verdict.reason in (Reason.NOT_LOAD_BALANCER, Reason.NO_CLUSTER_IP):
        return NOTHING_KNOWN
    is_complete = verdict.is_assigned and lack is None and verdict.reason not in AS_MARKED
    return Known(
        wanted_pool=decision.wanted_pool,
        depends_on_config=not is_complete or bool(service.external_ips),
        standing_events=decision.standing_events,
        duplicates=decision.duplicates,
        refused_version="" if verdict.is_assigned else service.resource_version,
        waits_for_speakers=decision.waits_for_speakers,
    )
