"""Compares the speakers' reports of the gossip: a blocked port, or a dead node."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.decisions.config.facts import NodeFacts


@dataclass(frozen=True, slots=True, kw_only=True)
class GossipGaps:
    """Blocked gossip paths and probably dead nodes, among speakers whose Pods are ready."""

    blocked: tuple[tuple[str, str], ...]
    """Pairs of running speakers, by node; the first does not reach the second."""
    silent: frozenset[str]
    """Nodes that are probably dead: other speakers have lost contact with them.

    A node that itself reports unreachable speakers is alive, and so is not among them.
    """


def gossip_gaps(facts: Mapping[str, NodeFacts]) -> GossipGaps:
    """Find blocked gossip paths and dead nodes in the facts of speakers whose Pods are ready."""
    reports = [
        (node, other)
        for node, own in facts.items()
        for other in own.unreached
        # a report from before the other's start concerns its previous run
        if other.node in facts and facts[other.node].started <= own.written
    ]
    reporting = {node for node, _ in reports}
    silent = (
        frozenset(unreached.node for _, unreached in reports if unreached.was_member) - reporting
    )
    blocked = sorted(
        (node, unreached.node) for node, unreached in reports if unreached.node not in silent
    )
    return GossipGaps(blocked=tuple(blocked), silent=silent)
