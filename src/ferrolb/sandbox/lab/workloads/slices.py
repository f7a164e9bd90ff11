"""Which EndpointSlices a Service has: Pods and Service in, objects out; nothing is written."""

from __future__ import annotations

import zlib
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import Json, JsonObject
    from ferrolb.sandbox.lab.workloads.objects import PodObject, ServiceObject, ServicePort

SERVICE_LABEL: Final = "kubernetes.io/service-name"
MANAGED_LABEL: Final = "endpointslice.kubernetes.io/managed-by"
MANAGER: Final = "ferrolb-lab"

MAX_ENDPOINTS: Final = 1000
"""In one slice, by the API's own validation; a lab's Services have a handful."""

_FAMILIES: Final = {"IPv4": 4, "IPv6": 6}


class _Port(NamedTuple):
    name: str
    port: int
    protocol: str


type _Ports = tuple[_Port, ...]


def is_selected(selector: Mapping[str, str] | None, labels: Mapping[str, str] | None) -> bool:
    """Return whether a Service's selector matches; an empty one selects nothing."""
    if not selector:
        return False
    own = labels or {}
    return all(own.get(name) == value for name, value in selector.items())


def slices_of(service: ServiceObject, pods: Iterable[PodObject]) -> dict[str, JsonObject]:
    """Return the slices by name; none without a selector.

    As in Kubernetes, there is one for each family, and for each set of ports that Pods have.
    """
    if not service.spec.selector:
        return {}
    chosen = sorted(
        (
            pod
            for pod in pods
            if pod.metadata.namespace == service.metadata.namespace
            and pod.ips
            and not pod.has_ended
            and is_selected(service.spec.selector, pod.metadata.labels)
        ),
        key=lambda pod: pod.metadata.name,
    )[:MAX_ENDPOINTS]
    by_ports: dict[_Ports, list[PodObject]] = {}
    for pod in chosen:
        by_ports.setdefault(_ports_of(service, pod), []).append(pod)
    groups = by_ports or {_ports_of(service, None): []}
    return dict(
        _slice(service, family, ports, groups[ports])
        for family in service.spec.ip_families or ("IPv4",)
        if family in _FAMILIES
        for ports in groups
    )


def _slice(
    service: ServiceObject, family: str, ports: _Ports, pods: list[PodObject]
) -> tuple[str, JsonObject]:
    meta = service.metadata
    name = f"{meta.name}-lab-{family.lower()}"
    if ports != _ports_of(service, None):
        name += f"-{zlib.crc32(repr(ports).encode()):08x}"
    endpoints: list[Json] = [
        _endpoint(pod, ip, is_published=service.spec.publish_not_ready_addresses)
        for pod in pods
        for ip in pod.ips
        if ip_address(ip).version == _FAMILIES[family]
    ]
    return name, {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "name": name,
            "namespace": meta.namespace,
            "labels": {SERVICE_LABEL: meta.name, MANAGED_LABEL: MANAGER},
        },
        "addressType": family,
        "endpoints": endpoints,
        "ports": [port._asdict() for port in ports],
    }


def _endpoint(pod: PodObject, ip: str, *, is_published: bool) -> JsonObject:
    """Return an endpoint with the conditions that Kubernetes' own controller gives it.

    `serving` describes the Pod alone. `ready` is what a proxy goes by: false for a terminating
    Pod, and always true where the Service publishes Pods that are not ready (`is_published`).
    """
    return {
        "addresses": [ip],
        "conditions": {
            "ready": is_published or (pod.is_ready and not pod.is_terminating),
            "serving": pod.is_ready,
            "terminating": pod.is_terminating,
        },
        "nodeName": pod.spec.node_name,
        "targetRef": {
            "kind": "Pod",
            "name": pod.metadata.name,
            "namespace": pod.metadata.namespace,
        },
    }


def _ports_of(service: ServiceObject, pod: PodObject | None) -> _Ports:
    return tuple(
        _Port(port.name, target, port.protocol)
        for port in service.spec.ports or ()
        if (target := _target(port, pod))
    )


def _target(port: ServicePort, pod: PodObject | None) -> int | None:
    """Return the number that a port leads to; a name leads nowhere unless the Pod has it."""
    if isinstance(port.target_port, str):
        declared = pod.ports if pod else ()
        named = (each.container_port for each in declared if each.name == port.target_port)
        return next(named, None)
    return port.target_port or port.port
