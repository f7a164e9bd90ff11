"""Findings from what speakers report of each other: a blocked gossip port, no API server."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain.catalogue import Finding, of_layer2, of_nodes
from ferrolb.diagnostics.report import Cause, name_some
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.diagnostics.snapshot import Decisions


def without_api(decisions: Decisions, nodes: Collection[str]) -> Finding | None:
    """Return a finding if the speakers of some of these nodes cannot reach the API server."""
    found = sorted(decisions.gaps.without_api.intersection(nodes))
    return of_nodes.SPEAKER_LACKS_API(node=found) if found else None


def one_protocol(decisions: Decisions, nodes: Collection[str]) -> Finding | None:
    """Return a finding if only TCP or only UDP passes between one of these nodes and another."""
    paths = decisions.gaps.filtered
    first = next((path for path in paths if path.source in nodes or path.target in nodes), None)
    if first is None:
        return None
    pairs = [(path.source, path.target) for path in paths if path.blocked == first.blocked]
    involved = sorted({node for pair in pairs for node in pair})
    where = f"among {name_some(involved)}"
    for common in (first.source, first.target):
        if all(common in pair for pair in pairs):
            where = f"between {common} and {name_some(n for n in involved if n != common)}"
    gossip = decisions.facts[NodeName(first.source)].gossip
    return of_layer2.GOSSIP_ONE_PROTOCOL(
        node=involved,
        port=f"port {gossip.port}" if gossip else "the gossip port",
        blocked=first.blocked,
        working="UDP" if first.blocked == "TCP" else "TCP",
        where=where,
        causes=tuple(
            Cause(
                node,
                f"no {first.blocked} answer from {name_some(b for a, b in pairs if a == node)}",
            )
            for node in dict(pairs)
        ),
    )
