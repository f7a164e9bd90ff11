"""The state kept between reconciliations of a Service, such as the warnings already reported."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.model import Reason

if TYPE_CHECKING:
    from ferrolb.decisions.assign.decision import Decision
    from ferrolb.model import EventNote, IPAddress, PoolName, Service


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceRecord:
    """A Service's requested pool, warnings and unmet needs, as of its last reconciliation."""

    wanted_pool: PoolName | None = None
    depends_on_config: bool = False
    """Whether a change to any pool may affect the Service.

    That is so if it lacks addresses, keeps them only provisionally (as while its pool is invalid),
    or has `externalIPs`.
    """
    standing_events: tuple[EventNote, ...] = ()
    duplicates: frozenset[IPAddress] = frozenset()
    """Addresses that are still in the Service's status, although they belong to another Service.

    They are remembered so that the metric of resolved duplicates counts each conflict only once.
    """
    refused_version: str = ""
    """The Service's resourceVersion when assigning it an address failed; empty after a success.

    If the Service is edited after that, the Warning about the failure is recorded again.
    """
    waits_for_speakers: bool = False
    """Whether the Service lacks some of its addresses until older speakers are upgraded.

    Those speakers cannot announce several addresses of one IP family for a Service.
    """

    def reported_of(self, service: Service) -> tuple[EventNote, ...]:
        """Return the Events about ongoing problems that were already recorded for the Service.

        Return none if it got no address and was edited since, so that the user is warned again.
        """
        is_edited = self.refused_version not in ("", service.resource_version)
        return () if is_edited else self.standing_events


NOTHING_KNOWN: Final = ServiceRecord()

AS_MARKED: Final = frozenset({Reason.FROZEN, Reason.KEPT_FOR_NOW})
"""The assignment results with which a Service's `ip-allocated-from-pool` annotation is left as is.

The Service keeps its addresses for the time being, although that pool may be invalid or gone.
"""


def known_after(service: Service, decision: Decision) -> ServiceRecord:
    """Return what to remember about a Service from this decision until its next reconciliation."""
    verdict = decision.verdict
    lack = decision.verdict.shortfall
    if verdict.reason in (Reason.NOT_LOAD_BALANCER, Reason.NO_CLUSTER_IP):
        return NOTHING_KNOWN
    is_complete = verdict.is_assigned and lack is None and verdict.reason not in AS_MARKED
    is_complete &= verdict.reason is not Reason.BAD_REQUEST
    return ServiceRecord(
        wanted_pool=decision.wanted_pool,
        depends_on_config=not is_complete or bool(service.external_ips),
        standing_events=decision.standing_events,
        duplicates=decision.duplicates,
        refused_version="" if verdict.is_assigned else service.resource_version,
        waits_for_speakers=decision.waits_for_speakers,
    )
