"""Finds BGP and BFD settings that hinder a switch from MetalLB to FerroLB."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    ASN_FROM_LABEL,
    BFD_PROFILE_KIND,
    DUAL_STACK_FIELD,
    PEER_KIND,
    SOURCE_FROM,
    frr_endpoints,
    has_older_crd,
    own_annotations,
    read_bfd_profile,
    read_peer,
)
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_migration
from ferrolb.diagnostics.explain.migration import releases
from ferrolb.diagnostics.explain.migration.installed import ref_to
from ferrolb.diagnostics.explain.migration.switching import patch
from ferrolb.diagnostics.report import Severity
from ferrolb.model import BGP_PORT, array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.migration.installed import Migration, Workload
    from ferrolb.model import Json, JsonObject

_FRR_CONTAINERS: Final = ("frr", "reloader", "frr-metrics")

_OLDER_HOLD_S: Final = 90
_FRR_HOLD_S: Final = 180


def frr_mode(migration: Migration) -> Iterator[Finding]:
    """Yield what changes when the speakers speak BGP in place of their FRR containers."""
    snapshot = migration.snapshot
    if snapshot.installation.bgp_type != "frr":
        return
    extras = snapshot.find("ConfigMap", "bgpextras")
    if text_at(extras, "data", "extras").strip():
        yield of_migration.BGP_EXTRAS()
    has_bfd = any(text_at(peer, "spec", "bfdProfile") for peer in snapshot.own(PEER_KIND))
    for workload in migration.speakers:
        has_frr = any(text_at(container, "name") == "frr" for container in workload.containers)
        if migration.has_chart_in_git or not (has_bfd and has_frr):  # our chart removes FRR
            yield of_migration.FRR_UNUSED()
        elif not workload.owner:
            yield of_migration.BFD_PORTS_TAKEN(fix=_remove_frr_command(migration, workload))
        elif migration.release.lacks(releases.FRR_K8S):
            yield of_migration.BFD_PORTS_STAY_TAKEN()
        else:
            fix = kubectl.patch_spec(workload.owner, {"bgpBackend": "frr-k8s"})
            yield of_migration.OPERATOR_BFD_PORTS_TAKEN(fix=fix)


def _remove_frr_command(migration: Migration, speaker: Workload) -> str:
    """Return the command that removes FRR's containers and switches the speakers' image.

    Both happen in one patch, because MetalLB has no BGP without those containers.
    """
    containers: list[Json] = [{"name": name, "$patch": "delete"} for name in _FRR_CONTAINERS]
    name = text_at(speaker.container, "name")
    containers.append({"name": name, "image": migration.image_of("speaker")})
    return patch(speaker.ref, {"spec": {"template": {"spec": {"containers": containers}}}})


def peer_fields(migration: Migration) -> Iterator[Finding]:
    """Yield findings for BGPPeer fields that FerroLB passes to frr-k8s, and MetalLB does not."""
    if migration.snapshot.installation.bgp_type != "frr-k8s":
        return
    for peer in migration.snapshot.own(PEER_KIND):
        ref = ref_to(PEER_KIND, peer)
        spec = object_at(peer, "spec")
        if fields := [name for name in ("sourceAddress", "localASN") if spec.get(name)]:
            yield of_migration.PEER_FIELD_APPLIES(
                peer=ref.name,
                fields=" and ".join(fields),
                fix=kubectl.patch_spec(ref, dict.fromkeys(fields)),
            )


def node_values(migration: Migration) -> Iterator[Finding]:
    """Yield a finding for each annotation of BGPPeers that MetalLB has ignored so far."""
    peers = migration.snapshot.own(PEER_KIND)
    for name in (ASN_FROM_LABEL, SOURCE_FROM):
        refs = (ref_to(PEER_KIND, peer) for peer in peers if name in own_annotations(peer))
        if objects := [f"{ref.kind}/{ref.name}" for ref in refs]:
            yield of_migration.NODE_VALUES_APPLY(annotation=name, objects=objects)


def hold_time(migration: Migration) -> Iterator[Finding]:
    """Yield a finding for each hold time that only the installed MetalLB may read as 90 s."""
    release = migration.release
    if release.has(releases.LITERAL_TIMERS):
        return
    has_frr_k8s = migration.snapshot.installation.bgp_type == "frr-k8s"
    for obj in migration.snapshot.own(PEER_KIND):
        peer = read_peer(obj)[0]
        timers: JsonObject = {"holdTime": "90s"}
        if not peer.keepalive_time_s:
            timers["keepaliveTime"] = "30s"
        fix = kubectl.patch_spec(ref_to(PEER_KIND, obj), timers)
        if peer.hold_time_s == 0:
            found = of_migration.HOLD_TIME_ZERO(peer=peer.name, fix=fix)
            yield found if release else found.rated(Severity.WARNING)
        elif release and not text_at(obj, "spec", "holdTime"):
            then_s = peer.hold_time_s or (_FRR_HOLD_S if has_frr_k8s else _OLDER_HOLD_S)
            if then_s != _OLDER_HOLD_S:
                yield of_migration.HOLD_TIME_UNSET(peer=peer.name, then=round(then_s), fix=fix)


def families(migration: Migration) -> Iterator[Finding]:
    """Yield findings for sessions that carry the other IP family only by an older default.

    FerroLB keeps that default for as long as the cluster has the older CRD.
    """
    if not migration.snapshot.installation.bgp_type.startswith("frr"):
        return
    view = migration.decisions.view
    routed = {
        prefix.version
        for name, pool in view.pools.pools.items()
        if name in view.routed_pools
        for prefix in pool.prefixes
    }
    for obj in migration.snapshot.own(PEER_KIND):
        peer = read_peer(obj)[0]
        other = next((version for version in routed if not peer.carries(version)), None)
        if other is None or peer.is_mp_disabled or migration.release.has(releases.ONE_FAMILY):
            continue
        if has_older_crd(obj):
            found = of_migration.FAMILY_NEEDS_OLDER_CRD(peer=peer.name, version=other)
            yield found.rated(Severity.ERROR) if migration.has_chart_in_git else found
        elif migration.release:
            fix = kubectl.patch_spec(ref_to(PEER_KIND, obj), {DUAL_STACK_FIELD: True})
            yield of_migration.FAMILY_ENDS(peer=peer.name, version=other, fix=fix)


def minimum_ttl(migration: Migration) -> Iterator[Finding]:
    """Yield a finding for each BFD `minimumTtl` that FRR ignores, and FerroLB would enforce."""
    snapshot = migration.snapshot
    if not snapshot.installation.bgp_type.startswith("frr"):
        return
    peers = [read_peer(peer)[0] for peer in snapshot.own(PEER_KIND)]
    multihop = [
        peer for peer in peers if peer.address and (peer.is_ebgp_multihop or peer.is_internal)
    ]
    for obj in snapshot.own(BFD_PROFILE_KIND):
        profile = read_bfd_profile(obj)[0]
        names = sorted(peer.name for peer in multihop if peer.bfd_profile == profile.name)
        if names and (profile.minimum_ttl or 1) > 1:
            yield of_migration.BFD_MINIMUM_TTL(
                peer=names,
                name=profile.name,
                ttl=profile.minimum_ttl,
                fix=kubectl.patch_spec(ref_to(BFD_PROFILE_KIND, obj), {"minimumTtl": None}),
            )


def same_routers(migration: Migration) -> Iterator[Finding]:
    """Yield findings for other FRRConfigurations that also configure a BGPPeer's router."""
    snapshot = migration.snapshot
    peers = {_endpoint(object_at(peer, "spec")) for peer in snapshot.own(PEER_KIND)}
    has_frr_k8s = snapshot.installation.bgp_type == "frr-k8s"
    for obj in snapshot.objects.get("FRRConfiguration", ()):
        routers = sorted(address for address, _, _ in frr_endpoints([obj]) & peers)
        if not routers:
            continue
        ref = ref_to("FRRConfiguration", obj)
        host = text_at(obj, "spec", "nodeSelector", "matchLabels", "kubernetes.io/hostname")
        if ref.name == f"metallb-{host}":
            if not snapshot.installation.bgp_type.startswith("frr"):
                yield of_migration.OUTDATED_FRR_ROUTES(
                    ref=ref, routers=routers, fix=kubectl.run("delete", ref)
                )
        elif has_frr_k8s:
            yield of_migration.FRR_SETTINGS_MAY_DIFFER(ref=ref, routers=routers)
        else:
            yield of_migration.SECOND_SESSION(ref=ref, routers=routers)


