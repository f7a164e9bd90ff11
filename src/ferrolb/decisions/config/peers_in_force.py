"""Chooses the version of each BGPPeer and BFDProfile that applies.

Two BGPPeers with the same spec are twins: they share one session, and each stands for the other in
a BGPAdvertisement. So a BGPPeer can be renamed without losing a route. If its spec changes too, the
new one is invalid until the old one is deleted, whose session takes its routes meanwhile.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ferrolb.decisions.config.bfd_profiles import BFD_PROFILE_KIND, read_bfd_profile
from ferrolb.decisions.config.conflicts import Candidate, resolve_conflicts
from ferrolb.decisions.config.errors import ConfigError, Issue, errors_of
from ferrolb.decisions.config.passwords import find_password
from ferrolb.decisions.config.peers import (
    PEER_KIND,
    conflicting_peer,
    contradicting_peer,
    missing_profile,
    read_peer,
)
from ferrolb.decisions.config.reading import creation_time, object_name
from ferrolb.model import ObjectRef

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ferrolb.decisions.config.bgp_objects import AcceptedBgp, BgpObjects
    from ferrolb.decisions.config.references import LabelIndex
    from ferrolb.model import BfdProfile, BgpPeer, Json, NodeName


@dataclass(frozen=True, slots=True, kw_only=True)
class PeersInForce:
    """The BGPPeers and BFDProfiles that apply on any node, and the errors that concern this one."""

    peers: Mapping[ObjectRef, BgpPeer]
    written: tuple[BgpPeer, ...]
    """The readable part of each BGPPeer, valid or not."""
    profiles: Mapping[ObjectRef, BfdProfile]
    elsewhere: frozenset[ObjectRef]
    twins: Mapping[str, str]
    """For each BGPPeer with an older twin, the name of the oldest, which has the session."""
    stand_ins: Mapping[str, str]
    """For each BGPPeer that is not in force, the one that has the session with its router."""
    errors: tuple[ConfigError, ...]


def peers_in_force(objects: BgpObjects, accepted: AcceptedBgp) -> PeersInForce:
    """Resolve the BGPPeers and BFDProfiles; an invalid one keeps its last valid version."""
    profiles, profile_errors = _profiles(objects, accepted)
    profile_names = {ref.name for ref in profiles}
    nodes = objects.nodes()
    passwords = Passwords(objects.secrets, reads=not objects.names_secrets)
    before = {ref: passwords.complete(ref, peer)[0] for ref, peer in accepted.peers.items()}
    raws = {ObjectRef(PEER_KIND, *object_name(raw)): raw for raw in objects.peers}
    candidates: list[Candidate[BgpPeer]] = []
    tolerated: dict[ObjectRef, list[Issue]] = {}
    for ref in sorted(raws):
        peer, issues = read_peer(raws[ref])
        missing = missing_profile(peer, profile_names)
        if ref in before and before[ref].bfd_profile == peer.bfd_profile:
            tolerated[ref], missing = missing, []  # it keeps the deleted profile
        peer, of_password = passwords.complete(ref, peer)
        created = "" if ref in accepted.peers_elsewhere else creation_time(raws[ref])
        issues = [*issues, *missing, *of_password]
        candidates.append(Candidate(ref=ref, draft=peer, issues=issues, created=created))
    found = resolve_conflicts(
        candidates, before, lambda: _AcceptedPeers(nodes, is_frr=objects.is_frr)
    )
    peers = found.in_force
    here = {ref for ref, peer in peers.items() if nodes.select(peer.selectors)}
    errors = (
        error
        for candidate, issues in zip(candidates, found.issues, strict=True)
        if candidate.ref in here or nodes.select(candidate.draft.node_selectors)
        for error in errors_of(candidate.ref, issues + tolerated.get(candidate.ref, []))
    )
    used = {peer.bfd_profile for peer in peers.values()}
    kept = {ref: profile for ref, profile in accepted.bfd_profiles.items() if ref.name in used}
    twins = _twins(peers, raws)
    sessions = {peers[ref].endpoint: ref.name for ref in sorted(here) if ref.name not in twins}
    rejected = (candidate.draft for candidate in candidates if candidate.ref not in peers)
    return PeersInForce(
        peers=peers,
        written=tuple(candidate.draft for candidate in candidates),
        profiles=dict(sorted((kept | profiles).items())),
        elsewhere=frozenset(peers.keys() - here),
        twins=twins,
        stand_ins={
            peer.name: sessions[peer.endpoint]
            for peer in rejected
            if peer.endpoint in sessions and nodes.select(peer.selectors)
        },
        errors=(*errors, *profile_errors),
    )


def _profiles(
    objects: BgpObjects, accepted: AcceptedBgp
) -> tuple[dict[ObjectRef, BfdProfile], list[ConfigError]]:
    profiles: dict[ObjectRef, BfdProfile] = {}
    errors: list[ConfigError] = []
    for raw in sorted(objects.bfd_profiles, key=object_name):
        ref = ObjectRef(BFD_PROFILE_KIND, *object_name(raw))
        profile, issues = read_bfd_profile(raw)
        errors += errors_of(ref, issues)
        if version := accepted.bfd_profiles.get(ref) if issues else profile:
            profiles[ref] = version
    return profiles, errors


def _twins(peers: Mapping[ObjectRef, BgpPeer], raws: Mapping[ObjectRef, Json]) -> dict[str, str]:
    oldest: dict[BgpPeer, str] = {}
    return {
        ref.name: name
        for ref in sorted(peers, key=lambda ref: (creation_time(raws[ref]), ref))
        if (name := oldest.setdefault(replace(peers[ref], name=""), ref.name)) != ref.name
    }


class Passwords:
    """Looks up the Secrets that BGPPeers name."""

    def __init__(self, listed: Sequence[Json] | None, *, reads: bool = True) -> None:
        """With None for `listed`, nothing is checked; without `reads`, no password is copied."""
        self._secrets = None if listed is None else {object_name(raw)[1]: raw for raw in listed}
        self._reads = reads

    def complete(self, ref: ObjectRef, peer: BgpPeer) -> tuple[BgpPeer, list[Issue]]:
        """Return the peer with its Secret's password, or unchanged with what is wrong."""
        if not peer.password_secret or self._secrets is None:
            return peer, []
        password = find_password(peer, self._secrets, namespace=ref.namespace)
        if isinstance(password, Issue):
            return peer, [password]
        if not password:  # as if no Secret were named, also for frr-k8s
            return replace(peer, password="", password_secret="", password_secret_namespace=""), []
        return replace(peer, password=password) if self._reads else peer, []


