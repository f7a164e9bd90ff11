"""The one verdict on a Service that `explain`, `status` and the web page show."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain.catalogue import of_nodes, of_requests, of_services
from ferrolb.diagnostics.explain.checks.check import is_ignored
from ferrolb.diagnostics.explain.clients import is_proven, shuts_out
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.snapshot import NEW_S
from ferrolb.model import Port

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.explain.checks.examination import Examination
    from ferrolb.diagnostics.explain.clients import Connection
    from ferrolb.diagnostics.explain.service import Diagnosis
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import Service

_ON_THE_WAY: Final = (
    of_services.NOT_ASSIGNED_YET.code,
    of_nodes.NOT_ANNOUNCED_YET.code,
    of_services.NO_ENDPOINT.code,
)

DOUBTS: Final = (
    of_nodes.NOT_SERVING.code,
    of_requests.PROBES_UNANSWERED.code,
    of_services.TARGET_PORT_NOT_DECLARED.code,
)
"""The remarks that put an announced Service in doubt, the strongest first.

`nodeNotServing` is a remark if the announcing node was seen to fail only for other addresses.
"""


class Health(StrEnum):
    """Whether a Service's clients get an answer. The exit status follows the severity instead."""

    NO_FAULT = "ok"
    IN_DOUBT = "inDoubt"
    FAILING = "failing"

    @property
    def label(self) -> str:
        """The words in text output; JSON has the value."""
        labels = {Health.NO_FAULT: "no fault found", Health.IN_DOUBT: "in doubt"}
        return labels.get(self, self.value)

    @property
    def tone(self) -> Severity:
        """The severity whose colour and sign it is shown with."""
        tones = {Health.NO_FAULT: Severity.OK, Health.IN_DOUBT: Severity.WARNING}
        return tones.get(self, Severity.ERROR)


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    """A Service's health, and the reason for it."""

    health: Health
    cause: Finding | None
    """The worst problem, or else the strongest doubt that is not ignored."""
    remark: Finding | None
    """What needs attention in a Service without a `cause`, unless it is ignored."""
    doubt: Finding | None
    """The strongest doubt, unless it is failing; an ignored one only if there is no other."""
    opening: str
    """The start of a sentence that ends with the text of a finding."""


def judge(
    examination: Examination,
    found: Diagnosis,
    *,
    connections: Sequence[Connection] = (),
    ignore: Collection[str] = (),
) -> Verdict:
    """Return the verdict on a diagnosed Service.

    It fails if it has an error, or a client that it admits could not connect. It is in doubt if it
    has any other problem, or one of the `DOUBTS` that is neither disproved nor in `ignore`.
    """
    doubts = _doubts(examination, found, connections)
    heeded = [doubt for doubt in doubts if not is_ignored(doubt, ignore)]
    cause = found.problem or next(iter(heeded), None)
    failed = [connection for connection in connections if connection.error]
    has_error = cause is not None and cause.severity is Severity.ERROR
    if is_starting(examination.decisions.snapshot, found):
        health = Health.IN_DOUBT
    elif has_error or any(_is_admitted(found.service, connection) for connection in failed):
        health = Health.FAILING
    else:
        health = Health.IN_DOUBT if cause or failed else Health.NO_FAULT
    opening = found.opening
    if found.nodes:  # otherwise the finding itself says that it is not served
        state = "announced" if health is Health.NO_FAULT else health.label
        opening = f"{found.service.key} is {state}: it has {found.address_list}, but"
    remarks = (
        each
        for each in found.remarks
        if each.severity is not Severity.OK and not is_ignored(each, ignore)
    )
    remark = next(remarks, None) if health is Health.NO_FAULT else None
    doubt = None if health is Health.FAILING else next(iter(heeded or doubts), None)
    return Verdict(health=health, cause=cause, remark=remark, doubt=doubt, opening=opening)


def is_starting(snapshot: Snapshot, found: Diagnosis) -> bool:
    """Return whether a Service is new, and only waits for its Pods, the controller or a speaker."""
    created = found.service.created
    if found.problem is None or snapshot.now is None or created is None:
        return False
    return found.problem.code in _ON_THE_WAY and (snapshot.now - created).total_seconds() < NEW_S


def _is_admitted(service: Service, connection: Connection) -> bool:
    return connection.source is None or not shuts_out(service, connection.source)


def _doubts(
    examination: Examination, found: Diagnosis, connections: Sequence[Connection]
) -> list[Finding]:
    if not found.nodes:
        return []
    disproved = set[str]()
    if is_proven(connections):
        disproved.add(of_nodes.NOT_SERVING.code)
    if _answers_on_undeclared_port(examination, found, connections):
        disproved.add(of_services.TARGET_PORT_NOT_DECLARED.code)
    remarks = [finding for finding in found.findings if finding.severity is Severity.OK]
    codes = [code for code in DOUBTS if code not in disproved]
    return [remark for code in codes for remark in remarks if remark.code == code]


def _answers_on_undeclared_port(
    examination: Examination, found: Diagnosis, connections: Sequence[Connection]
) -> bool:
    """Return whether the Pods' list of ports is incomplete, so that it shows nothing."""
    undeclared = {
        finding.values["port"]
        for finding in found.findings
        if finding.entry is of_services.TARGET_PORT_NOT_DECLARED
    }
    connected = {Port("TCP", each.port) for each in connections if not each.error}
    return any(
        port in connected or examination.probes.is_answered(ip, port)
        for port in found.service.ports
        if port in undeclared
        for ip in addresses_of(found.service)
    )
