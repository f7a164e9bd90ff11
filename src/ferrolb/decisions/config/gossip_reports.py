"""Compares the speakers' reports of the gossip: a blocked port, a dead node, no API server."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import datetime

    from ferrolb.decisions.config.facts import NodeFacts, UnreachedFacts

_ALIVE: Final = timedelta(seconds=20)
"""For how long a report proves that its speaker runs. Others take up to 17 s to correct theirs."""


class FilteredPath(NamedTuple):
    """A speaker answers another's pings by only one protocol."""

    source: str
    target: str
    blocked: str
    """The other protocol: "TCP" or "UDP"."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GossipGaps:
    """Blocked gossip paths and probably dead nodes, among speakers whose Pods are ready."""

    blocked: tuple[tuple[str, str], ...]
    """Pairs of running speakers, by node; the first does not reach the second."""
    silent: frozenset[str]
    """Nodes that are probably dead: other speakers have lost contact with them.

    A node that itself reports unreachable speakers is not among them, if that report is a sign of
    life. An earlier report about a third node is none.
    """
    dead: frozenset[str] = frozenset()
    """Those of `silent` whose kernel does not answer either."""
    filtered: tuple[FilteredPath, ...] = ()
    without_api: frozenset[str] = frozenset()
    """Nodes whose speakers gossip, but cannot reach the API server. Their own reports are old."""
    outdated: frozenset[str] = frozenset()
    """Nodes whose reports are from a time when they were cut off, as later reports show."""


def gossip_gaps(facts: Mapping[str, NodeFacts], now: datetime | None = None) -> GossipGaps:
    """Find blocked gossip paths and dead nodes in the facts of speakers whose Pods are ready."""
    reports = [
        (node, other)
        for node, own in facts.items()
        for other in own.unreached
        if other.node in facts and _concerns_this_run(other, own, facts[other.node])
    ]
    reporting = {node for node, _ in reports}
    outdated = frozenset(
        node
        for node, other in reports
        if other.node not in reporting and _is_disproved(other, facts[node], facts[other.node], now)
    )
    alive = reporting & _with_signs_of_life(reports, facts)
    reports = [(node, other) for node, other in reports if node not in outdated]
    dead = frozenset(each.node for _, each in reports if each.is_node_silent) - alive
    silent = dead.union(each.node for _, each in reports if each.was_member) - alive
    blocked = sorted(
        (node, unreached.node) for node, unreached in reports if unreached.node not in silent
    )
    running = facts.keys() - silent
    without_api = _nodes_without_api({node: facts[node] for node in running}, now) - silent
    paths = (
        path for node in running - without_api - outdated for path in _filtered_paths(facts[node])
    )
    return GossipGaps(
        blocked=tuple(blocked),
        silent=silent,
        dead=dead,
        filtered=tuple(sorted(path for path in paths if path.target not in silent)),
        without_api=without_api,
        outdated=outdated,
    )


def _with_signs_of_life(
    reports: Sequence[tuple[str, UnreachedFacts]], facts: Mapping[str, NodeFacts]
) -> set[str]:
    """Return the missed nodes that miss the reporter too, or have written since they are missed."""
    pairs = {(node, claim.node) for node, claim in reports}
    return {
        claim.node
        for node, claim in reports
        if (claim.node, node) in pairs
        or facts[claim.node].written >= (claim.since or facts[node].written)
    }


def _concerns_this_run(claim: UnreachedFacts, own: NodeFacts, other: NodeFacts) -> bool:
    """Return False for a speaker that was missed before its start, and may not have joined yet."""
    return other.started <= max(claim.since or own.written, own.written - _ALIVE)


def _is_disproved(
    claim: UnreachedFacts, own: NodeFacts, other: NodeFacts, now: datetime | None
) -> bool:
    """Return whether a speaker that is said to be gone has written a report since, and lately."""
    is_gone = claim.was_member or claim.is_node_silent
    return is_gone and _has_written(other, since=claim.since or own.written, now=now or own.written)


def _has_written(report: NodeFacts, *, since: datetime, now: datetime) -> bool:
    return report.written > since and now - report.written < _ALIVE


def _nodes_without_api(facts: Mapping[str, NodeFacts], now: datetime | None) -> frozenset[str]:
    """Return the speakers that are said to lack the API server, and have not written since.

    The reporter may have ended, and so cannot take its claim back. Nor can a speaker without the
    API server, so the newest report is read first.
    """
    found: set[str] = set()
    for own in sorted(facts.values(), key=lambda own: (own.written, own.node), reverse=True):
        if own.gossip and own.node not in found:
            found.update(
                node
                for node in own.gossip.nodes_without_api
                if node not in facts
                or not _has_written(facts[node], since=own.written, now=now or own.written)
            )
    return frozenset(found)


def _filtered_paths(own: NodeFacts) -> Iterator[FilteredPath]:
    if own.gossip:
        yield from (FilteredPath(own.node, node, "TCP") for node in own.gossip.nodes_without_tcp)
        yield from (FilteredPath(own.node, node, "UDP") for node in own.gossip.nodes_without_udp)
