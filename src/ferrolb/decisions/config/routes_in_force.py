"""Chooses the version of each BGPAdvertisement that applies, and the ranges that it applies to.

An advertisement that is wrong in itself, or whose edit contradicts another, keeps its last valid
version. What depends on the pools is judged for each range, since a pool or a label can change
under an advertisement: the other ranges keep their routes.
"""

from __future__ import annotations

from collections import ChainMap
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ferrolb.decisions.config.aggregation import MAX_LENGTH, aggregation_issues, shortest_length
from ferrolb.decisions.config.bgp_advertisements import (
    BGP_ADVERTISEMENT_KIND,
    read_bgp_advertisement,
)
from ferrolb.decisions.config.bgp_conflicts import preference_issue
from ferrolb.decisions.config.conflicts import Candidate, resolve_conflicts
from ferrolb.decisions.config.errors import ConfigError, Issue, errors_of
from ferrolb.decisions.config.extents import is_selection_readable
from ferrolb.decisions.config.pool_selection import PoolSelection
from ferrolb.decisions.config.reading import creation_time, object_name
from ferrolb.decisions.config.reply_annotations import read_answer_ping
from ferrolb.model import AddressRanges, ObjectRef, RangeLength, summarize_range

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.decisions.config.bgp_objects import AcceptedBgp, BgpObjects
    from ferrolb.model import AddressEntry, BgpAdvertisement, Community, NodeName, PoolName


@dataclass(frozen=True, slots=True, kw_only=True)
class RoutesInForce:
    """The BGPAdvertisements that apply on any node, and the errors that concern this one."""

    advertisements: Mapping[ObjectRef, BgpAdvertisement]
    written: Mapping[ObjectRef, BgpAdvertisement]
    """Each as it is written, valid or not, if its pools and peers can be read."""
    served_pools: Mapping[ObjectRef, frozenset[PoolName]]
    errors: tuple[ConfigError, ...]


def routes_in_force(
    objects: BgpObjects, accepted: AcceptedBgp, twins: Mapping[str, str]
) -> RoutesInForce:
    """Resolve the BGPAdvertisements; `twins` is that of `PeersInForce`."""
    aliases = dict(objects.communities)
    before = {
        ref: _with_current_aliases(version, aliases)
        for ref, version in accepted.advertisements.items()
    }
    candidates: list[Candidate[BgpAdvertisement]] = []
    issues: dict[ObjectRef, list[Issue]] = {}
    written: dict[ObjectRef, BgpAdvertisement] = {}
    selection = PoolSelection(objects.pools)
    for raw in sorted(objects.advertisements, key=object_name):
        ref = ObjectRef(BGP_ADVERTISEMENT_KIND, *object_name(raw))
        draft, wrong = read_bgp_advertisement(raw, aliases)
        issues[ref] = wrong
        if wrong and ref in before:  # it keeps the values of deleted aliases
            known = ChainMap(aliases, dict(before[ref].community_names))
            draft, wrong = read_bgp_advertisement(raw, known)
        if ref in before and read_answer_ping(raw)[0] is None:
            draft = replace(draft, answers_ping=before[ref].answers_ping)
        if is_selection_readable(wrong):
            written[ref] = draft
        if not wrong:
            draft, kept = objects.leftovers.keep(
                draft, before.get(ref, draft), selection=selection, now=objects.read_at
            )
            draft = _with_renamed_peers(draft, written[ref], twins)
            issues[ref] = [*issues[ref], *kept]
        candidates.append(Candidate(ref=ref, draft=draft, issues=wrong, created=creation_time(raw)))
    scope = _Scope(objects, twins, [*before.values(), *(one.draft for one in candidates)])
    served = {
        ref: accepted.served_pools.get(ref, scope.selection.of(version))
        for ref, version in before.items()
        if scope.nodes_of(version)
    }
    running = {
        ref.name: (version, scope.selection.of(version).difference(served.get(ref, ())))
        for ref, version in before.items()
    }
    found = resolve_conflicts(candidates, before, lambda: _AcceptedPreferences(scope, running))
    by_age = sorted(candidates, key=lambda one: (not one.created, one.created))
    versions = {one.ref: found.in_force[one.ref] for one in by_age if one.ref in found.in_force}
    ranges = _Ranges(scope, versions, before=accepted.advertisements, served=served)
    errors: list[ConfigError] = []
    for candidate, rejections in zip(candidates, found.issues, strict=True):
        ref = candidate.ref
        if scope.nodes_of(candidate.draft) or scope.nodes_of(versions.get(ref, candidate.draft)):
            every = [
                *issues[ref],
                *rejections[len(candidate.issues) :],
                *ranges.issues.get(ref, ()),
            ]
            errors += errors_of(ref, list(dict.fromkeys(every)))
    return RoutesInForce(
        advertisements={ref: ranges.with_exceptions(ref) for ref in found.in_force},
        written=written,
        served_pools={ref: ranges.served_pools(ref) for ref in versions},
        errors=tuple(errors),
    )


