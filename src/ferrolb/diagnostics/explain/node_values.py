"""Nodes that do not find their own AS number or source address for a BGPPeer."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain.catalogue import of_node_values
from ferrolb.diagnostics.explain.finding import on_nodes

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, NodeName, PeerFault


def no_session(decisions: Decisions, node: NodeName, peer: BgpPeer) -> Finding | None:
    """Return the finding that a node lacks its own values."""
    if not decisions.node_bgp.has_node_values:
        return None
    for fault in decisions.bgp(node).faults:
        if fault.peer.name == peer.name and not _is_bridged(decisions, node, fault):
            return of_node_values.MISSING(node=node, peer=peer.name, what=fault.text, how=fault.fix)
    return None


def doubtful_values(decisions: Decisions, node: NodeName, peer: str) -> Iterator[Finding]:
    """Yield warnings on a node's sessions that work with other values than are asked for."""
    if not (decisions.node_bgp.has_node_values and node in decisions.snapshot.nodes):
        return
    for fault in decisions.bgp(node).faults:
        if peer in {"", fault.peer.name} and _is_bridged(decisions, node, fault):
            yield of_node_values.KEPT(
                node=node,
                peer=fault.peer.name,
                what=fault.text,
                kept=fault.kept_values,
                how=fault.fix,
            )


def unserved_nodes(decisions: Decisions) -> list[Finding]:
    """Return findings for sessions that are not even tried, on nodes that may announce."""
    if not decisions.node_bgp.has_node_values:
        return []
    return on_nodes(
        (node, found)
        for node in sorted(decisions.running_speakers & decisions.snapshot.nodes.keys())
        if decisions.view.excluding_rule(node) is None
        for peer in decisions.bgp(node).wanted_peers
        if (found := no_session(decisions, node, peer))
        and not decisions.peers.state_of(node, peer).failure  # that has its own check
    )


def _is_bridged(decisions: Decisions, node: NodeName, fault: PeerFault) -> bool:
    """Return whether the node keeps earlier values, with which its session can still work."""
    return fault.kept is not None and decisions.peers.has_source(node, fault.kept) is not False
