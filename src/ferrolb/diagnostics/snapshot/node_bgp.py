"""The BGP configuration of each node, without reading every object again for every node.

A cluster may have BGPPeers and BGPAdvertisements for each node. Those of other nodes cannot
conflict with a node's own, so they are resolved once for all nodes, and only the node's own are
resolved as its speaker does.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property, partial
from operator import attrgetter
from typing import TYPE_CHECKING

from ferrolb.decisions.config import (
    BGP_ADVERTISEMENT_KIND,
    PEER_KIND,
    PEER_VALUES,
    AddressFacts,
    LabelIndex,
    PeeringNode,
    read_bgp_advertisement,
    read_peer,
    reported_peers,
    with_node_values,
)
from ferrolb.model import text_at

if TYPE_CHECKING:
    from collections.abc import Container, Mapping, Sequence

    from ferrolb.decisions.config import (
        AcceptedBgp,
        BgpConfig,
        ConfigurationObjects,
        NodeFacts,
        PoolConfig,
    )
    from ferrolb.diagnostics.snapshot.cluster import Snapshot
    from ferrolb.model import BgpAdvertisement, BgpPeer, Json, NodeName, PoolName

type _Key = tuple[str, str]
"""An object's kind and name."""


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
        reads_all: bool = False,
    ) -> None:
        """Take the sources of a node's last valid versions.

        They are the `earlier` state of the cluster, or else what the node has `reported`, or else
        what the cluster has `accepted`. With `reads_all`, each node is resolved from all objects.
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
        self._reads_all = reads_all
        self._configs: dict[NodeName, BgpConfig] = {}

    def of(self, node: NodeName) -> BgpConfig:
        """Return a node's configuration; its advertisements know only this node's routers."""
        if node not in self._configs:
            config = self.whole(node) if self._reads_all else self._resolve(node)
            self._configs[node] = self._with_values(node, config)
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
        """Return a node's configuration from all objects, which takes longer."""
        earlier = self._earlier_with(node)
        accepted = earlier.whole(node).accepted if earlier else self._reported_by(node)
        return self._load(self._objects, accepted, self.nodes[node].labels)

    def keys_of(self, node: NodeName) -> set[_Key]:
        """Return the BGPPeers and BGPAdvertisements that matter on a node."""
        twins = self._shared.twins  # an advertisement may name a twin of any node
        named = ((PEER_KIND, name) for name in (*twins, *twins.values()))
        return {*self._selecting.get(node, ()), *named}

    def _resolve(self, node: NodeName) -> BgpConfig:
        keys = self.keys_of(node)
        if not (earlier := self._earlier_with(node)):
            accepted = self._reported_by(node)
        elif earlier.written.keys().isdisjoint(keys - earlier.keys_of(node)):
            accepted = earlier.of(node).accepted
        else:  # an object of other nodes comes here, with its history
            accepted = earlier.whole(node).accepted
        keys.update((ref.kind, ref.name) for ref in (*accepted.peers, *accepted.advertisements))
        peers, advertisements = (
            {key[1]: self.written[key] for key in keys if key[0] == kind and key in self.written}
            for kind in (PEER_KIND, BGP_ADVERTISEMENT_KIND)
        )
        own = replace(
            self._objects, peers=[*peers.values()], bgp_advertisements=[*advertisements.values()]
        )
        config = self._load(own, accepted, self.nodes[node].labels)
        if any(version.extent.limited for version in config.accepted.advertisements.values()):
            return self.whole(node)  # what is held back depends on the routers of all nodes
        by_pool = dict(config.other_by_pool)
        for pool, every in self._advertisements.items():
            if others := _with_others(by_pool.get(pool, ()), every, own=advertisements):
                by_pool[pool] = others
        other_peers = _with_others(config.other_peers, self._sessions, own=peers)
        return replace(config, other_peers=other_peers, other_by_pool=by_pool)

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
        # an archive of 0.12 has no interfaces, which only a CIDR outside of VRFs can do without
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
        """The configuration of a node without labels, on which nodes' objects do not meet."""
        return self._load(self._objects, self._accepted, {})

    @cached_property
    def _sessions(self) -> list[BgpPeer]:
        return [*self._shared.peers, *self._shared.other_peers]

    @cached_property
    def _advertisements(self) -> dict[PoolName, list[BgpAdvertisement]]:
        """The valid BGPAdvertisements of each pool, whichever nodes they select."""
        found: dict[PoolName, list[BgpAdvertisement]] = {}
        for by_pool in (self._shared.by_pool, self._shared.other_by_pool):
            for pool, of_pool in by_pool.items():
                found.setdefault(pool, []).extend(each for each in of_pool if each.node_selectors)
        return found

    @cached_property
    def written(self) -> dict[_Key, Json]:
        """The BGPPeers and BGPAdvertisements as they are written."""
        kinds = {
            PEER_KIND: self._objects.peers,
            BGP_ADVERTISEMENT_KIND: self._objects.bgp_advertisements,
        }
        return {
            (kind, text_at(obj, "metadata", "name")): obj for kind in kinds for obj in kinds[kind]
        }

    @cached_property
    def _selecting(self) -> dict[NodeName, set[_Key]]:
        """The objects that select each node, as they are written or as they were valid."""
        index = LabelIndex("Node", {name: node.labels for name, node in self.nodes.items()})
        versions: list[tuple[_Key, BgpPeer | BgpAdvertisement]] = [
            (key, (read_peer(obj) if key[0] == PEER_KIND else read_bgp_advertisement(obj, {}))[0])
            for key, obj in self.written.items()
        ]
        for accepted in (self._accepted.peers, self._accepted.advertisements):
            versions += (((ref.kind, ref.name), version) for ref, version in accepted.items())
        found: dict[NodeName, set[_Key]] = {}
        for key, version in versions:
            for node in index.select(version.node_selectors):
                found.setdefault(node, set()).add(key)
        return found


def _with_others[T: BgpPeer | BgpAdvertisement](
    resolved: Sequence[T], every: Sequence[T], *, own: Container[str]
) -> tuple[T, ...]:
    """Add to what was `resolved` for a node the objects that are not its `own`, sorted by name."""
    others = (each for each in every if each.name not in own)
    return tuple(sorted((*resolved, *others), key=attrgetter("name")))
