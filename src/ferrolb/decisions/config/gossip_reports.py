"""Compares the speakers' reports of the gossip: a blocked port, a dead node, no API server."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import datetime

    from ferrolb.decisions.config.facts import NodeFacts

_CORRECTED: Final = timedelta(seconds=20)
"""Within this time, a running speaker takes back what is no longer true. It needs up to 17 s."""

_NOTICED: Final = timedelta(seconds=60)
"""Within this time, Kubernetes marks the Pods of a dead node as not ready. It needs about 50 s."""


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
    unconfirmed: frozenset[tuple[str, str]] = frozenset()
    """Those of `blocked` whose second speaker denies it, or says nothing and may have stopped."""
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
    reports = _Reports(facts, now)
    refuted = {claim for claim in reports.absences if not reports.is_current(claim)}
    # whoever has missed a speaker that kept running may have been cut off itself
    wrong = [claim for claim in refuted if facts[claim.about].started <= claim.since]
    outdated = frozenset(claim.by for claim in wrong)
    discredited = {claim.by for claim in wrong if not facts[claim.about].was_isolated}
    absences = {
        claim: details
        for claim, details in reports.absences.items()
        if claim not in refuted and claim.by not in discredited
    }
    pairs = {(claim.by, claim.about) for claim in absences}
    answered = {
        claim
        for claim in absences
        if (claim.about, claim.by) in pairs or reports.holds_until(claim.about) >= claim.since
    }
    alive = {claim.about for claim in answered} & {claim.by for claim in reports.absences}
    dead = frozenset(each.node for each in absences.values() if each.is_node_silent) - alive
    silent = dead.union(each.node for each in absences.values() if each.was_member) - alive
    # a speaker that misses others has trouble with the gossip, so its word does not clear it
    troubled = {by for by, _ in pairs}
    disputed = {
        (claim.by, claim.about)
        for claim in refuted
        if claim.about in troubled and claim.by in outdated - silent
    }
    blocked = sorted(pair for pair in pairs | disputed if pair[1] not in silent)
    running = facts.keys() - silent
    without_api = _nodes_without_api({node: facts[node] for node in running}, reports) - silent
    paths = (
        path for node in running - without_api - outdated for path in _filtered_paths(facts[node])
    )
    return GossipGaps(
        blocked=tuple(blocked),
        unconfirmed=frozenset(blocked) - {(claim.by, claim.about) for claim in answered},
        silent=silent,
        dead=dead,
        filtered=tuple(sorted(path for path in paths if path.target not in silent)),
        without_api=without_api,
        outdated=outdated,
    )


class _Claim(NamedTuple):
    """One speaker says that it misses another, or that the other lacks the API server."""

    by: str
    about: str
    since: datetime
    is_absence: bool


class _Reports:
    """Tells which claims still hold. A speaker that is gone cannot take its own back."""

    def __init__(self, facts: Mapping[str, NodeFacts], now: datetime | None) -> None:
        self._facts = facts
        self._now = now
        self.absences = {
            _Claim(node, each.node, each.since or own.written, is_absence=True): each
            for node, own in facts.items()
            for each in own.unreached
            if each.node in facts
        }
        self._missed_since = {
            (claim.by, claim.about): each.since or facts[claim.by].started
            for claim, each in self.absences.items()
        }
        lacks = [claim for node, own in facts.items() for claim in _lacks_of_api(node, own)]
        self._missed, self._without_api = (
            {
                claim.about
                for claim in claims
                if claim.about in facts and facts[claim.about].written < claim.since
            }
            for claims in (self.absences, lacks)
        )

    def is_current(self, claim: _Claim) -> bool:
        """Return whether a claim was upheld after the other speaker last reported otherwise.

        A claim is upheld when it begins, and once its speaker has had the time to correct it.
        If both miss each other, it is enough that its speaker still ran when the other began to.
        """
        other = self._facts.get(claim.about)
        if other is None:
            return True
        upheld = max(claim.since, self.holds_until(claim.by) - _CORRECTED)
        denied = max(other.started, other.written)
        if claim.is_absence and (since := self._missed_since.get((claim.about, claim.by))):
            upheld, denied = max(upheld, self._facts[claim.by].written), since
        return upheld >= denied

    def holds_until(self, node: str) -> datetime:
        """Return up to when a speaker would have replaced its report if anything had changed."""
        written = self._facts[node].written
        if self._now is None or node in self._without_api:
            return written
        return max(written, self._now - _NOTICED if node in self._missed else self._now)


def _lacks_of_api(node: str, own: NodeFacts) -> Iterator[_Claim]:
    for other in own.gossip.nodes_without_api if own.gossip else ():
        yield _Claim(node, other, own.written, is_absence=False)


def _nodes_without_api(running: Mapping[str, NodeFacts], reports: _Reports) -> frozenset[str]:
    """Return the speakers that are said to lack the API server, by one that does not lack it."""
    found: set[str] = set()
    for node in sorted(running, key=lambda node: (running[node].written, node), reverse=True):
        if node not in found:
            claims = _lacks_of_api(node, running[node])
            found.update(claim.about for claim in claims if reports.is_current(claim))
    return frozenset(found)


def _filtered_paths(own: NodeFacts) -> Iterator[FilteredPath]:
    if own.gossip:
        yield from (FilteredPath(own.node, node, "TCP") for node in own.gossip.nodes_without_tcp)
        yield from (FilteredPath(own.node, node, "UDP") for node in own.gossip.nodes_without_udp)
