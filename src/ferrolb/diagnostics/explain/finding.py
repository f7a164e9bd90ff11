"""Merges equal findings of several nodes, and turns findings into a command's output."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.config import explain_name
from ferrolb.diagnostics.explain.catalogue import Finding, of_answers
from ferrolb.diagnostics.report import Answer, Cause, name_some

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import NodeName


@dataclass(frozen=True, slots=True, kw_only=True)
class Announcement:
    """How layer 2 or BGP announces a Service: by which nodes, and with which problem."""

    summary: str = ""
    """Where the Service is announced, as in "by node-1 on eth0"; empty if no node was seen to."""
    nodes: tuple[NodeName, ...] = ()
    problem: Finding | None = None
    remark: Finding | None = None
    """What needs attention, but affects no client in this case."""
    is_ruled_out: bool = False
    """Whether no node may announce by this protocol; that may be intended if the other works."""
    causes: tuple[Cause, ...] = ()
    places: Mapping[str, tuple[NodeName, ...]] = field(default_factory=dict)
    """On layer 2, the announcing nodes of each address."""


def not_found(kind: str, name: str, existing: Collection[str] = ()) -> Answer:
    """Return a command's result saying that the requested object does not exist."""
    found = of_answers.NOT_FOUND(kind=kind, name=name)
    hint = explain_name(name, existing)
    return Answer(
        severity=found.severity,
        code=found.code,
        verdict=f"{found.text}.",
        causes=(Cause("", hint),) if hint else (),
    )


def answer_of(
    found: Finding, snapshot: Snapshot, opening: str, more: Iterable[Cause] = ()
) -> Answer:
    """Turn a finding into a diagnostic command's result, with its severity, causes and remedy.

    The result's headline is `opening` followed by the finding's text. `more` are further causes.
    """
    return Answer(
        severity=found.severity,
        code=found.code,
        verdict=f"{opening} {found.text}" + ("" if found.text.endswith(("?", ".")) else "."),
        causes=(*found.causes, *more),
        do=found.do,
        unknown=tuple(sorted(set(snapshot.unread.values()))),
    )


def as_sentence(found: Finding) -> str:
    """Return a finding's text with a full stop, capitalized unless it begins with a name."""
    text = found.text
    if not found.begins_with_name:
        text = text[0].upper() + text[1:]
    return text if text.endswith(("?", ".")) else f"{text}."


class NodeGroup(NamedTuple):
    """Nodes for which the same problem was diagnosed, and one finding that stands for them all.

    It is the first node's finding, extended to the Kubernetes objects that any of them concerns.
    """

    nodes: list[str]
    finding: Finding

    def as_finding(self) -> Finding:
        """Return the nodes' common finding, with "on NODES" before its text."""
        return self.finding.after(f"on {name_some(self.nodes)}")

    def as_cause(self) -> Cause:
        """Return one output line that names the nodes and their common finding."""
        return self.finding.as_cause(name_some(self.nodes))


def group_by_nodes(findings: Iterable[tuple[str, Finding | None]]) -> list[NodeGroup]:
    """Group the nodes whose findings have the same text, in the order of their first node."""
    groups: dict[tuple[str, str], list[tuple[str, Finding]]] = {}
    for node, finding in findings:
        if finding is not None:
            groups.setdefault((finding.code, finding.text), []).append((node, finding))
    return [
        NodeGroup(
            sorted({node for node, _ in members}),
            replace(
                members[0][1],
                objects=frozenset(
                    concerned for _, finding in members for concerned in finding.objects
                ),
            ),
        )
        for members in groups.values()
    ]


def on_nodes(findings: Iterable[tuple[str, Finding | None]]) -> list[Finding]:
    """Merge equal findings of several nodes into one each, whose text names the nodes."""
    return [group.as_finding() for group in group_by_nodes(findings)]


def by_nodes(findings: Mapping[NodeName, Finding]) -> tuple[Cause, ...]:
    """Return one line of command output for each group of nodes with the same finding."""
    return tuple(group.as_cause() for group in group_by_nodes(sorted(findings.items())))


def time_of(moment: datetime) -> str:
    """Format a time like `Dec 24 03:14 UTC`."""
    return f"{moment.astimezone(UTC):%b %d %H:%M} UTC"


def age_s(snapshot: Snapshot, timestamp: str) -> float | None:
    """Return a timestamp's age in seconds when the snapshot was taken; None if unknown."""
    try:
        return (
            (snapshot.now - datetime.fromisoformat(timestamp)).total_seconds()
            if snapshot.now
            else None
        )
    except ValueError, TypeError:
        return None
