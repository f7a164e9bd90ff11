"""Finds route attributes that the two products send differently, and by which routers choose."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    BGP_ADVERTISEMENT_KIND,
    LEGACY_POOL_KIND,
    MED,
    PEER_KIND,
    PREPEND,
    read_bgp_advertisement,
    read_peer,
)
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_switching
from ferrolb.diagnostics.explain.migration import releases
from ferrolb.diagnostics.explain.migration.installed import STOP_LABEL, ref_to
from ferrolb.diagnostics.explain.migration.switching import last_metallb, patch
from ferrolb.diagnostics.report import advice
from ferrolb.diagnostics.snapshot import Release, release_of_image
from ferrolb.model import array_at, object_at, text_at
from ferrolb.protocols.bgp import DEFAULT_LOCAL_PREF

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.migration.installed import Migration
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import BgpAdvertisement, Json, ObjectRef

_LOWEST_PREFERENCE: Final = 1
"""The `localPref` nearest to the native mode's 0, which counts as unset if it is written."""

_REGISTRATION: Final = "ValidatingWebhookConfiguration"
_WEBHOOK: Final = "bgpadvertisementvalidationwebhook.metallb.io"


def at_switch(migration: Migration) -> Iterator[Finding]:
    """Yield the attributes that would change when FerroLB replaces MetalLB."""
    yield from _local_preference(migration.snapshot, now=0, then=DEFAULT_LOCAL_PREF)
    yield from _prepending(migration.snapshot, [migration.release])
    yield from _annotations(migration.snapshot)


def on_way_back(migration: Migration) -> Iterator[Finding]:
    """Yield the attributes that would change when MetalLB replaces FerroLB."""
    yield from _local_preference(migration.snapshot, now=DEFAULT_LOCAL_PREF, then=0)
    revisions = filter(None, (last_metallb(migration, speaker) for speaker in migration.speakers))
    former = [release_of_image(image) for _, image in revisions]
    yield from _prepending(migration.snapshot, former or [migration.release])
    yield from _annotations(migration.snapshot)


def _advertisements(snapshot: Snapshot) -> dict[ObjectRef, BgpAdvertisement]:
    return {
        ref_to(BGP_ADVERTISEMENT_KIND, obj): read_bgp_advertisement(obj, {})[0]
        for obj in snapshot.own(BGP_ADVERTISEMENT_KIND)
    }


def _prepending(snapshot: Snapshot, metallb: list[Release]) -> Iterator[Finding]:
    """Yield a finding for each `asPathPrepend` that MetalLB ignores, rejects or sends by iBGP."""
    is_too_old = any(release.lacks(releases.AS_PATH_PREPEND) for release in metallb)
    peers = [read_peer(obj)[0] for obj in snapshot.own(PEER_KIND)]
    internal = [peer.name for peer in peers if not peer.is_external_in_frr_k8s]
    for ref, advertisement in _advertisements(snapshot).items():
        if not advertisement.as_path_prepend:
            continue
        if is_too_old or snapshot.installation.bgp_type != "frr-k8s":
            yield of_switching.PREPEND_FIELD(ref=ref)
        elif any(map(advertisement.allows, internal)):
            yield of_switching.PREPEND_WITHIN_AS(ref=ref)


def _annotations(snapshot: Snapshot) -> Iterator[Finding]:
    for ref, advertisement in _advertisements(snapshot).items():
        values = {MED: advertisement.med, PREPEND: advertisement.prepend}
        if names := [name for name, value in values.items() if value]:
            yield of_switching.PATH_ANNOTATION(ref=ref, annotations=names)


def _local_preference(snapshot: Snapshot, *, now: int, then: int) -> Iterator[Finding]:
    """Yield a finding if iBGP routes have no `localPref`, unless FRR sends them for MetalLB."""
    peers = [read_peer(obj)[0] for obj in snapshot.own(PEER_KIND)]
    internal = [peer.name for peer in peers if peer.is_internal]
    if not internal or snapshot.installation.bgp_type.startswith("frr"):
        return
    preferences = {
        ref: advertisement.local_pref
        for ref, advertisement in _advertisements(snapshot).items()
        if any(map(advertisement.allows, internal))
    }
    unset = [ref for ref, preference in preferences.items() if not preference]
    legacy = _legacy_pools_without_preference(snapshot)
    if not (unset or legacy):
        return
    value = now or _LOWEST_PREFERENCE
    fix = [kubectl.patch_spec(ref, {"localPref": value}) for ref in unset]
    if len(fix) > 1:
        fix = _with_webhook_paused(snapshot, fix)
    fix += [kubectl.edit(ref, f"give its bgpAdvertisements localPref {value}") for ref in legacy]
    if value != now and value in preferences.values():
        fix.insert(0, advice("first add 1 to each localPref that is set, so that the order stays"))
    names = [ref.name for ref in (*unset, *legacy)]
    yield of_switching.LOCAL_PREF_CHANGES(names=names, now=now, then=then, fix=tuple(fix))


def _legacy_pools_without_preference(snapshot: Snapshot) -> list[ObjectRef]:
    found = []
    for pool in snapshot.own(LEGACY_POOL_KIND):
        entries = array_at(pool, "spec", "bgpAdvertisements")
        is_set = entries and all(object_at(entry).get("localPref") for entry in entries)
        if text_at(pool, "spec", "protocol") == "bgp" and not is_set:
            found.append(ref_to(LEGACY_POOL_KIND, pool))
    return found


def _with_webhook_paused(snapshot: Snapshot, commands: list[str]) -> list[str]:
    """Add the commands that pause the advertisements' webhook meanwhile, if it is registered."""

    def select(registration: Json, selector: Json) -> str:
        webhook: Json = {"name": _WEBHOOK, "objectSelector": selector}
        return patch(ref_to(_REGISTRATION, registration), {"webhooks": [webhook]})

    for registration in snapshot.objects.get(_REGISTRATION, ()):
        for webhook in array_at(registration, "webhooks"):
            if text_at(webhook, "name") == _WEBHOOK:
                return [
                    advice("pause the webhook, which refuses two values for one route"),
                    select(registration, {"matchLabels": {STOP_LABEL: "true"}}),
                    *commands,
                    select(registration, {"matchLabels": {STOP_LABEL: None}}),
                ]
    return commands
