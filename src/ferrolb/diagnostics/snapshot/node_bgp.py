"""The BGP configuration of each node, without reading every BGPPeer again for every node.

A cluster may have BGPPeers for each node. Those of other nodes cannot conflict with a node's own,
so they are resolved once for all nodes, and only the node's own are resolved as its speaker does.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property, partial
from operator import attrgetter
from typing import TYPE_CHECKING

from ferrolb.decisions.config import (
    PEER_VALUES,
    AddressFacts,
    LabelIndex,
    PeeringNode,
    read_peer,
    reported_peers,
    with_node_values,
)
from ferrolb.model import text_at

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.decisions.config import (
        AcceptedBgp,
        BgpConfig,
        ConfigurationObjects,
        NodeFacts,
        PoolConfig,
    )
    from ferrolb.diagnostics.snapshot.cluster import Snapshot
    from ferrolb.model import BgpPeer, Json, NodeName


class NodeBgp:
    """Resolves the BGP objects of one snapshot for its nodes. Secrets are not read."""

    def __init__(  # noqa: PLR0913 - the parts of one snapshot
        self,
        snapshot: Snapshot,
        objects: ConfigurationObjects,
        *,
        facts: Mapping[NodeName, NodeFacts],
        pools: PoolConfig,
        accepted: AcceptedBgp,
        reported: Mapping[NodeName, AcceptedBgp],
        earlier: NodeBgp | None,
    ) -> None:
        """Take the sources of a node's last valid versions.

        They are the `earlier` state of the cluster, or else what the node has `reported`, or else
        what the cluster has `accepted`.
        """
        self.nodes = snapshot.nodes
        self._listed = snapshot.node_addresses
        self._facts = facts
        self._bgp_type = snapshot.installation.bgp_type
        self._objects = objects
        self._pools = pools
        self._accepted = accepted
        self._reported = reported
        self._earlier = earlier
        self._configs: dict[NodeName, BgpConfig] = {}

    def of(self, node: NodeName) -> BgpConfig:
        """Return a node's configuration; its advertisements know only this node's routers."""
        if node not in self._configs:
            self._configs[node] = self._with_values(node, self._resolve(node))
        return self._configs[node]

    @cached_property
    def has_node_values(self) -> bool:
        """Whether a BGPPeer takes the AS number or the source address from each node."""
        return any(peer.has_node_values for peer in self._sessions) or any(
            facts.peer_values for facts in self._facts.values()
        )

    @cached_property
    def asns(self) -> frozenset[frozenset[int]]:
        """The nodes' AS numbers: one set for all nodes that have the same ones."""
        own = (frozenset(peer.my_asn for peer in self.of(node).peers) for node in self.nodes)
        return frozenset(filter(None, own))

    def whole(self, node: NodeName) -> BgpConfig:
        """Return a node's configuration from all BGPPeers, which takes longer."""
        earlier = self._earlier_with(node)
        accepted = earlier.whole(node).accepted if earlier else self._reported_by(node)
        return self._load(self._objects, accepted, self.nodes[node].labels)

    def peer_names(self, node: NodeName) -> set[str]:
        """Return the names of the BGPPeers that matter on a node."""
        twins = self._shared.twins  # an advertisement may name a twin of any node
        return {*self._selecting.get(node, ()), *twins, *twins.values()}

    def _resolve(self, node: NodeName) -> BgpConfig:
        names = self.peer_names(node)
        if not (earlier := self._earlier_with(node)):
            accepted = self._reported_by(node)
        elif (names - earlier.peer_names(node)).isdisjoint(earlier.written):
            accepted = earlier.of(node).accepted
        else:  # a BGPPeer of other nodes comes here, with its history
            accepted = earlier.whole(node).accepted
        names.update(ref.name for ref in accepted.peers)
        own = [self.written[name] for name in names if name in self.written]
        labels = self.nodes[node].labels
        config = self._load(replace(self._objects, peers=own), accepted, labels)
        if any(version.extent.limited for version in config.accepted.advertisements.values()):
            return self.whole(node)  # what is held back depends on the routers of all nodes
        others = (*config.other_peers, *(peer for peer in self._sessions if peer.name not in names))
        return replace(config, other_peers=tuple(sorted(others, key=attrgetter("name"))))

    def _with_values(self, node: NodeName, config: BgpConfig) -> BgpConfig:
        if not self.has_node_values:
            return config
        peering = PeeringNode(
            name=node,
            labels=self.nodes[node].labels,
            addresses=self._addresses(node, config),
            listed=self._listed.get(node, ()),
        )
        return with_node_values(
            config,
            peering,
            previous=partial(self._previous, node, config),
            pools=self._pools.pools,
            is_frr=self._bgp_type == "frr-k8s",
        )

    def _addresses(self, node: NodeName, config: BgpConfig) -> Sequence[AddressFacts] | None:
        facts = self._facts.get(node)
        if facts is None or "interface_addresses" in facts.truncated:
            return None
        if PEER_VALUES in facts.features:
            return facts.interface_addresses
        # an older speaker reports no interfaces, which only a CIDR outside of VRFs can do without
        asking = [peer for peer in config.peers if peer.source_from]
        if not facts.addresses or any(
            isinstance(one.source_from, str) or one.vrf for one in asking
        ):
            return None
        return [AddressFacts(address=address, interface="") for address in facts.addresses]

    def _previous(self, node: NodeName, config: BgpConfig) -> Mapping[str, BgpPeer]:
        """Return the peers whose sessions the node's speaker would keep in spite of a mistake."""
        facts = self._facts.get(node)
        if not (earlier := self._earlier_with(node)):
            return reported_peers(config, facts.peer_values if facts else ())
        before = earlier.of(node)
        down = {session.peer for session in (facts.sessions if facts else ()) if session.failure}
        down -= {fault.peer.name for fault in before.faults}
        return {peer.name: peer for peer in before.peers if peer.name not in down}

    def _earlier_with(self, node: NodeName) -> NodeBgp | None:
        return self._earlier if self._earlier and node in self._earlier.nodes else None

    def _reported_by(self, node: NodeName) -> AcceptedBgp:
        return self._reported.get(node, self._accepted)

    def _load(
        self, objects: ConfigurationObjects, accepted: AcceptedBgp, labels: Mapping[str, str]
    ) -> BgpConfig:
        return objects.load_bgp(
            accepted,
            pools=self._pools,
            node_labels=labels,
            is_frr=self._bgp_type == "frr-k8s",
            replaces_frr=self._bgp_type == "frr",
        )

    @cached_property
    def _shared(self) -> BgpConfig:
        """The configuration of a node without labels, on which nodes' BGPPeers do not meet."""
        return self._load(self._objects, self._accepted, {})

    @cached_property
    def _sessions(self) -> list[BgpPeer]:
        return [*self._shared.peers, *self._shared.other_peers]

    @cached_property
    def written(self) -> dict[str, Json]:
        """The BGPPeers as they are written, by name."""
        return {text_at(obj, "metadata", "name"): obj for obj in self._objects.peers}

    @cached_property
    def _selecting(self) -> dict[NodeName, set[str]]:
        """The names of the BGPPeers that select each node, as written or as they were valid."""
        index = LabelIndex("Node", {name: node.labels for name, node in self.nodes.items()})
        written = (read_peer(obj)[0] for obj in self._objects.peers)
        found: dict[NodeName, set[str]] = {}
        for peer in (*written, *self._accepted.peers.values()):
            for node in index.select(peer.node_selectors):
                found.setdefault(node, set()).add(peer.name)
        return found
