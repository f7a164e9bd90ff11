"""Follows this node's own AS number and source addresses, for the BGPPeers that ask for them."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ferrolb.decisions.config import (
    PeeringNode,
    peer_value_facts,
    read_facts,
    reported_peers,
    with_node_values,
)
from ferrolb.model import parse_address
from ferrolb.platform.kube import contents
from ferrolb.speaker.bgp.addresses import source_candidates

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.config import AcceptedBgp, BgpConfig, PeerValueFacts
    from ferrolb.model import BgpPeer, PeerFault, PoolSet
    from ferrolb.platform.net import InterfaceMonitor
    from ferrolb.speaker.options import SpeakerOptions
    from ferrolb.speaker.watches import Watches


class OwnValues:
    """Completes each BGP configuration, and remembers the values that a mistake must not undo."""

    def __init__(
        self,
        options: SpeakerOptions,
        watches: Watches,
        monitor: InterfaceMonitor,
        *,
        is_down: Callable[[str], bool],
    ) -> None:
        """`is_down` tells by a BGPPeer's name whether its session is known not to work."""
        self._options = options
        self._watches = watches
        self._monitor = monitor
        self._is_down = is_down
        self._peers: tuple[BgpPeer, ...] | None = None  # None until the first configuration
        self._read: PeeringNode | None = None  # None if no label or address of the node matters
        self.faults: tuple[PeerFault, ...] = ()
        self.facts: tuple[PeerValueFacts, ...] = ()

    def complete(self, config: BgpConfig, pools: PoolSet, saved: AcceptedBgp) -> BgpConfig:
        """Return the configuration with this node's values.

        `saved` has the versions from before this configuration; at the start, the controller's.
        """
        node = self._node()
        config = with_node_values(
            config,
            node,
            previous=partial(self._previous, config, saved),
            pools=pools,
            is_frr=self._options.is_frr_k8s,
        )
        self._peers = config.peers
        self.faults = config.faults
        self.facts = peer_value_facts(config)
        self._read = node if self.faults or self.facts else None
        return config

    def is_outdated(self) -> bool:
        """Return whether the node has changed so that `complete` may give another result.

        Labels count only during a fault, whose text may name any. The `NodeIndex` has the others.
        """
        if self._read is None:
            return False
        old, new = self._read, self._node()
        is_relabelled = bool(self.faults) and old.labels != new.labels
        return is_relabelled or (old.addresses, old.listed) != (new.addresses, new.listed)

    def _previous(self, config: BgpConfig, saved: AcceptedBgp) -> dict[str, BgpPeer]:
        if self._peers is None:
            # The previous speaker's report goes with its Pod. A saved version names no node, so it
            # must not give one the AS number in its spec where a label is asked for now.
            current = config.accepted.peers
            versions = {
                peer.name: peer
                for ref, peer in saved.peers.items()
                if peer.my_asn_label or (ref in current and not current[ref].my_asn_label)
            }
            reports = filter(None, map(read_facts, contents(self._watches.own_state)))
            values = (one for facts in reports for one in facts.peer_values)
            return versions | reported_peers(config, values)
        kept = {fault.peer.name for fault in self.faults}
        return {
            peer.name: peer
            for peer in self._peers
            if peer.name in kept or not self._is_down(peer.name)
        }

    def _node(self) -> PeeringNode:
        name = self._options.node_name
        node = self._watches.nodes.get(("", name))
        return PeeringNode(
            name=name,
            labels={} if node is None else node.metadata.labels or {},
            addresses=source_candidates(self._monitor.by_index),
            listed=() if node is None else tuple(map(parse_address, node.addresses)),
        )
