"""All that is configured for BGP, as one node sees it."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import chain
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.bfd_profiles import BFD_PROFILE_KIND, read_bfd_profile
from ferrolb.decisions.config.bgp_advertisements import (
    BGP_ADVERTISEMENT_KIND,
    pool_issues,
    read_bgp_advertisement,
    selects_pool,
)
from ferrolb.decisions.config.conflicts import Candidate, DraftT, resolve_conflicts
from ferrolb.decisions.config.errors import ConfigError, Issue, errors_of
from ferrolb.decisions.config.passwords import find_password
from ferrolb.decisions.config.peers import (
    PEER_KIND,
    conflicting_peer,
    contradicting_peer,
    missing_profile,
    read_peer,
)
from ferrolb.decisions.config.reading import creation_time, label_map, object_name
from ferrolb.model import (
    BfdProfile,
    BgpAdvertisement,
    BgpPeer,
    Json,
    ObjectRef,
    PoolName,
    label_keys,
    object_at,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ferrolb.decisions.config.conflicts import Ledger
    from ferrolb.decisions.config.pools import PoolDraft
    from ferrolb.model import Community, JsonObject

_BGP: Final = "bgp"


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


@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptedBgp:
    """The last valid version of each BGP object, from the previous parse; empty at start."""

    peers: Mapping[ObjectRef, BgpPeer] = field(default_factory=lambda: MappingProxyType({}))
    advertisements: Mapping[ObjectRef, BgpAdvertisement] = field(
        default_factory=lambda: MappingProxyType({})
    )
    bfd_profiles: Mapping[ObjectRef, BfdProfile] = field(
        default_factory=lambda: MappingProxyType({})
    )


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

    They also apply to addresses that Services keep from a deleted pool (C-17 in
    docs/conformance.md).
    """
    other_peers: tuple[BgpPeer, ...] = ()
    """Valid BGPPeers that select only other nodes."""
    other_by_pool: Mapping[PoolName, tuple[BgpAdvertisement, ...]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """For each pool, the valid BGPAdvertisements that select only other nodes."""
    errors: tuple[ConfigError, ...] = ()
    without_password: tuple[tuple[BgpPeer, str], ...] = ()
    """This node's peers that are not in force because of their Secret, each with the error."""
    accepted: AcceptedBgp = field(default_factory=AcceptedBgp, compare=False, repr=False)
    """The last valid version of each object; pass it to the next parse."""

    @property
    def node_labels(self) -> frozenset[str]:
        """The label keys in the node selectors of all BGPPeers and BGPAdvertisements."""
        by_pool = (self.defaults, *self.by_pool.values(), *self.other_by_pool.values())
        of_routes = (advertisement.node_selectors for group in by_pool for advertisement in group)
        of_peers = (peer.node_selectors for peer in (*self.peers, *self.other_peers))
        return label_keys(chain(*of_routes, *of_peers))

    def advertisements_of(self, pool: PoolName) -> tuple[BgpAdvertisement, ...]:
        """Return all advertisements of a pool."""
        return self.by_pool.get(pool, self.defaults)


def parse_bgp(objects: BgpObjects, *, accepted: AcceptedBgp) -> BgpConfig:
    """Parse one node's BGP configuration; an invalid object keeps its last valid version.

    Never raises, whatever the objects look like. The order of the objects does not matter.
    """
    labels = objects.node_labels
    profiles, profile_errors = _resolve(
        [_candidate(BFD_PROFILE_KIND, raw, read_bfd_profile(raw)) for raw in objects.bfd_profiles],
        accepted.bfd_profiles,
        _Independent,
    )
    known_profiles = {profile.name for profile in profiles.values()}
    listed = objects.secrets
    secrets = None if listed is None else {object_name(raw)[1]: raw for raw in listed}
    reads = not objects.names_secrets
    all_peers = [
        _candidate(PEER_KIND, raw, _completed(raw, known_profiles, secrets, reads=reads))
        for raw in objects.peers
    ]
    peers, peer_errors = _resolve(
        all_peers,
        accepted.peers,
        lambda: _PeerLedger(labels, is_frr=objects.is_frr),
        is_here=lambda peer: peer.is_at(labels),
    )
    pools = list(_drafts_with_objects(objects))
    all_advertisements = [
        _candidate(BGP_ADVERTISEMENT_KIND, raw, read_bgp_advertisement(raw, objects.communities))
        for raw in objects.advertisements
    ]
    advertisements, advertisement_errors = _resolve(
        all_advertisements,
        accepted.advertisements,
        lambda: _AdvertisementLedger(pools, labels),
        is_here=lambda advertisement: advertisement.is_at(labels),
    )
    in_force = tuple(advertisements.values())
    elsewhere = tuple(
        advertisement
        for advertisement in _valid(all_advertisements)
        if not advertisement.is_at(labels)
    )
    return BgpConfig(
        peers=tuple(peers.values()),
        bfd_profiles=tuple(profiles.values()),
        by_pool=MappingProxyType(_by_pool(in_force, objects)),
        defaults=tuple(
            advertisement
            for advertisement in in_force
            if not advertisement.pools and not advertisement.pool_selectors
        ),
        other_peers=tuple(peer for peer in _valid(all_peers) if not peer.is_at(labels)),
        other_by_pool=MappingProxyType(_by_pool(elsewhere, objects) if elsewhere else {}),
        errors=peer_errors + profile_errors + advertisement_errors,
        without_password=_without_password(objects.peers, peer_errors, peers),
        accepted=AcceptedBgp(
            peers=MappingProxyType(peers),
            advertisements=MappingProxyType(advertisements),
            bfd_profiles=MappingProxyType(profiles),
        ),
    )


def _without_password(
    raws: Sequence[Json], errors: Sequence[ConfigError], in_force: Mapping[ObjectRef, BgpPeer]
) -> tuple[tuple[BgpPeer, str], ...]:
    by_name = {object_name(raw)[1]: raw for raw in raws}
    return tuple(
        (read_peer(by_name[error.object.name])[0], error.text)
        for error in errors
        if error.path == "spec.passwordSecret" and error.object not in in_force
    )


def _candidate(kind: str, raw: Json, read: tuple[DraftT, list[Issue]]) -> Candidate[DraftT]:
    return Candidate(
        ref=ObjectRef(kind, *object_name(raw)),
        draft=read[0],
        issues=read[1],
        created=creation_time(raw),
    )


def _valid(candidates: Iterable[Candidate[DraftT]]) -> list[DraftT]:
    return [
        candidate.draft
        for candidate in sorted(candidates, key=lambda candidate: candidate.ref)
        if not candidate.issues
    ]


def _resolve(
    candidates: Iterable[Candidate[DraftT]],
    accepted: Mapping[ObjectRef, DraftT],
    new_ledger: Callable[[], Ledger[DraftT]],
    is_here: Callable[[DraftT], bool] = lambda _: True,
) -> tuple[dict[ObjectRef, DraftT], tuple[ConfigError, ...]]:
    """Resolve conflicts among BGP objects of one kind; return the accepted ones and the errors."""
    here = sorted(
        (candidate for candidate in candidates if is_here(candidate.draft)),
        key=lambda candidate: (candidate.ref.name, candidate.ref),
    )
    found = resolve_conflicts(here, accepted, new_ledger)
    errors = (
        error
        for candidate, issues in zip(here, found.issues, strict=True)
        for error in errors_of(candidate.ref, issues)
    )
    return dict(found.in_force), tuple(errors)


def _completed(
    raw: Json,
    profiles: set[str],
    secrets: Mapping[str, Json] | None,
    *,
    reads: bool,
) -> tuple[BgpPeer, list[Issue]]:
    """Parse a BGPPeer, adding an issue if its BFDProfile or Secret is missing.

    If `reads` is true, the password is copied from the Secret into the returned peer.
    """
    peer, issues = read_peer(raw)
    issues = [*issues, *missing_profile(peer, profiles)]
    if not peer.password_secret or secrets is None:
        return peer, issues
    password = find_password(peer, secrets, namespace=object_name(raw)[0])
    if isinstance(password, Issue):
        return peer, [*issues, password]
    if not password:  # as if no Secret were named, also for frr-k8s
        return replace(peer, password_secret="", password_secret_namespace=""), issues
    return replace(peer, password=password) if reads else peer, issues


def _drafts_with_objects(objects: BgpObjects) -> Iterable[tuple[PoolDraft, Json]]:
    raws = {object_name(raw): raw for raw in objects.pools}
    for ref, draft in objects.pool_drafts.items():
        raw = raws.get((ref.namespace, ref.name))
        if raw is not None and not draft.legacy:
            yield draft, raw


def _by_pool(
    advertisements: tuple[BgpAdvertisement, ...], objects: BgpObjects
) -> dict[PoolName, tuple[BgpAdvertisement, ...]]:
    found: dict[PoolName, tuple[BgpAdvertisement, ...]] = {}
    # a frozen address belongs to a pool of which only the name is known (C-17)
    for name in sorted({name for advertisement in advertisements for name in advertisement.pools}):
        found[name] = tuple(
            advertisement
            for advertisement in advertisements
            if name in advertisement.pools
            or not (advertisement.pools or advertisement.pool_selectors)
        )
    # an advertisement never applies to an AddressPool, which brings its own
    for raw in objects.legacy_pools:
        found[PoolName(object_name(raw)[1])] = _legacy_advertisements(raw, objects.communities)
    for raw in objects.pools:
        name, labels = PoolName(object_name(raw)[1]), label_map(raw)
        found[name] = tuple(
            advertisement
            for advertisement in advertisements
            if selects_pool(advertisement, name, labels)
        )
    return found


def _legacy_advertisements(
    raw: Json, communities: Mapping[str, Community]
) -> tuple[BgpAdvertisement, ...]:
    """Return the BGP advertisements inside an AddressPool; `parse_pools` reports their errors."""
    spec = object_at(raw).get("spec")
    if not isinstance(spec, dict) or spec.get("protocol") != _BGP:
        return ()
    written = spec.get("bgpAdvertisements")
    entries: list[Json] = written if isinstance(written, list) and written else [{}]
    metadata: JsonObject = {"name": object_name(raw)[1]}
    read = (
        read_bgp_advertisement({"metadata": metadata, "spec": entry}, communities)
        for entry in entries
    )
    return tuple(advertisement for advertisement, issues in read if not issues)


class _Independent:
    """A no-op conflict checker, for a kind whose objects cannot conflict with each other."""

    def conflicts(self, draft: object) -> list[Issue]:
        """Return no issues, since these objects never conflict."""
        del draft
        return []

    def add(self, draft: object, place: int) -> None:
        """Do nothing, since no later object can conflict with this one."""

    def covers(self, draft: object) -> bool:
        """Return True, which means that `draft` claims no new name or address.

        Objects of a kind that cannot conflict never claim any.
        """
        del draft
        return True


class _PeerLedger:
    """Collects a node's accepted BGPPeers, to find conflicts with each further one."""

    def __init__(self, labels: Mapping[str, str], *, is_frr: bool) -> None:
        self._labels = labels
        self._is_frr = is_frr
        self._peers: list[BgpPeer] = []

    def conflicts(self, draft: BgpPeer) -> list[Issue]:
        """Return what is wrong if the node would talk twice to one router, or FRR cannot do it."""
        found = conflicting_peer(draft, self._peers, [self._labels])
        if found is None and self._is_frr:
            found = contradicting_peer(draft, self._peers, [self._labels])
        return [] if found is None else [found]

    def add(self, draft: BgpPeer, place: int) -> None:
        """Record a BGPPeer as accepted, for later conflict checks; `place` is ignored."""
        del place
        self._peers.append(draft)

    def covers(self, draft: BgpPeer) -> bool:
        """Return whether an accepted BGPPeer already has this peer's router."""
        return any(peer.endpoint == draft.endpoint for peer in self._peers)


class _AdvertisementLedger:
    """Collects the accepted BGPAdvertisements, to find conflicts with each further one."""

    def __init__(self, pools: list[tuple[PoolDraft, Json]], labels: Mapping[str, str]) -> None:
        self._pools = pools
        self._labels = labels
        self._advertisements: list[BgpAdvertisement] = []

    def conflicts(self, draft: BgpAdvertisement) -> list[Issue]:
        """Return a BGPAdvertisement's conflicts with the pools and the accepted advertisements.

        Its aggregation length may not fit a pool, or its local preference may contradict another's.
        """
        return pool_issues(draft, self._advertisements, self._pools, [self._labels])

    def add(self, draft: BgpAdvertisement, place: int) -> None:
        """Record a BGPAdvertisement as accepted, for later conflict checks; `place` is ignored."""
        del place
        self._advertisements.append(draft)

    def covers(self, draft: BgpAdvertisement) -> bool:
        """Return whether an equal advertisement is accepted, ignoring communities, MED, prepend."""
        return any(
            replace(
                advertisement, communities=draft.communities, med=draft.med, prepend=draft.prepend
            )
            == draft
            for advertisement in self._advertisements
        )
