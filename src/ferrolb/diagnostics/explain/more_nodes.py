"""Remedies that let more nodes announce, and what they cost the Services that work."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.config import L2_ADVERTISEMENT_KIND, PEER_KIND, read_peer
from ferrolb.diagnostics.explain import kubectl, segment
from ferrolb.diagnostics.explain.catalogue import Finding, of_bgp, of_node_values
from ferrolb.diagnostics.explain.configuration import advertisements_for
from ferrolb.diagnostics.explain.remedy import Remedy
from ferrolb.diagnostics.report import name_some

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, NodeName, ObjectRef, PoolName


def add_nodes(decisions: Decisions, ref: ObjectRef, nodes: Iterable[NodeName]) -> str:
    """Return the command that adds nodes to an object's `nodeSelectors`; "" if there is none."""
    if ref.kind == PEER_KIND:
        peer = read_peer(decisions.snapshot.find(PEER_KIND, ref.name))[0]
        nodes = [node for node in nodes if _may_have_asn(decisions, node, peer)]
    selector = kubectl.node_selector(decisions.snapshot, nodes)
    return kubectl.append(ref, "nodeSelectors", selector) if selector else ""


def add_suited_nodes(decisions: Decisions, ref: ObjectRef, nodes: Collection[NodeName]) -> Remedy:
    """Return the command that gives an object which selects no node those that it suits."""
    choose = _for_peer if ref.kind == PEER_KIND else _for_advertisement
    suited, side_effect = choose(decisions, ref, nodes)
    line = add_nodes(decisions, ref, suited)
    return Remedy((line,)).with_side_effects(side_effect) if line else Remedy()


def peer_meant_for(
    decisions: Decisions, node: NodeName, peers: Iterable[BgpPeer]
) -> BgpPeer | None:
    """Return which of these BGPPeers should most likely select a node too.

    That is one without nodes, or else one whose `sourceAddress` does not rule out the node.
    It is never one that may have the AS of other nodes.
    """
    known = decisions.peers
    possible = (
        peer
        for peer in peers
        if (not known.users_of(peer) or known.has_source(node, peer) is not False)
        and _may_have_asn(decisions, node, peer)
    )
    return min(possible, key=lambda peer: bool(known.users_of(peer)), default=None)


def lacks_peer(decisions: Decisions, node: NodeName, others: Collection[BgpPeer]) -> Finding:
    """Return the finding that a node needs a BGPPeer, because none of the `others` suits it."""
    namespace = decisions.snapshot.installation.namespace
    entry = of_node_values.NO_PEER_OF_ITS_OWN if others else of_bgp.NO_PEER
    return entry(node=node, namespace=namespace)


def would_draw_traffic(decisions: Decisions, nodes: Collection[NodeName]) -> bool:
    """Return whether these excluded nodes would announce pools that other nodes announce now."""
    return not _pools_of(decisions, nodes).isdisjoint(_announced_pools(decisions))


def _may_have_asn(decisions: Decisions, node: NodeName, peer: BgpPeer) -> bool:
    """Return whether a BGPPeer's AS is the node's, or nothing suggests that nodes differ in it."""
    nodes = decisions.snapshot.nodes
    if peer.my_asn_label or node not in nodes:
        return True
    own = {other.my_asn for other in decisions.bgp(node).peers}
    if peer.my_asn in own or (peer.source_address and decisions.peers.has_source(node, peer)):
        return True
    asns = decisions.node_bgp.asns
    if len(asns) > 1 or (not own and any(peer.my_asn not in used for used in asns)):
        return False
    # a label may already have the nodes' AS numbers
    users = (user for alike in decisions.peers.users_of(peer).values() for user in alike)
    text = str(peer.my_asn)
    keys = {key for user in users for key, value in nodes[user].labels.items() if value == text}
    return all(nodes[node].labels.get(key, text) == text for key in keys)


def _for_peer(
    decisions: Decisions, ref: ObjectRef, nodes: Collection[NodeName]
) -> tuple[list[NodeName], str]:
    """Leave out the nodes that lack its `sourceAddress`, or have another BGPPeer for its router."""
    peer = read_peer(decisions.snapshot.find(PEER_KIND, ref.name))[0]
    suited = [
        node
        for node in nodes
        if node in decisions.snapshot.nodes
        and decisions.peers.has_source(node, peer)
        and _may_have_asn(decisions, node, peer)
        and all(other.endpoint != peer.endpoint for other in decisions.bgp(node).peers)
    ]
    has_choice = len(decisions.snapshot.own(PEER_KIND)) > 1
    side_effect = (
        f"sends the routes of {name_some(suited)} to a router that may be meant for other nodes"
    )
    return suited, side_effect if has_choice else ""


def _for_advertisement(
    decisions: Decisions, ref: ObjectRef, nodes: Collection[NodeName]
) -> tuple[list[NodeName], str]:
    """On layer 2, leave out the nodes that are not in the subnet of one of its pools."""
    pools = [
        pool for pool in decisions.view.pools.pools if ref in advertisements_for(decisions, pool)
    ]
    outside = set["NodeName"]()
    if ref.kind == L2_ADVERTISEMENT_KIND:
        outside.update(node for pool in pools for node in segment.nodes_outside(decisions, pool))
    busy = sorted(_announced_pools(decisions).intersection(pools))
    side_effect = f"also changes how pool {name_some(busy)} is announced" if busy else ""
    return [node for node in nodes if node not in outside], side_effect


def _announced_pools(decisions: Decisions) -> set[PoolName]:
    view = decisions.view
    return _pools_of(decisions, [node for node in view.nodes if view.excluding_rule(node) is None])


def _pools_of(decisions: Decisions, nodes: Collection[NodeName]) -> set[PoolName]:
    """Return the pools whose advertisements select one of these nodes."""
    view = decisions.view
    pools = view.pools.pools
    found = {
        pool
        for pool in pools
        if any(not each.nodes.isdisjoint(nodes) for each in view.advertisements_of_pool(pool))
    }
    for config in map(decisions.bgp, nodes) if view.routed_pools else ():
        found.update(pool for pool in pools if config.peers and config.advertisements_of(pool))
    return found
