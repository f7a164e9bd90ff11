"""Converts decoded Kubernetes objects to `model` values, parsing texts such as addresses once."""

from __future__ import annotations

from datetime import datetime
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from ferrolb.model import (
    MAX_EXTERNAL_IPS,
    OWN_POOL,
    AddressCondition,
    Annotation,
    Ingress,
    IPFamilyPolicy,
    OwnPool,
    PoolName,
    Port,
    RequestedAddress,
    Service,
    ServiceKey,
    parse_address,
    read_record,
)
from ferrolb.platform.kube.decoding.objects import ServiceAnnotations, ServicePort, ServiceSpec

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import JsonObject
    from ferrolb.platform.kube.decoding.objects import ServiceObject

_HEADLESS: Final = "None"
_NAMED: Final = "named"
_DEFAULT_PROTOCOL: Final = "TCP"
_NO_SPEC: Final = ServiceSpec()
_NOTHING: Final[MappingProxyType[str, str]] = MappingProxyType({})
_POLICIES: Final = MappingProxyType({policy.value: policy for policy in IPFamilyPolicy})
_ANNOTATION_FIELDS: Final = tuple(
    (field, name)
    for field, name in zip(
        ServiceAnnotations.__struct_fields__,
        ServiceAnnotations.__struct_encode_fields__,
        strict=True,
    )
    if name != Annotation.IP_ALLOCATED_FROM_POOL.legacy
)


def service_from(obj: ServiceObject) -> Service:
    """Convert an API Service to a `model.Service`; invalid field values never raise."""
    meta = obj.metadata
    spec = obj.spec or _NO_SPEC
    external_ips = spec.externalIPs or ()
    ports = tuple(_port(port) for port in spec.ports or ())
    return Service(
        key=ServiceKey(meta.namespace, meta.name),
        uid=meta.uid,
        created=_timestamp(meta.creationTimestamp),
        resource_version=meta.resourceVersion,
        is_load_balancer=spec.type == "LoadBalancer",
        load_balancer_class=spec.loadBalancerClass,
        labels=_view(meta.labels),
        annotations=_annotations(meta.annotations),
        load_balancer_ip=spec.loadBalancerIP,
        cluster_ips=_cluster_ips(spec),
        external_ips=_addresses(external_ips[:MAX_EXTERNAL_IPS]),
        unread_external_ips=max(len(external_ips) - MAX_EXTERNAL_IPS, 0),
        source_ranges=spec.loadBalancerSourceRanges or (),
        annotated_source_ranges=_annotated_source_ranges(meta.annotations),
        ip_families=spec.ipFamilies or (),
        ip_family_policy=_POLICIES.get(spec.ipFamilyPolicy or "", IPFamilyPolicy.SINGLE_STACK),
        is_local=spec.externalTrafficPolicy == "Local",
        selector=tuple(sorted((spec.selector or {}).items())),
        has_affinity=spec.sessionAffinity == "ClientIP",
        ports=ports,
        has_flows=any(port.protocol != "TCP" for port in ports),
        ingress=tuple(_ingress(entry) for entry in obj.ingress),
        own_pool=own_pool_from(obj),
        legacy_pool_mark=_legacy_pool_mark(meta.annotations),
        unknown_annotations=meta.unknown_annotations,
        other_annotations=meta.other_annotations,
        finalizers=meta.finalizers or (),
        is_being_deleted=meta.deletionTimestamp is not None,
    )


def allocated_from(obj: ServiceObject) -> str | None:
    """Return the annotation `metallb.io/ip-allocated-from-pool`, None where absent."""
    annotations = obj.metadata.annotations
    return annotations.ip_allocated_from_pool if annotations is not None else None


def condition_from(obj: ServiceObject) -> AddressCondition | None:
    """Return the status condition that says whether a Service got its address, or None."""
    found = obj.condition
    if found is None:
        return None
    return AddressCondition(
        is_assigned=found.status == "True", reason=found.reason, message=found.message
    )


def own_pool_from(obj: ServiceObject) -> OwnPool | None:
    """Return the pool that `own_pool_entry` has stored in a Service's conditions, or None."""
    for found in obj.conditions:
        if found.type == OWN_POOL:
            name, _, ips = found.message.partition(" ")
            return OwnPool(
                name=PoolName(name), is_named=found.reason == _NAMED, ips=read_record(ips)
            )
    return None


def own_pool_entry(own: OwnPool) -> dict[str, str]:
    """Return the condition that stores a Service's own pool. Other releases read it too."""
    message = f"{own.name} {','.join(map(str, own.ips))}".strip()
    reason = _NAMED if own.is_named else "selected"
    return {"type": OWN_POOL, "status": "True", "reason": reason, "message": message}


def _annotated_source_ranges(annotations: ServiceAnnotations | None) -> tuple[str, ...]:
    text = (annotations.source_ranges or "").strip() if annotations is not None else ""
    return tuple(text.split(",")) if text else ()


def _legacy_pool_mark(annotations: ServiceAnnotations | None) -> str:
    return (annotations.ip_allocated_from_pool_legacy or "") if annotations is not None else ""


def _timestamp(text: str | None) -> datetime | None:
    try:
        value = datetime.fromisoformat(text or "")
    except ValueError:
        return None
    # Comparing an aware with a naive time raises; RFC 3339 always has an offset.
    return value if value.tzinfo is not None else None


def _view(entries: dict[str, str] | None) -> Mapping[str, str]:
    return MappingProxyType(entries) if entries else _NOTHING


def _annotations(annotations: ServiceAnnotations | None) -> Mapping[str, str]:
    if annotations is None:
        return _NOTHING
    values = ((name, getattr(annotations, field)) for field, name in _ANNOTATION_FIELDS)
    return _view({name: value for name, value in values if value is not None})


def _cluster_ips(spec: ServiceSpec) -> tuple[RequestedAddress, ...]:
    return _addresses(spec.clusterIPs or ()) or _addresses((spec.clusterIP,))


def _addresses(texts: Iterable[str]) -> tuple[RequestedAddress, ...]:
    return tuple(parse_address(text) for text in texts if text not in ("", _HEADLESS))


def _port(port: ServicePort) -> Port:
    return Port(protocol=port.protocol or _DEFAULT_PROTOCOL, port=port.port)


def _ingress(entry: JsonObject) -> Ingress:
    ip, hostname = entry.get("ip"), entry.get("hostname")
    return Ingress(
        ip=parse_address(ip) if isinstance(ip, str) and ip else None,
        hostname=hostname if isinstance(hostname, str) else "",
    )
