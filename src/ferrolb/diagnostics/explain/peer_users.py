"""Whether a change of a BGPPeer that one node needs also suits the other nodes that use it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.config import BGP_ADVERTISEMENT_KIND
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue.entry import Split
from ferrolb.diagnostics.explain.remedy import Remedy
from ferrolb.diagnostics.report import name_some
from ferrolb.model import array_at, text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, NodeName, ObjectRef


class PeerUsers:
    """The nodes that use a BGPPeer, compared with one whose session is down."""

    def __init__(self, decisions: Decisions, peer: BgpPeer, node: NodeName) -> None:
        self._snapshot = decisions.snapshot
        self._peer = peer
        self._node = node
        self._own = decisions.peers.state_of(node, peer)
        by_state = decisions.peers.users_of(peer)
        self._alike = by_state.get(self._own, [node])
        self._others = {state: nodes for state, nodes in by_state.items() if state != self._own}

    def by_failure(self) -> Split:
        """Return the split for a change that suits the nodes whose sessions fail alike."""
        return Split(self._alike, self._other_nodes(), self._advertisements())

    def only_this_node(self) -> Split:
        """Return the split for a change that suits no other node."""
        others = [node for node in (*self._alike, *self._other_nodes()) if node != self._node]
        return Split([self._node], sorted(others), self._advertisements())

    def change_peer_asn(self, ref: ObjectRef) -> Remedy:
        """Return the command that sets the AS which the node has seen, unless others see another.

        It has a side effect unless every node has seen that AS.
        """
        if any(state.is_up or state.router_asn for state in self._others):
            return Remedy()
        remedy = Remedy((kubectl.patch_spec(ref, {"peerASN": self._own.router_asn}),))
        if not self._others:
            return remedy
        return remedy.with_side_effects(
            f"also applies to {name_some(self._other_nodes())}, where the AS of the router is not "
            "known. If it differs, create a second BGPPeer with nodeSelectors instead"
        )

    def _other_nodes(self) -> list[NodeName]:
        return sorted(node for nodes in self._others.values() for node in nodes)

    def _advertisements(self) -> list[str]:
        """Return the BGPAdvertisements that name the BGPPeer."""
        return [
            text_at(advertisement, "metadata", "name")
            for advertisement in self._snapshot.own(BGP_ADVERTISEMENT_KIND)
            if self._peer.name in array_at(advertisement, "spec", "peers")
        ]
