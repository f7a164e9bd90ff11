"""The written form of an accepted version: the object's parsed fields, and what it depended on.

Beside `kind`, `metadata` and `spec`, a version may have:

- `aliases`: the values of the community names in it.
- `profile`: the spec of its BFDProfile.
- `isAuthenticated`: it had a `spec.password`, which is not written.
- `lengths`: the earlier aggregation length of each range that its own does not fit.
- `servedPools`: the pools that it served, if labels select them.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ferrolb.decisions.config import (
    BFD_PROFILE_KIND,
    AcceptedAdvertisements,
    AcceptedBgp,
    AcceptedPools,
)
from ferrolb.decisions.last_valid import specs
from ferrolb.model import ObjectRef, text_at

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import BgpAdvertisement, Json, JsonObject


@dataclass(frozen=True, slots=True)
class Accepted:
    """The last valid versions of the objects of all kinds, as the loader takes them."""

    pools: AcceptedPools = field(default_factory=AcceptedPools)
    layer2: AcceptedAdvertisements = field(default_factory=AcceptedAdvertisements)
    bgp: AcceptedBgp = field(default_factory=AcceptedBgp)

    def completed_by(self, other: Accepted) -> Accepted:
        """Return these versions, and those of `other` for the objects that have none."""
        pools, bgp = self.pools, self.bgp
        return Accepted(
            AcceptedPools(
                pools={**other.pools.pools, **pools.pools},
                communities={**other.pools.communities, **pools.communities},
            ),
            replace(self.layer2, l2={**other.layer2.l2, **self.layer2.l2}),
            replace(
                bgp,
                peers={**other.bgp.peers, **bgp.peers},
                advertisements={**other.bgp.advertisements, **bgp.advertisements},
                bfd_profiles={**other.bgp.bfd_profiles, **bgp.bfd_profiles},
                served_pools={**other.bgp.served_pools, **bgp.served_pools},
            ),
        )

    def written(self, objects: Mapping[ObjectRef, Json]) -> dict[ObjectRef, JsonObject]:
        """Return the versions of those of these objects that have one, bound to their UIDs."""
        found: dict[ObjectRef, JsonObject] = {}
        for ref, raw in objects.items():
            if (fields := self._fields(ref)) is not None:
                metadata = specs.given(
                    namespace=ref.namespace,
                    name=ref.name,
                    uid=uid_of(raw),
                    annotations=fields.pop("annotations", None),
                )
                found[ref] = {"kind": ref.kind, "metadata": metadata, **fields}
        return found

    def _fields(self, ref: ObjectRef) -> JsonObject | None:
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
            )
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
                servedPools=[*sorted(served)],
            )
        profiles = self.bgp.bfd_profiles
        if peer := self.bgp.peers.get(ref):
            profile = profiles.get(ObjectRef(BFD_PROFILE_KIND, ref.namespace, peer.bfd_profile))
            return specs.given(
                spec=specs.peer_spec(peer),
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


def _aliases(advertisements: Iterable[BgpAdvertisement]) -> JsonObject:
    return {
        name: text
        for advertisement in advertisements
        for name, value in advertisement.community_names
        if (text := specs.community_text(value)) != name
    }