class _AcceptedPeers:
    """Collects each node's accepted BGPPeers, to find conflicts with each further one."""

    def __init__(self, nodes: LabelIndex[NodeName], *, is_frr: bool) -> None:
        self._nodes = nodes
        self._is_frr = is_frr
        self._sessions: dict[NodeName, dict[tuple[str, int, str], BgpPeer]] = {}

    def conflicts(self, draft: BgpPeer) -> list[Issue]:
        """Return what is wrong if a node would talk twice to one router, or FRR cannot do it."""
        endpoint = draft.endpoint
        for node in sorted(self._nodes.select(draft.selectors)):
            sessions = self._sessions.get(node, {})
            found = None
            if endpoint in sessions:
                found = conflicting_peer(draft, [sessions[endpoint]], ())
            elif self._is_frr:
                found = self._contradiction(draft, sessions.values(), self._nodes.labels[node])
            if found:
                return [found]
        return []

    @staticmethod
    def _contradiction(
        draft: BgpPeer, others: Iterable[BgpPeer], labels: Mapping[str, str]
    ) -> Issue | None:
        """Compare the peers with the node's own AS number, leaving out those that find none."""
        own = draft.asn_at(labels)
        known = [other.with_asn(asn) for other in others if (asn := other.asn_at(labels))]
        return contradicting_peer(draft.with_asn(own), known, ()) if own else None

    def add(self, draft: BgpPeer, place: int) -> None:
        """Record a BGPPeer as accepted, for later conflict checks; `place` is ignored."""
        del place
        endpoint = draft.endpoint
        for node in self._nodes.select(draft.selectors):
            self._sessions.setdefault(node, {}).setdefault(endpoint, draft)

    def covers(self, draft: BgpPeer) -> bool:
        """Return whether each of this peer's nodes already has a session with its router."""
        nodes = self._nodes.select(draft.selectors)
        endpoint = draft.endpoint
        return all(endpoint in self._sessions.get(node, ()) for node in nodes)
