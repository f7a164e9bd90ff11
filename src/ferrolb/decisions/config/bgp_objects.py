"""The inputs of the BGP configuration: the objects as written, and their last valid versions."""

from __future__ import annotations

from dataclasses import dataclass, field
from types import MappingProxyType
from typing import TYPE_CHECKING

from ferrolb.decisions.config.extents import (
    PoolRanges,
)
from ferrolb.decisions.config.leftovers import Leftovers
from ferrolb.decisions.config.references import LabelIndex
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.decisions.config.pools import PoolDraft
    from ferrolb.model import (
        BfdProfile,
        BgpAdvertisement,
        BgpPeer,
        Community,
        Json,
        ObjectRef,
        PoolName,
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class BgpObjects:
    """The raw objects that `parse_bgp` reads, in any order; they are not modified."""

    peers: Sequence[Json] = ()
    advertisements: Sequence[Json] = ()
    bfd_profiles: Sequence[Json] = ()
    pools: Sequence[Json] = ()
    """IPAddressPools: of each only name and labels matter."""
    legacy_pools: Sequence[Json] = ()
    """AddressPools; one of the protocol `bgp` brings its own advertisements."""
    pool_drafts: Mapping[ObjectRef, PoolDraft] = field(default_factory=lambda: MappingProxyType({}))
    """The parsed address pools in force, which BGPAdvertisements are checked against."""
    ranges: PoolRanges = field(default_factory=PoolRanges)
    leftovers: Leftovers = field(default_factory=Leftovers)
    read_at: float = 0.0
    communities: Mapping[str, Community] = field(default_factory=lambda: MappingProxyType({}))
    """The BGP communities, by alias."""
    secrets: Sequence[Json] | None = None
    """The Secrets that peers may refer to; with None, references are not checked."""
    names_secrets: bool = False
    """Peers keep only their Secret's name, because another program reads the password."""
    node_labels: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    """This node's labels. Errors in objects that select only other nodes are not reported."""
    is_frr: bool = False
    """FRR runs the sessions. It rejects the whole configuration if peers contradict each other."""
    replaces_frr: bool = False
    """The mode is `frr`: the speaker runs the sessions that MetalLB would leave to FRR."""
    all_nodes: Mapping[NodeName, Mapping[str, str]] | None = None
    """The labels of every node, to judge conflicts on all of them instead of on this node."""

    def nodes(self) -> LabelIndex[NodeName]:
        """Return the nodes on which objects must not conflict."""
        return LabelIndex("Node", self.all_nodes or {NodeName(""): self.node_labels})


@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptedBgp:
    """The last valid version of each BGP object, whichever nodes it selects."""

    peers: Mapping[ObjectRef, BgpPeer] = field(default_factory=lambda: MappingProxyType({}))
    advertisements: Mapping[ObjectRef, BgpAdvertisement] = field(
        default_factory=lambda: MappingProxyType({})
    )
    bfd_profiles: Mapping[ObjectRef, BfdProfile] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """Also those that were deleted, while a peer in force names them."""
    peers_elsewhere: frozenset[ObjectRef] = frozenset()
    """The peers of other nodes. If new labels bring one here, it displaces no running session."""
    served_pools: Mapping[ObjectRef, frozenset[PoolName]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """The pools that each advertisement served, where known; there it wins a new conflict."""

    @property
    def own_routers(self) -> set[str]:
        """The exits with which this node has a session."""
        here = self.peers.keys() - self.peers_elsewhere
        return {self.peers[ref].exit_name for ref in here}
