"""The verdicts on all Services, and their doubts as findings, for `status` and the web page."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain.backends import are_backends_unread
from ferrolb.diagnostics.explain.catalogue import Kind, of_requests, of_services
from ferrolb.diagnostics.explain.service import diagnose
from ferrolb.diagnostics.explain.service_counts import State
from ferrolb.diagnostics.explain.unanswered import unanswered_probes
from ferrolb.diagnostics.explain.verdict import DOUBTS, Health, Verdict, judge
from ferrolb.diagnostics.report import Severity, advice, command, count_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.explain.clients import Connection
    from ferrolb.diagnostics.explain.service_counts import ServiceCounts
    from ferrolb.model import JsonObject, ServiceKey


class Verdicts:
    """Judges the Services that `ServiceCounts` examines. In a large cluster, that is not all."""

    def __init__(
        self,
        service_counts: ServiceCounts,
        *,
        connections: Mapping[ServiceKey, Connection] | None = None,
        ignore: Collection[str] = (),
    ) -> None:
        service_counts.examine()
        self.service_counts = service_counts
        self._snapshot = service_counts.examination.decisions.snapshot
        self._connections = connections or {}
        self.by_service = {key: self._judge(key, ignore) for key in service_counts.diagnoses}

    def of_announced(self) -> Counter[Health]:
        """Return how many of the announced Services have each verdict."""
        return Counter(
            verdict.health
            for key, verdict in self.by_service.items()
            if self.service_counts.states[key] is State.SERVED
        )

    @property
    def are_faultless(self) -> bool:
        """Whether no Service is failing or in doubt."""
        return all(verdict.health is Health.NO_FAULT for verdict in self.by_service.values())

    def doubts(self) -> Iterator[Finding]:
        """Yield a remark for each group of Services with the same doubt."""
        groups: dict[object, dict[ServiceKey, Finding]] = {}
        for key, verdict in self.by_service.items():
            if doubt := verdict.doubt:
                kind = (doubt.entry, *doubt.names(Kind.NODE), self._may_admit_only_clients(key))
                groups.setdefault(kind, {})[key] = doubt
        yield from sorted(map(_summary, groups.values()), key=lambda each: DOUBTS.index(each.code))
        reached = (key for key, connection in self._connections.items() if connection.is_proof)
        yield from unanswered_probes(self.service_counts.examination, {*reached, *self.by_service})

    def is_weak(self, finding: Finding) -> bool:
        """Return whether a finding is a remark or doubt that healthy Services often get."""
        if finding.entry is of_services.PAIR_APART:
            return True
        if finding.code != of_requests.PROBES_UNANSWERED.code:
            return False
        names = {*finding.names(Kind.SERVICE)}
        keys = (key for key in self._snapshot.services if str(key) in names)
        return all(map(self._may_admit_only_clients, keys))

    def gaps(self) -> Iterator[str]:
        """Yield phrases for what `explain` would know, and these verdicts do not."""
        if unexamined := len(self.service_counts.states) - len(self.by_service):
            yield f"the state of {count_of(unexamined, 'Service')}, which ferrolb explain can show"
        services = (self._snapshot.services[key] for key in self.by_service)
        if unread := sum(are_backends_unread(self._snapshot, service) for service in services):
            yield f"the Pods of {count_of(unread, 'Service')}, which ferrolb explain reads"

    def as_json(self) -> JsonObject:
        """Return each examined Service's health."""
        return {str(key): verdict.health.value for key, verdict in self.by_service.items()}

    def _judge(self, key: ServiceKey, ignore: Collection[str]) -> Verdict:
        examination = self.service_counts.examination
        found = self.service_counts.diagnoses[key]
        tried = [self._connections[key]] if key in self._connections else []
        if tried and not tried[0].error:  # a success may disprove findings
            found = diagnose(examination, found.service, tried)
        return judge(examination, found, connections=tried, ignore=ignore)

    def _may_admit_only_clients(self, key: ServiceKey) -> bool:
        """Return whether a policy that admits all clients is the likely cause of silent probes.

        Only with `externalTrafficPolicy: Local` can a policy tell clients from probing nodes.
        """
        diagnoses = self.service_counts.diagnoses
        findings = diagnoses[key].findings if key in diagnoses else ()
        has_odd_port = any(each.entry is of_services.TARGET_PORT_NOT_DECLARED for each in findings)
        return self._snapshot.services[key].is_local and not has_odd_port


def is_doubt(finding: Finding) -> bool:
    """Return whether a finding of `status` is one of `Verdicts.doubts`."""
    return finding.severity is Severity.OK and finding.code in DOUBTS


def _summary(doubts: Mapping[ServiceKey, Finding]) -> Finding:
    key, first = next(iter(doubts.items()))
    opening = f"{key} is in doubt:"
    if len(doubts) > 1:
        opening = f"{len(doubts)} Services are in doubt, such as {key}:"
    return replace(
        first.after(opening, is_name=True),
        do=(advice("on a client:"), command("ferrolb", "explain", "service", key, "--connect")),
        objects=frozenset().union(*(doubt.objects for doubt in doubts.values())),
    )