def for_sessions(advertisement: BgpAdvertisement, twins: Mapping[str, str]) -> BgpAdvertisement:
    """Return the advertisement naming, for each of its peers, the twin that has the session."""
    peers = frozenset(twins.get(name, name) for name in advertisement.peers)
    return advertisement if peers == advertisement.peers else replace(advertisement, peers=peers)


def _with_renamed_peers(
    version: BgpAdvertisement, written: BgpAdvertisement, twins: Mapping[str, str]
) -> BgpAdvertisement:
    """Return a former version with the written names of peers, if they mean the same sessions."""
    if for_sessions(version, twins).peers == for_sessions(written, twins).peers:
        return replace(version, peers=written.peers)
    return version


def _with_current_aliases(
    version: BgpAdvertisement, aliases: Mapping[str, Community]
) -> BgpAdvertisement:
    """Return a last valid version with today's values of its aliases, and without exceptions."""
    values = {text: aliases.get(text, value) for text, value in version.community_names}
    return replace(
        version,
        communities=frozenset(values.values()),
        community_names=tuple(values.items()),
        exceptions=(),
    )


class _Scope:
    """Finds the pools, nodes and routers that an advertisement is for."""

    def __init__(
        self, objects: BgpObjects, twins: Mapping[str, str], versions: list[BgpAdvertisement]
    ) -> None:
        self.selection = PoolSelection(objects.pools)
        self.entries = {
            pool.name: pool.entries for pool in objects.pool_drafts.values() if not pool.legacy
        }
        self._families = {
            name: sorted({entry.prefixes[0].version for entry in entries})
            for name, entries in self.entries.items()
        }
        self._nodes = objects.nodes()
        self._pool_ranges = objects.ranges
        self._twins = twins
        self._has_preferences = len({version.preference for version in versions}) > 1

    def nodes_of(self, advertisement: BgpAdvertisement) -> frozenset[NodeName]:
        return self._nodes.select(advertisement.node_selectors)

    def is_frozen(self, exception: RangeLength) -> bool:
        """Return whether a range is in no pool any more, while Services may keep its addresses."""
        ranges = AddressRanges.of_prefixes(summarize_range(exception.first, exception.last))
        return self._pool_ranges.frozen_among(ranges) == ranges

    def pools_of(self, advertisement: BgpAdvertisement) -> list[PoolName]:
        return sorted(name for name in self.selection.of(advertisement) if name in self.entries)

    def contested(self, advertisement: BgpAdvertisement) -> Iterator[tuple[PoolName, int]]:
        """Yield each pool and IP version for which another `preference` may be set."""
        may_conflict = self._has_preferences and not advertisement.service_selectors
        if may_conflict and self.nodes_of(advertisement):
            for pool in self.pools_of(advertisement):
                yield from ((pool, family) for family in self._families[pool])

    def share_session(self, advertisement: BgpAdvertisement, other: BgpAdvertisement) -> bool:
        ours, theirs = (for_sessions(one, self._twins).peers for one in (advertisement, other))
        if ours and theirs and ours.isdisjoint(theirs):
            return False
        return not self.nodes_of(advertisement).isdisjoint(self.nodes_of(other))


class _Preferences:
    """The `preference` that each advertisement has set, by pool, IP version and length."""

    def __init__(self, scope: _Scope) -> None:
        self._scope = scope
        self._set: dict[
            tuple[PoolName, int, int], dict[tuple[int, int], list[BgpAdvertisement]]
        ] = {}

    def conflicts(self, new: BgpAdvertisement, pool: PoolName, family: int) -> list[Issue]:
        return [
            preference_issue(new, other, pool)
            for preference, others in self._set.get((pool, family, new.length(family)), {}).items()
            if preference != new.preference
            for other in others
            if self._scope.share_session(new, other)
        ]

    def add(self, new: BgpAdvertisement, pool: PoolName, family: int) -> None:
        by_preference = self._set.setdefault((pool, family, new.length(family)), {})
        by_preference.setdefault(new.preference, []).append(new)


