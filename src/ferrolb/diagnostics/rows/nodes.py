"""The rows of the nodes."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain import explain_node, node_obstacle
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.rows.order import address_order

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.diagnostics.explain import Examination
    from ferrolb.diagnostics.report import Answer
    from ferrolb.diagnostics.rows.services import ServiceRow
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import JsonObject, NodeName


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeRow:
    """A node, whether it may announce, and what it announces."""

    name: NodeName
    version: str
    """That of its speaker, if it reports."""
    services: Sequence[ServiceRow]
    state: str
    answer: Answer
    """That of `explain node`."""

    @property
    def addresses(self) -> list[str]:
        """The addresses of its Services."""
        return sorted({ip for row in self.services for ip in row.addresses}, key=address_order)

    def as_json(self) -> JsonObject:
        """Return the item of `ferrolb get nodes`."""
        has_fault = self.answer.severity is not Severity.OK
        return {
            "name": self.name,
            "version": self.version,
            "services": [str(row.key) for row in self.services],
            "state": self.state,
            "code": str(self.answer.code) if has_fault else "",
            "why": self.answer.verdict if has_fault else "",
        }


def services_by_node(services: Iterable[ServiceRow]) -> dict[str, list[ServiceRow]]:
    """Return the Services that each node announces."""
    found: dict[str, list[ServiceRow]] = {}
    for row in services:
        for node in row.nodes:
            found.setdefault(node, []).append(row)
    return found


def node_row(examination: Examination, name: NodeName, services: Sequence[ServiceRow]) -> NodeRow:
    """Return the row of a node that announces `services`."""
    decisions = examination.decisions
    answer = explain_node(examination, name)
    facts = decisions.facts.get(name)
    return NodeRow(
        name=name,
        version=facts.version if facts else "",
        services=services,
        state=_state(decisions, name, answer.severity),
        answer=answer,
    )


def _state(decisions: Decisions, name: NodeName, severity: Severity) -> str:
    if severity is Severity.UNKNOWN:
        return "unknown"
    if node_obstacle(decisions, name):
        return "cannot announce"
    if severity is not Severity.OK:
        return "failing" if severity is Severity.ERROR else "in doubt"
    return "in maintenance" if decisions.view.maintenance_of(name) else "may announce"
