"""A node's failover time, and the moves that a longer one would have prevented."""

from __future__ import annotations

from math import ceil
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import read_report
from ferrolb.decisions.liveness import VIRTUAL_FAILOVER_S, FailoverTimes
from ferrolb.diagnostics.explain.catalogue import of_failover
from ferrolb.diagnostics.explain.finding import time_of
from ferrolb.diagnostics.explain.remedy import Remedy
from ferrolb.diagnostics.explain.settings import set_failover_time
from ferrolb.diagnostics.report import Cause, Severity, name_some
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.config import GossipFacts, NeedlessMoveFacts, NodeFacts
    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import Service

_MARGIN: Final = 1.5
"""The advised time, as a multiple of the longest silence."""

_MAX_LINES: Final = 3
_KEPT: Final = "but its TCP connections were kept"


def failover_lines(nodes: Iterable[NodeFacts]) -> list[Cause]:
    """Return the failover times of these nodes, and whether their connections survive a move."""
    gossips = {facts.node: facts.gossip for facts in nodes if facts.gossip}
    return [
        *_lines("failover time", {node: _time_text(each) for node, each in gossips.items()}),
        *_lines("connections", {node: _keeping_text(each) for node, each in gossips.items()}),
    ]


def _lines(label: str, by_node: Mapping[str, str]) -> list[Cause]:
    """Name the nodes only if they differ."""
    by_text: dict[str, list[str]] = {}
    for node in filter(by_node.get, by_node):
        by_text.setdefault(by_node[node], []).append(node)
    commonest = sorted(by_text.items(), key=lambda item: -len(item[1]))[:_MAX_LINES]
    return [
        Cause(label, text if len(by_text) == 1 else f"on {name_some(names)}: {text}")
        for text, names in commonest
    ]


def _time_text(gossip: GossipFacts) -> str:
    source = gossip.failover_time_source
    report = read_report(gossip.mark.encode())
    if not source:
        return ""
    if report is None or report.failover_s is None:
        return "5 to 8 s, by MetalLB's timing"
    long_s = report.failover_s
    if not report.short_failover_s:
        return f"{long_s:g} s, from {source}"
    short_s = FailoverTimes(long_s, report.short_failover_s).harmless_s
    if report.is_move_harmless:
        return f"{short_s:g} s, from {source}; {long_s:g} s with UDP or SCTP"
    shortening = "keep connections (--keep-connections), or set --failover-time"
    return f"{long_s:g} s, from {source}; for {short_s:g} s, {shortening}"


def _keeping_text(gossip: GossipFacts) -> str:
    if gossip.why_not_kept is None:
        return ""
    if gossip.why_not_kept:
        return f"break when an address moves, since {gossip.why_not_kept}"
    return "are kept when an address moves, through a tunnel between the nodes"


def needless_moves(decisions: Decisions) -> list[NeedlessMoveFacts]:
    """Return the needless moves that speakers report, the longest silence last."""
    reports = (facts.gossip for facts in decisions.facts.values() if facts.gossip)
    moves = (move for gossip in reports for move in gossip.needless_moves)
    return sorted(moves, key=lambda move: move.silent_s)


def needless_failovers(decisions: Decisions) -> list[Finding]:
    """Return a finding for the longest silence of each node."""
    harmful_last = sorted(needless_moves(decisions), key=lambda move: not move.has_kept_connections)
    longest = {move.node: move for move in harmful_last}
    return [_move_finding(decisions, longest[node]) for node in sorted(longest)]


def moved_needlessly(decisions: Decisions, service: Service) -> Finding | None:
    """Return a remark if a Service's address has moved needlessly, wherever it is now."""
    for move in reversed(needless_moves(decisions)):
        if any(str(ip) in move.addresses for ip in service.addresses_in_status):
            return _move_finding(decisions, move).rated(Severity.OK)
    return None


def _move_finding(decisions: Decisions, move: NeedlessMoveFacts) -> Finding:
    node = NodeName(move.node)
    facts = decisions.facts.get(node)
    source = facts.gossip.failover_time_source if facts and facts.gossip else ""
    advised = f"{ceil(max(VIRTUAL_FAILOVER_S, _MARGIN * move.silent_s))}s"
    has_flag = "--failover-time" in source
    fix = Remedy((set_failover_time(decisions.snapshot, node, advised, has_flag=has_flag),))
    finding = of_failover.NEEDLESS_FAILOVER(
        node=node,
        silent_s=f"{move.silent_s:g}",
        failover_s=f"{move.failover_s:g}",
        time=time_of(move.at),
        harm=_KEPT if move.has_kept_connections else "which broke connections",
        fix=fix.with_side_effects(_side_effect_of_rollout(decisions)),
    )
    return finding.rated(Severity.OK) if move.has_kept_connections else finding


def _side_effect_of_rollout(decisions: Decisions) -> str:
    """Return the side effect of restarting the speakers. Layer 2 addresses stay meanwhile."""
    bgp = decisions.any_bgp if decisions.view.routed_pools else None
    peers = (*bgp.peers, *bgp.other_peers) if bgp else ()
    if all(peer.is_graceful_restart for peer in peers):
        return ""
    return "restarts the speakers, and each withdraws its BGP routes meanwhile"
