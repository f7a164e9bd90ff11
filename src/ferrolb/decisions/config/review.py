"""Finds advertisements and BGPPeers that are invalid or have no effect, across all nodes.

A speaker cannot do that, since it reads only what selects its own node. The results are only
reported to users; they do not change what is announced.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.advertisement_drafts import read_l2_advertisement
from ferrolb.decisions.config.advertisements import L2_ADVERTISEMENT_KIND
from ferrolb.decisions.config.annotations import stray_annotations
from ferrolb.decisions.config.bfd_profiles import BFD_PROFILE_KIND, read_bfd_profile
from ferrolb.decisions.config.bgp_advertisements import (
    BGP_ADVERTISEMENT_KIND,
    read_bgp_advertisement,
)
from ferrolb.decisions.config.bgp_objects import AcceptedBgp
from ferrolb.decisions.config.errors import ConfigError, ConfigRemark, Issue, errors_of, remarks_of
from ferrolb.decisions.config.failback import read_failback
from ferrolb.decisions.config.path_annotations import own_annotations, read_path_annotations
from ferrolb.decisions.config.peer_annotations import unused_label
from ferrolb.decisions.config.peers import (
    PEER_KIND,
    conflicting_peer,
    missing_profile,
    read_peer,
    twin_remark,
)
from ferrolb.decisions.config.placement import read_placement
from ferrolb.decisions.config.pool_selection import PoolSelection
from ferrolb.decisions.config.pools import POOL_KIND
from ferrolb.decisions.config.reading import creation_time, object_name
from ferrolb.decisions.config.references import LabelIndex, impossible_interfaces, missing_names
from ferrolb.decisions.config.remarks import peer_remarks
from ferrolb.decisions.config.reply_annotations import read_answer_ping, read_reply_via
from ferrolb.decisions.config.routes_in_force import routes_in_force
from ferrolb.model import NodeName, ObjectRef, PoolName, object_at, quote_some

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Mapping, Sequence

    from ferrolb.decisions.config.advertisement_drafts import AdvertisementDraft
    from ferrolb.decisions.config.loader import ConfigurationObjects
    from ferrolb.decisions.config.parse import PoolConfig
    from ferrolb.model import BgpAdvertisement, BgpPeer, Json

_POOLS_PATH: Final = "spec.ipAddressPools"

_PEERS_PATH: Final = "spec.peers"


@dataclass(frozen=True, slots=True)
class BgpReach:
    """Whether a BGPAdvertisement can reach a router, judging by the configuration alone."""

    advertisement: BgpAdvertisement
    nodes: frozenset[NodeName] = frozenset()
    """The known nodes that both the BGPAdvertisement and one of its BGPPeers select."""
    obstacle: str = ""
    """Why the BGPAdvertisement reaches no router, and the remedy; empty if it may reach one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Review:
    """The cluster-wide errors and remarks about advertisements, BGPPeers and BFDProfiles."""

    errors: tuple[ConfigError, ...] = ()
    remarks: tuple[ConfigRemark, ...] = ()
    reach: Mapping[PoolName, tuple[BgpReach, ...]] = field(default_factory=dict)
    """For each pool, whether each of its BGPAdvertisements can reach a router."""
    node_labels: frozenset[str] = field(default=frozenset(), compare=False)
    """The Node label keys in the selectors of advertisements and BGPPeers.

    A change to any other Node label cannot change this result.
    """


def review_configuration(
    objects: ConfigurationObjects,
    *,
    node_labels: Mapping[NodeName, Mapping[str, str]],
    incomplete_kinds: Container[str] = (),
    pools: PoolConfig | None = None,
    accepted: AcceptedBgp | None = None,
) -> Review:
    """Find invalid or ineffective advertisements, BGPPeers and BFDProfiles. Never raises.

    Empty `node_labels` mean that the nodes are unknown. No BGPPeer or BFDProfile is reported as
    missing if its kind is among the `incomplete_kinds`. `pools` and `accepted` are the versions in
    force, if known; they decide at which object a conflict is reported.
    """
    reviewer = _Reviewer(objects, node_labels, incomplete_kinds, accepted or AcceptedBgp())
    return reviewer.review(pools)


