"""Reads written versions back, for the objects that still exist."""

from __future__ import annotations

from collections import ChainMap
from dataclasses import replace
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from ferrolb.decisions import config
from ferrolb.decisions.last_valid.versions import Accepted, uid_of
from ferrolb.model import (
    AddressEntry,
    AddressRanges,
    Community,
    Extent,
    ObjectRef,
    PoolName,
    RangeLength,
    array_at,
    object_at,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Iterator, Mapping

    from ferrolb.model import BfdProfile, BgpAdvertisement, BgpPeer, Json, JsonObject


_REFERENCED: Final = (config.COMMUNITY_KIND, config.BFD_PROFILE_KIND)
"""The kinds that others refer to, and that are therefore read first."""


def restore(
    versions: Mapping[ObjectRef, Json],
    objects: Mapping[ObjectRef, Json],
    passwords: config.Passwords | None = None,
) -> Accepted:
    """Return those versions that are valid, and whose objects have the same UID. Never raises.

    With `passwords`, a BGPPeer is left out if it had a password that can no longer be found.
    """
    reader = _Reader(passwords)
    for ref in sorted(versions, key=lambda ref: ref.kind not in _REFERENCED):
        if ref in objects and uid_of(objects[ref]) == uid_of(versions[ref]):
            reader.read(ref, versions[ref], current=objects[ref])
    return reader.accepted()


def as_written(
    refs: Container[ObjectRef],
    objects: Mapping[ObjectRef, Json],
    passwords: config.Passwords | None = None,
) -> Accepted:
    """Return those of the objects `refs` that are valid as they are now, conflicts aside."""
    needed = {ref: raw for ref, raw in objects.items() if ref in refs or ref.kind in _REFERENCED}
    return restore(needed, objects, passwords)


class _Reader:
    def __init__(self, passwords: config.Passwords | None) -> None:
        self._passwords = passwords
        self._aliases: dict[str, Community] = {}
        self._communities: dict[ObjectRef, config.CommunityDraft] = {}
        self._pools: dict[ObjectRef, config.PoolDraft] = {}
        self._layer2: dict[ObjectRef, config.AdvertisementDraft] = {}
        self._advertisements: dict[ObjectRef, BgpAdvertisement] = {}
        self._served: dict[ObjectRef, frozenset[PoolName]] = {}
        self._peers: dict[ObjectRef, BgpPeer] = {}
        self._profiles: dict[ObjectRef, BfdProfile] = {}

    def accepted(self) -> Accepted:
        return Accepted(
            config.AcceptedPools(pools=self._pools, communities=self._communities),
            config.AcceptedAdvertisements(l2=self._layer2),
            config.AcceptedBgp(
                peers=self._peers,
                advertisements=self._advertisements,
                bfd_profiles=self._profiles,
                served_pools=self._served,
            ),
        )

    def read(self, ref: ObjectRef, version: Json, *, current: Json) -> None:
        match ref.kind:
            case config.COMMUNITY_KIND if community := _draft_if_valid(
                config.read_community(version)
            ):
                self._communities[ref] = community
                self._aliases.update(community.aliases)
            case config.BFD_PROFILE_KIND if profile := _draft_if_valid(
                config.read_bfd_profile(version)
            ):
                self._profiles[ref] = profile
            case config.POOL_KIND if pool := _draft_if_valid(config.read_ip_address_pool(version)):
                self._pools[ref] = replace(pool, rules=config.read_pool_rules(version)[0])
            case config.LEGACY_POOL_KIND:
                if pool := _draft_if_valid(
                    config.read_address_pool(version, self._aliases_of(version))
                ):
                    self._pools[ref] = pool
            case config.L2_ADVERTISEMENT_KIND:
                self._read_layer2(ref, version)
            case config.BGP_ADVERTISEMENT_KIND:
                self._read_advertisement(ref, version)
            case config.PEER_KIND if peer := self._with_password(ref, version, current):
                self._add_peer(ref, peer, object_at(version, "profile"))
            case _:
                pass  # invalid, or of a kind that a later release has added

    def _aliases_of(self, version: Json) -> Mapping[str, Community]:
        own = {
            name: value
            for name, text in object_at(version, "aliases").items()
            if isinstance(value := config.parse_community(text_at(text)), Community)
        }
        return ChainMap(own, self._aliases)

    def _read_layer2(self, ref: ObjectRef, version: Json) -> None:
        objects = config.ConfigurationObjects(l2_advertisements=[version])
        for draft in objects.load_advertisements(nodes={}).accepted.l2.values():
            self._layer2[ref] = replace(draft, extent=_read_extent(version))

    def _read_advertisement(self, ref: ObjectRef, version: Json) -> None:
        if found := _draft_if_valid(
            config.read_bgp_advertisement(version, self._aliases_of(version))
        ):
            self._advertisements[ref] = replace(
                found,
                exceptions=tuple(sorted(_lengths(version), key=lambda one: one[:2])),
                extent=_read_extent(version),
            )
            if found.pool_selectors:
                names = array_at(version, "servedPools")
                self._served[ref] = frozenset(PoolName(text_at(name)) for name in names)

    def _with_password(self, ref: ObjectRef, version: Json, current: Json) -> BgpPeer | None:
        peer = _draft_if_valid(config.read_peer(version))
        if peer and object_at(version).get("isAuthenticated"):
            password = text_at(current, "spec", "password")
            if self._passwords is None:  # for who opens no session, it is enough that it had one
                password = password or "unknown"
            return replace(peer, password=password) if password else None
        return (
            _draft_if_valid(self._passwords.complete(ref, peer))
            if peer and self._passwords
            else peer
        )

    def _add_peer(self, ref: ObjectRef, peer: BgpPeer, profile_spec: Json) -> None:
        named = ObjectRef(config.BFD_PROFILE_KIND, ref.namespace, peer.bfd_profile)
        read = config.read_bfd_profile({"metadata": {"name": named.name}, "spec": profile_spec})
        if profile_spec and (profile := _draft_if_valid(read)):
            self._profiles.setdefault(named, profile)
        if not peer.bfd_profile or named in self._profiles:
            self._peers[ref] = peer


def _draft_if_valid[Draft](read: tuple[Draft, list[config.Issue]]) -> Draft | None:
    draft, issues = read
    return None if issues else draft


def _read_extent(version: Json) -> Extent:
    if "extent" not in object_at(version):
        return Extent(None)
    by_exit: dict[str, AddressRanges] = {}
    for part in array_at(version, "extent"):
        exits = map(text_at, array_at(part, "exits"))
        by_exit |= dict.fromkeys(exits, _read_ranges(array_at(part, "ranges")))
    return Extent(by_exit, _read_ranges(array_at(version, "limitedRanges")))


def _read_ranges(texts: Iterable[Json]) -> AddressRanges:
    return _parse_ranges(tuple(map(text_at, texts)))


@lru_cache(maxsize=4)  # advertisements for all pools have the same
def _parse_ranges(texts: tuple[str, ...]) -> AddressRanges:
    entries = map(config.parse_entry, texts)
    valid = (entry for entry in entries if isinstance(entry, AddressEntry))
    return AddressRanges.of_prefixes(prefix for entry in valid for prefix in entry.prefixes)


def _lengths(version: Json) -> Iterator[RangeLength]:
    unrouted: JsonObject = dict.fromkeys(map(text_at, array_at(version, "unroutedRanges")))
    for text, length in (unrouted | object_at(version, "lengths")).items():
        entry = config.parse_entry(text)
        if isinstance(entry, AddressEntry) and isinstance(length, int | None):
            first, last = entry.prefixes[0][0], entry.prefixes[-1][-1]
            if length is None or 0 <= length <= first.max_prefixlen:
                yield RangeLength(first.version, first, last, length)
