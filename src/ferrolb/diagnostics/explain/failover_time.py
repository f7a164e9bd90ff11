"""A node's failover time, and the moves that a longer one would have prevented."""

from __future__ import annotations

from math import ceil
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import read_report
from ferrolb.decisions.liveness import VIRTUAL_FAILOVER_S
from ferrolb.diagnostics.explain.catalogue import of_failover
from ferrolb.diagnostics.explain.finding import time_of
from ferrolb.diagnostics.explain.remedy import Remedy
from ferrolb.diagnostics.explain.settings import set_failover_time
from ferrolb.diagnostics.report import Cause, Severity, name_some
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.config import NeedlessMoveFacts, NodeFacts
    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import Service

_MARGIN: Final = 1.5
"""The advised time, as a multiple of the longest silence."""

_MAX_LINES: Final = 3
_KEPT: Final = "but its TCP connections were kept"


def failover_lines(nodes: Iterable[NodeFacts]) -> list[Cause]:
    """Return the failover times of these nodes with their reasons, and how to shorten a long one.

    The nodes are named only if they differ.
    """
    by_text: dict[str, list[str]] = {}
    for facts in nodes:
        gossip = facts.gossip
        if gossip is None or not gossip.failover_time_source:
            continue
        report = read_report(gossip.mark.encode())
        if report is None or report.failover_s is None:
            text = "5 to 8 s, by MetalLB's timing"
        else:
            text = f"{report.failover_s:g} s, from {gossip.failover_time_source}"
            if report.short_failover_s:
                text += f"; for {report.short_failover_s:g} s, {_how_to_shorten(facts)}"
        by_text.setdefault(text, []).append(facts.node)
    commonest = sorted(by_text.items(), key=lambda item: -len(item[1]))[:_MAX_LINES]
    return [
        Cause("failover time", text if len(by_text) == 1 else f"on {name_some(names)}: {text}")
        for text, names in commonest
    ]


def _how_to_shorten(facts: NodeFacts) -> str:
    step = "turn on" if facts.connections is None else "make all nodes able to use"
    return f"{step} --keep-connections, or set --failover-time"


def needless_moves(decisions: Decisions) -> list[NeedlessMoveFacts]:
    """Return the needless moves that speakers report, the longest silence last."""
    reports = (facts.gossip for facts in decisions.facts.values() if facts.gossip)
    moves = (move for gossip in reports for move in gossip.needless_moves)
    return sorted(moves, key=lambda move: move.silent_s)


def needless_failovers(decisions: Decisions) -> list[Finding]:
    """Return a finding for the longest silence of each node."""
    longest = {move.node: move for move in needless_moves(decisions)}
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
    return of_failover.NEEDLESS_FAILOVER(
        node=node,
        silent_s=f"{move.silent_s:g}",
        failover_s=f"{move.failover_s:g}",
        time=time_of(move.at),
        harm=_KEPT if move.has_kept_connections else "which broke connections",
        fix=fix.with_side_effects(_side_effect_of_rollout(decisions)),
    )


def _side_effect_of_rollout(decisions: Decisions) -> str:
    """Return the side effect of restarting the speakers. Layer 2 addresses stay meanwhile."""
    bgp = decisions.any_bgp if decisions.view.routed_pools else None
    peers = (*bgp.peers, *bgp.other_peers) if bgp else ()
    if all(peer.is_graceful_restart for peer in peers):
        return ""
    return "restarts the speakers, and each withdraws its BGP routes meanwhile"