class _Reviewer:
    """Collects cluster-wide errors and warnings on advertisements, BGPPeers and BFDProfiles."""

    def __init__(
        self,
        objects: ConfigurationObjects,
        node_labels: Mapping[NodeName, Mapping[str, str]],
        incomplete_kinds: Container[str],
        accepted: AcceptedBgp,
    ) -> None:
        self._accepted = accepted
        self._node_labels = node_labels
        self._twins: dict[str, str] = {}
        self._objects = objects
        self._knows_all_peers = PEER_KIND not in incomplete_kinds
        self._profiles = None if BFD_PROFILE_KIND in incomplete_kinds else objects.bfd_profiles
        self._nodes = LabelIndex("Node", node_labels)
        self._pools = PoolSelection(objects.pools)
        self._pool_names = _names([*objects.pools, *objects.legacy_pools])
        self._peer_names = _names(objects.peers)
        # the selected nodes of each peer that may be in force
        self._peer_nodes: dict[str, frozenset[NodeName]] = {}
        self._errors: list[ConfigError] = []
        self._remarks: list[ConfigRemark] = []

    def review(self, pools: PoolConfig | None) -> Review:
        """Return the errors and warnings for all advertisements, BGPPeers and BFDProfiles.

        Call it only once, as they accumulate in this object.
        """
        for raw in _sort_oldest_first(self._objects.l2_advertisements):
            draft, issues = read_l2_advertisement(raw)
            remarks = self._pool_remarks(draft) + self._node_remarks(draft)
            remarks += impossible_interfaces(draft.interfaces)
            remarks += read_failback(raw)[1] + read_placement(raw)[2]
            remarks += read_reply_via(raw)[1] + read_answer_ping(raw)[1]
            self._add(L2_ADVERTISEMENT_KIND, raw, errors=issues, remarks=remarks)
        for raw in _sort_oldest_first(self._profiles or ()):
            self._add(BFD_PROFILE_KIND, raw, errors=read_bfd_profile(raw)[1], remarks=[])
        self._review_peers()
        reaches = {entry.advertisement.name: entry for entry in self._review_bgp(pools)}
        by_pool = self._pools.group([entry.advertisement for entry in reaches.values()])
        reach = {
            name: tuple(reaches[advertisement.name] for advertisement in selecting)
            for name, selecting in by_pool.items()
            if selecting and name in self._pools.index.names
        }
        return Review(
            errors=tuple(self._errors),
            remarks=tuple(self._remarks),
            reach=reach,
            node_labels=frozenset(self._nodes.used_keys),
        )

    def _add(self, kind: str, raw: Json, *, errors: list[Issue], remarks: list[Issue]) -> None:
        ref = ObjectRef(kind, *object_name(raw))
        self._errors += errors_of(ref, errors)
        if not errors:  # an invalid object is read only in part
            self._remarks += remarks_of(ref, remarks)
        self._remarks += remarks_of(ref, stray_annotations(kind, own_annotations(raw)))

    def _pool_remarks(self, advertisement: AdvertisementDraft | BgpAdvertisement) -> list[Issue]:
        missing = missing_names(
            advertisement.pools, self._pool_names, kind=POOL_KIND, path=_POOLS_PATH
        )
        return missing + self._pools.index.unmatched(
            advertisement.pool_selectors, "ipAddressPoolSelectors"
        )

    def _node_remarks(
        self, resource: AdvertisementDraft | BgpAdvertisement | BgpPeer
    ) -> list[Issue]:
        return self._nodes.unmatched(resource.node_selectors, "nodeSelectors")

    def _review_peers(self) -> None:
        profiles = self._profiles
        profile_names = _names(profiles or ())
        # each node has one session per address, port and VRF
        sessions: dict[tuple[str, int, str], dict[NodeName, BgpPeer]] = {}
        running = set(self._accepted.peers.values())
        read = [(raw, *read_peer(raw)) for raw in _sort_oldest_first(self._objects.peers)]
        for raw, peer, wrong in sorted(read, key=lambda one: one[1] not in running):
            issues = list(wrong)
            nodes = self._nodes.names if issues else self._nodes.select(peer.node_selectors)
            if not _was_never_valid(raw, issues):
                self._peer_nodes[peer.name] = nodes
            if profiles is not None:
                issues += missing_profile(peer, profile_names)
            if peer.my_asn_label:
                nodes &= self._nodes.select(peer.selectors)
            taken = sessions.setdefault(peer.endpoint, {})
            others_here = [taken[node] for node in sorted(nodes) if node in taken]
            if not issues and (conflict := conflicting_peer(peer, others_here, ())):
                issues.append(replace(conflict, transient=True))
            remarks = self._node_remarks(peer) + peer_remarks(peer)
            remarks += unused_label(peer, self._node_labels.values())
            if not issues and others_here:
                self._twins[peer.name] = others_here[0].name
                remarks.append(twin_remark(others_here[0]))
            elif not issues:
                taken.update(dict.fromkeys(nodes, peer))
            self._add(PEER_KIND, raw, errors=issues, remarks=remarks)

    def _review_bgp(self, pools: PoolConfig | None) -> Iterator[BgpReach]:
        objects = self._objects
        if not objects.bgp_advertisements:
            return
        pools = pools or replace(objects, legacy_pools=()).load_pools()
        inputs = replace(objects.for_bgp(pools), all_nodes=self._node_labels)
        conflicts: dict[str, list[Issue]] = {}
        for error in routes_in_force(inputs, self._accepted, self._twins).errors:
            issue = Issue(
                error.path,
                error.message,
                transient=True,
                cause=error.cause,
                conflicts_with=error.conflicts_with,
            )
            conflicts.setdefault(error.object.name, []).append(issue)
        for raw in _sort_oldest_first(objects.bgp_advertisements):
            advertisement, issues = read_bgp_advertisement(raw, pools.communities)
            nodes = self._nodes.select(advertisement.node_selectors)
            if issues := issues or conflicts.get(advertisement.name, []):
                self._add(BGP_ADVERTISEMENT_KIND, raw, errors=issues, remarks=[])
                yield _reach_of_invalid(advertisement, raw, issues)
                continue
            reach, remarks = self._reach(advertisement, nodes)
            remarks += [*self._pool_remarks(advertisement), *read_path_annotations(raw).invalid]
            remarks += read_answer_ping(raw)[1]
            self._add(BGP_ADVERTISEMENT_KIND, raw, errors=[], remarks=remarks)
            yield reach

    def _reach(
        self, advertisement: BgpAdvertisement, nodes: frozenset[NodeName]
    ) -> tuple[BgpReach, list[Issue]]:
        """Return from which of `nodes` a BGPAdvertisement reaches a router, and any warnings."""
        if unmatched := self._node_remarks(advertisement):
            return BgpReach(advertisement, obstacle=unmatched[0].message), unmatched
        if not self._knows_all_peers:
            return BgpReach(advertisement, nodes), []
        missing = missing_names(
            advertisement.peers, self._peer_names, kind=PEER_KIND, path=_PEERS_PATH
        )
        peers = sorted(self._peer_names & (advertisement.peers or self._peer_names))
        usable = [self._peer_nodes[name] for name in peers if name in self._peer_nodes]
        nodes &= frozenset[NodeName]().union(*usable)
        if usable and (nodes or not self._nodes.names):
            return BgpReach(advertisement, nodes), missing
        if missing and not peers:
            return BgpReach(advertisement, obstacle=missing[0].message), missing
        if not peers:
            text = "there is no BGPPeer in its namespace; create one there for each router"
        elif not usable:
            text = f"BGPPeer {quote_some(peers)} is invalid; the events of the BGPPeer say why"
        else:
            text = (
                f"none of its nodes is selected by BGPPeer {quote_some(peers)}; "
                "correct the nodeSelectors of one of them"
            )
        return BgpReach(advertisement, obstacle=text), [*missing, Issue(_PEERS_PATH, text)]


def _reach_of_invalid(advertisement: BgpAdvertisement, raw: Json, issues: list[Issue]) -> BgpReach:
    if _was_never_valid(raw, issues):
        return BgpReach(advertisement, obstacle=f"it is invalid: {issues[0].text}")
    # speakers may use an earlier version, which may select anything
    return BgpReach(
        replace(advertisement, pools=frozenset(), pool_selectors=(), service_selectors=())
    )


def _was_never_valid(raw: Json, issues: list[Issue]) -> bool:
    """Return whether the object was never edited, and has an error that only an edit can fix."""
    is_first = object_at(raw, "metadata").get("generation") == 1
    return is_first and any(not issue.transient for issue in issues)


def _names(raws: Sequence[Json]) -> frozenset[str]:
    return frozenset(object_name(raw)[1] for raw in raws)


def _sort_oldest_first(raws: Sequence[Json]) -> list[Json]:
    return sorted(raws, key=lambda raw: (creation_time(raw), object_name(raw)))
