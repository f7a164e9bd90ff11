"""What the nodes that a BGPPeer selects report about it."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.decisions.config import NodeFacts
    from ferrolb.diagnostics.snapshot.cluster import Snapshot
    from ferrolb.model import BgpPeer, NodeName


class SessionState(NamedTuple):
    """What is equal for nodes whose sessions need the same change. The default means unknown."""

    is_up: bool = False
    failure: str = ""
    router_asn: int = 0


class Peers:
    """Compares BGPPeers with the speakers' reports."""

    def __init__(self, snapshot: Snapshot, facts: Mapping[NodeName, NodeFacts]) -> None:
        self._snapshot = snapshot
        self._facts = facts
        self._users: dict[str, dict[SessionState, list[NodeName]]] = {}

    def users_of(self, peer: BgpPeer) -> Mapping[SessionState, list[NodeName]]:
        """Return the nodes with a speaker that a BGPPeer selects, by the state of their session."""
        if peer.name not in self._users:
            nodes = self._snapshot.nodes
            found = self._users[peer.name] = {}
            for name in sorted(
                nodes.keys() & {*self._snapshot.installation.speakers, *self._facts}
            ):
                if peer.is_at(nodes[name].labels):
                    found.setdefault(self.state_of(name, peer), []).append(name)
        return self._users[peer.name]

    def has_source(self, node: NodeName, peer: BgpPeer) -> bool | None:
        """Return whether a node has the `sourceAddress` of a BGPPeer, if any; None if unknown."""
        source = peer.source_address
        if source is None or source.is_loopback:
            return True
        facts = self._facts.get(node)
        if facts and any(own.address == str(source) for own in facts.interface_addresses):
            return True
        if facts and facts.addresses and not source.is_link_local:
            return str(source) in facts.addresses
        owners = [name for name, own in self._snapshot.node_addresses.items() if source in own]
        return node in owners if owners else None

    def state_of(self, node: NodeName, peer: BgpPeer) -> SessionState:
        """Return the state of a node's session."""
        sessions = self._facts[node].sessions if node in self._facts else ()
        own = next((session for session in sessions if session.peer == peer.name), None)
        return SessionState(own.is_up, own.failure, own.router_asn) if own else SessionState()
