"""All that is configured for BGP, as one node sees it."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import chain
from types import MappingProxyType
from typing import TYPE_CHECKING

from ferrolb.decisions.config.bgp_advertisements import legacy_advertisements
from ferrolb.decisions.config.bgp_objects import AcceptedBgp, BgpObjects
from ferrolb.decisions.config.errors import errors_of
from ferrolb.decisions.config.extents import Selected, limit_issues
from ferrolb.decisions.config.peers import has_older_crd, read_peer
from ferrolb.decisions.config.peers_in_force import PeersInForce, peers_in_force
from ferrolb.decisions.config.pool_selection import PoolSelection
from ferrolb.decisions.config.reading import object_name
from ferrolb.decisions.config.routes_in_force import RoutesInForce, for_sessions, routes_in_force
from ferrolb.model import (
    BfdProfile,
    BgpAdvertisement,
    BgpPeer,
    Json,
    ObjectRef,
    PeerFault,
    PoolName,
    label_keys,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.decisions.config.errors import ConfigError


@dataclass(frozen=True, slots=True, kw_only=True)
class BgpConfig:
    """The BGP configuration in force on this node, and the errors in the objects."""

    peers: tuple[BgpPeer, ...] = ()
    """The routers that this node talks to, by name."""
    bfd_profiles: tuple[BfdProfile, ...] = ()
    """All BFDProfiles in force, used or not, sorted by name."""
    by_pool: Mapping[PoolName, tuple[BgpAdvertisement, ...]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """This node's advertisements for each pool, sorted by name."""
    defaults: tuple[BgpAdvertisement, ...] = ()
    """The advertisements that select every pool.

    They also apply to addresses that Services keep from a deleted pool.
    """
    other_peers: tuple[BgpPeer, ...] = ()
    """Valid BGPPeers that select only other nodes."""
    other_by_pool: Mapping[PoolName, tuple[BgpAdvertisement, ...]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """For each pool, the valid BGPAdvertisements that select only other nodes."""
    twins: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    """For each BGPPeer that has the spec of an older one, the name of that; only it is listed."""
    errors: tuple[ConfigError, ...] = ()
    without_password: tuple[tuple[BgpPeer, str], ...] = ()
    """This node's peers that are not in force because of their Secret, each with the error."""
    faults: tuple[PeerFault, ...] = field(default=(), compare=False)
    """Why this node does not find its own values for some peers; set by `with_node_values`."""
    accepted: AcceptedBgp = field(default_factory=AcceptedBgp, compare=False, repr=False)
    """The last valid version of each object; pass it to the next parse."""

    @property
    def node_labels(self) -> frozenset[str]:
        """The label keys that any BGPPeer or BGPAdvertisement reads of a node."""
        of_routes = (version.node_selectors for version in self.accepted.advertisements.values())
        of_peers = (peer.selectors for peer in (*self.peers, *self.accepted.peers.values()))
        return label_keys(chain(*of_routes, *of_peers))

    @property
    def wanted_peers(self) -> tuple[BgpPeer, ...]:
        """`peers`, and those with which this node has no session for lack of its own values."""
        unserved = {fault.peer.name: fault.peer for fault in self.faults if fault.kept is None}
        return (*self.peers, *unserved.values())

    def advertisements_of(self, pool: PoolName) -> tuple[BgpAdvertisement, ...]:
        """Return all advertisements of a pool."""
        return self.by_pool.get(pool, self.defaults)


def parse_bgp(objects: BgpObjects, *, accepted: AcceptedBgp) -> BgpConfig:
    """Parse one node's BGP configuration; an invalid object keeps its last valid version.

    Never raises, whatever the objects look like. The order of the objects does not matter.
    """
    labels = objects.node_labels
    peers = peers_in_force(objects, accepted)
    aliases = {**peers.twins, **peers.stand_ins}
    routes = _confine(routes_in_force(objects, accepted, aliases), peers, objects)
    sessions = [peer for peer in peers.peers.values() if peer.name not in peers.twins]
    sessions = _with_older_defaults(sessions, objects)
    advertisements = [for_sessions(one, aliases) for one in routes.advertisements.values()]
    here = [one for one in advertisements if one.is_at(labels)]
    elsewhere = [one for one in advertisements if not one.is_at(labels)]
    return BgpConfig(
        peers=tuple(peer for peer in sessions if peer.is_at(labels)),
        bfd_profiles=tuple(peers.profiles.values()),
        by_pool=MappingProxyType(_advertisements_by_pool(here, objects)),
        defaults=tuple(one for one in here if one.selects_every_pool),
        other_peers=tuple(peer for peer in sessions if not peer.is_at(labels)),
        other_by_pool=MappingProxyType(
            _advertisements_by_pool(elsewhere, objects) if elsewhere else {}
        ),
        twins=peers.twins,
        errors=peers.errors + routes.errors,
        without_password=_without_password(objects.peers, peers.errors, peers.peers),
        accepted=AcceptedBgp(
            peers=peers.peers,
            advertisements=routes.advertisements,
            bfd_profiles=peers.profiles,
            peers_elsewhere=peers.elsewhere,
            served_pools=routes.served_pools,
        ),
    )


def _confine(routes: RoutesInForce, peers: PeersInForce, objects: BgpObjects) -> RoutesInForce:
    """Give each advertisement its extent, so that no last valid version adds a route."""
    selection = PoolSelection(objects.pools)
    nodes = objects.nodes()
    written_routers = {peer.name: peer.exit_name for peer in peers.written}
    routers = {peer.name: peer.exit_name for peer in peers.peers.values()}
    routers |= {name: written_routers[name] for name in peers.stand_ins}
    elsewhere = {ref.name for ref in peers.elsewhere}
    own_routers = {name: router for name, router in routers.items() if name not in elsewhere}

    def selected_by(version: BgpAdvertisement | None, known: Mapping[str, str]) -> Selected:
        if version is None:
            return Selected()
        exits = frozenset(known[name] for name in version.peers or known if name in known)
        return Selected(selection.of(version), exits)

    advertisements = {}
    errors = [*routes.errors]
    for ref, version in routes.advertisements.items():
        extent = objects.ranges.confine(
            version.extent,
            in_force=selected_by(version, routers),
            written=selected_by(routes.written.get(ref), written_routers),
        )
        advertisements[ref] = replace(version, extent=extent)
        if extent.limited and nodes.select(version.node_selectors):
            limited = extent.limited_at(selected_by(version, own_routers).exits)
            errors += errors_of(ref, limit_issues(limited))
    return replace(routes, advertisements=advertisements, errors=tuple(errors))


def _with_older_defaults(peers: Sequence[BgpPeer], objects: BgpObjects) -> list[BgpPeer]:
    """Give the peers of an older CRD the address families that MetalLB gave them."""
    older = {object_name(raw)[1] for raw in objects.peers if has_older_crd(raw)}
    is_frr_mode = objects.is_frr or objects.replaces_frr
    return [
        replace(peer, has_older_crd=True, is_dual_stack_by_default=is_frr_mode)
        if peer.name in older
        else peer
        for peer in peers
    ]


def _without_password(
    raws: Sequence[Json], errors: Sequence[ConfigError], in_force: Mapping[ObjectRef, BgpPeer]
) -> tuple[tuple[BgpPeer, str], ...]:
    by_name = {object_name(raw)[1]: raw for raw in raws}
    return tuple(
        (read_peer(by_name[error.object.name])[0], error.text)
        for error in errors
        if error.path == "spec.passwordSecret" and error.object not in in_force
    )


def _advertisements_by_pool(
    advertisements: Sequence[BgpAdvertisement], objects: BgpObjects
) -> dict[PoolName, tuple[BgpAdvertisement, ...]]:
    selection = PoolSelection(objects.pools)
    # an advertisement never applies to an AddressPool, which brings its own
    legacy = {
        name: legacy_advertisements(raw, objects.communities)
        for raw in objects.legacy_pools
        if (name := PoolName(object_name(raw)[1])) not in selection.index.names
    }
    legacy |= {
        pool.name: pool.advertisements for pool in objects.pool_drafts.values() if pool.legacy
    }
    return selection.group(advertisements) | legacy