def _endpoint(spec: JsonObject) -> tuple[str, int, str]:
    port = spec.get("peerPort")
    address = text_at(spec, "peerAddress") or text_at(spec, "interface")
    return address, port if isinstance(port, int) and port else BGP_PORT, text_at(spec, "vrf")


def definition(migration: Migration) -> Iterator[Finding]:
    """Yield a finding if BGP is in use, and the BGPPeer CRD declares AS numbers as int32."""
    if migration.has_chart_in_git:  # our chart replaces the CRD
        return
    snapshot = migration.snapshot
    kind = "CustomResourceDefinition"
    if not (snapshot.own(PEER_KIND) or snapshot.installation.bgp_type.startswith("frr")):
        return
    path = ("schema", "openAPIV3Schema", "properties", "spec", "properties")
    for crd in snapshot.objects.get(kind, ()):
        steps: list[Json] = [
            {
                "op": "replace",
                "path": f"/spec/versions/{index}/{'/'.join(path)}/{name}/format",
                "value": "int64",
            }
            for index, version in enumerate(array_at(crd, "spec", "versions"))
            for name in ("myASN", "peerASN")
            if text_at(version, *path, name, "format") == "int32"
        ]
        if steps:
            yield of_migration.OLD_DEFINITION(fix=patch(ref_to(kind, crd), steps))