class _AcceptedPreferences:
    """Rejects new and edited advertisements that contradict an accepted `preference`."""

    def __init__(
        self, scope: _Scope, running: Mapping[str, tuple[BgpAdvertisement, frozenset[PoolName]]]
    ) -> None:
        """`running` has each last valid version, with its pools that it has not served so far."""
        self._scope = scope
        self._running = running
        self._preferences = _Preferences(scope)
        self._added: list[BgpAdvertisement] = []

    def conflicts(self, draft: BgpAdvertisement) -> list[Issue]:
        # a conflict that no edit caused, or that costs no route, is left to `_Ranges`
        version, unserved = self._running.get(draft.name, (None, frozenset()))
        if draft == version:
            return []
        places = (place for place in self._scope.contested(draft) if place[0] not in unserved)
        return [issue for place in places for issue in self._preferences.conflicts(draft, *place)]

    def add(self, draft: BgpAdvertisement, place: int) -> None:
        del place
        self._added.append(draft)
        for pool, family in self._scope.contested(draft):
            self._preferences.add(draft, pool, family)

    def covers(self, draft: BgpAdvertisement) -> bool:
        return any(
            replace(one, communities=draft.communities, med=draft.med, prepend=draft.prepend)
            == draft
            for one in self._added
        )


class _Ranges:
    """Finds the ranges to which advertisements in force, oldest first, cannot apply as written."""

    def __init__(
        self,
        scope: _Scope,
        versions: Mapping[ObjectRef, BgpAdvertisement],
        *,
        before: Mapping[ObjectRef, BgpAdvertisement],
        served: Mapping[ObjectRef, frozenset[PoolName]],
    ) -> None:
        self._scope = scope
        self._versions = versions
        self._before = before
        self._served_before = served
        self.issues: dict[ObjectRef, list[Issue]] = {ref: [] for ref in versions}
        self._lengths: dict[ObjectRef, dict[AddressEntry, int | None]] = {
            ref: {} for ref in versions
        }
        self._lost: dict[ObjectRef, set[PoolName]] = {}
        for ref in versions:
            self._check_lengths(ref)
        self._check_preferences()

    def with_exceptions(self, ref: ObjectRef) -> BgpAdvertisement:
        exceptions = [
            RangeLength(
                entry.prefixes[0].version, entry.prefixes[0][0], entry.prefixes[-1][-1], length
            )
            for entry, length in self._lengths[ref].items()
        ]
        if ref in self._before:
            exceptions += filter(self._scope.is_frozen, self._before[ref].exceptions)
        version = self._versions[ref]
        return replace(version, exceptions=tuple(sorted(exceptions))) if exceptions else version

    def served_pools(self, ref: ObjectRef) -> frozenset[PoolName]:
        version = self._versions[ref]
        pools = self._scope.selection.of(version) if self._scope.nodes_of(version) else frozenset()
        return pools - self._lost[ref] if ref in self._lost else pools

    def _check_lengths(self, ref: ObjectRef) -> None:
        version = self._versions[ref]
        lengths = {family: version.length(family) for family in MAX_LENGTH}
        for pool in self._scope.pools_of(version) if lengths != MAX_LENGTH else ():
            for entry in self._scope.entries[pool]:
                for issue in aggregation_issues(lengths, [entry], path="spec"):
                    length = self._lengths[ref][entry] = self._former_length(ref, pool, entry)
                    effect = "gets no route from it" if length is None else f"stays at /{length}"
                    cause = f"this range of pool {pool} {effect}"
                    self.issues[ref].append(replace(issue, cause=cause))

    def _former_length(self, ref: ObjectRef, pool: PoolName, entry: AddressEntry) -> int | None:
        """Return the length with which a range was announced so far, if that still fits."""
        if pool not in self._served_before.get(ref, ()):
            return None
        length = self._before[ref].length_for(entry.prefixes[0][0])
        return length if length is not None and length >= shortest_length(entry) else None

    def _check_preferences(self) -> None:
        """Give the routes of each pool to whichever served it before, and else to the older."""
        preferences = _Preferences(self._scope)
        claims = [
            (ref, pool, family)
            for ref, version in self._versions.items()
            for pool, family in self._scope.contested(version)
        ]
        claims.sort(key=lambda claim: claim[1] not in self._served_before.get(claim[0], ()))
        for ref, pool, family in claims:
            if issues := preferences.conflicts(self._versions[ref], pool, family):
                self.issues[ref] += issues
                self._lost.setdefault(ref, set()).add(pool)
                entries = self._scope.entries[pool]
                self._lengths[ref] |= {
                    entry: None for entry in entries if entry.prefixes[0].version == family
                }
            else:
                preferences.add(self._versions[ref], pool, family)
