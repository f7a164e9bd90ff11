"""The written form of an accepted version: the object's parsed fields, and what it depended on.

Beside `kind`, `metadata` and `spec`, a version may have:

- `aliases`: the values of the community names in it.
- `profile`: the spec of its BFDProfile.
- `isAuthenticated`: it had a `spec.password`, which is not written.
- `lengths`: the earlier aggregation length of each range that its own does not fit.
- `unroutedRanges`: the ranges that had no such length, or lost a conflict.
- `servedPools`: the pools that it served, if labels select them.
- `extent`: the ranges that it announced, with their interfaces or routers.
- `limitedRanges`: the ranges of its pools that it did not announce at all of those.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.config import (
    BFD_PROFILE_KIND,
    AcceptedAdvertisements,
    AcceptedBgp,
    AcceptedPools,
)
from ferrolb.decisions.last_valid import specs
from ferrolb.model import ObjectRef, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Mapping

    from ferrolb.model import AddressRanges, BgpAdvertisement, Extent, Json, JsonArray, JsonObject


class Revision(NamedTuple):
    """Orders the versions of one UID; 0 stands for unknown."""

    generation: int = 0
    resource_version: int = 0
    """Orders the edits of annotations, which leave the generation as it is."""


@dataclass(frozen=True, slots=True)
class Accepted:
    """The last valid versions of the objects of all kinds, as the loader takes them."""

    pools: AcceptedPools = field(default_factory=AcceptedPools)
    layer2: AcceptedAdvertisements = field(default_factory=AcceptedAdvertisements)
    bgp: AcceptedBgp = field(default_factory=AcceptedBgp)

    def get(self, ref: ObjectRef) -> object:
        """Return an object's parsed version, or None."""
        pools = self.pools
        bgp = self.bgp
        kinds = pools.pools, pools.communities, self.layer2.l2, bgp.peers, bgp.advertisements
        return next((kind[ref] for kind in kinds if ref in kind), bgp.bfd_profiles.get(ref))

    def updated(
        self, other: Accepted, *, replacing: Container[ObjectRef], without: Container[ObjectRef]
    ) -> Accepted:
        """Return these versions completed by `other`, which wins for the objects in `replacing`."""

        def merge[Version](
            own: Mapping[ObjectRef, Version], new: Mapping[ObjectRef, Version]
        ) -> dict[ObjectRef, Version]:
            both = {**new, **own} | {ref: new[ref] for ref in new if ref in replacing}
            return {ref: version for ref, version in both.items() if ref not in without}

        pools = self.pools
        bgp = self.bgp
        # what a replaced advertisement served says nothing about its successor
        served = {ref: names for ref, names in bgp.served_pools.items() if not other.get(ref)}
        return Accepted(
            AcceptedPools(
                pools=merge(pools.pools, other.pools.pools),
                communities=merge(pools.communities, other.pools.communities),
            ),
            replace(self.layer2, l2=merge(self.layer2.l2, other.layer2.l2)),
            replace(
                bgp,
                peers=merge(bgp.peers, other.bgp.peers),
                advertisements=merge(bgp.advertisements, other.bgp.advertisements),
                bfd_profiles=merge(bgp.bfd_profiles, other.bgp.bfd_profiles),
                served_pools=merge(served, other.bgp.served_pools),
            ),
        )

    def written(self, objects: Mapping[ObjectRef, Json]) -> dict[ObjectRef, JsonObject]:
        """Return the versions of those of these objects that have one, bound to their UIDs."""
        found: dict[ObjectRef, JsonObject] = {}
        for ref, raw in objects.items():
            if (fields := self.fields(ref)) is not None:
                metadata = specs.given(
                    namespace=ref.namespace,
                    name=ref.name,
                    uid=uid_of(raw),
                    annotations=fields.pop("annotations", None),
                )
                found[ref] = {"kind": ref.kind, "metadata": metadata, **fields}
        return found

    def fields(self, ref: ObjectRef) -> JsonObject | None:
        """Return the written form of an object's version, without its identity."""
        if pool := self.pools.pools.get(ref):
            return specs.given(
                spec=specs.pool_spec(pool),
                annotations={rule.value: text for rule, text in pool.rules.texts},
                aliases=_aliases(pool.advertisements),
            )
        if community := self.pools.communities.get(ref):
            return specs.given(spec=specs.community_spec(community))
        if draft := self.layer2.l2.get(ref):
            return specs.given(
                spec=specs.layer2_spec(draft), annotations=specs.layer2_annotations(draft)
            ) | _extent_fields(draft.extent)
        if advertisement := self.bgp.advertisements.get(ref):
            served = self.bgp.served_pools.get(ref, ()) if advertisement.pool_selectors else ()
            return specs.given(
                spec=specs.bgp_spec(advertisement),
                annotations=specs.bgp_annotations(advertisement),
                aliases=_aliases([advertisement]),
                lengths={
                    f"{first}-{last}": length
                    for _, first, last, length in advertisement.exceptions
                    if length is not None
                },
                unroutedRanges=[
                    f"{first}-{last}"
                    for _, first, last, length in advertisement.exceptions
                    if length is None
                ],
                servedPools=[*sorted(served)],
            ) | _extent_fields(advertisement.extent)
        profiles = self.bgp.bfd_profiles
        if peer := self.bgp.peers.get(ref):
            profile = profiles.get(ObjectRef(BFD_PROFILE_KIND, ref.namespace, peer.bfd_profile))
            return specs.given(
                spec=specs.peer_spec(peer),
                annotations=specs.peer_annotations(peer),
                profile=specs.profile_spec(profile) if profile else None,
                isAuthenticated=True if peer.password and not peer.password_secret else None,
            )
        return {"spec": specs.profile_spec(profiles[ref])} if ref in profiles else None


def ref_of(version: Json) -> ObjectRef:
    """Return the object that a written version belongs to."""
    namespace, name = (text_at(version, "metadata", key) for key in ("namespace", "name"))
    return ObjectRef(text_at(version, "kind"), namespace, name)


def uid_of(raw: Json) -> str:
    """Return the UID of an object or of a written version."""
    return text_at(raw, "metadata", "uid")


def revision_of(raw: Json) -> Revision:
    """Return the revision of an object."""
    generation = object_at(raw, "metadata").get("generation")
    version = text_at(raw, "metadata", "resourceVersion")
    return Revision(
        generation if isinstance(generation, int) else 0, int(version) if version.isdecimal() else 0
    )


def _extent_fields(extent: Extent) -> JsonObject:
    if extent.by_exit is None:
        return {}
    exits: dict[AddressRanges, JsonArray] = {}
    for name in sorted(extent.by_exit):
        exits.setdefault(extent.by_exit[name], []).append(name)
    parts: JsonArray = [{"exits": exits[own], "ranges": [*own.texts()]} for own in exits if own]
    return {"extent": parts, **specs.given(limitedRanges=[*extent.limited.texts()])}


def _aliases(advertisements: Iterable[BgpAdvertisement]) -> JsonObject:
    return {
        name: text
        for advertisement in advertisements
        for name, value in advertisement.community_names
        if (text := specs.community_text(value)) != name
    }
