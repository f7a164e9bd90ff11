"""What lies behind a Service's address: its Pods' ports, and the NetworkPolicies around them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.model import Port, array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ferrolb.model import Json, JsonObject

_GATEWAY_KINDS: Final = ("Gateway", "GatewayClass")

_GATEWAY_LABELS: Final = (
    "gateway.networking.k8s.io/gateway-name",
    "gateway.envoyproxy.io/owning-gateway-name",
    "gateway.envoyproxy.io/owning-gatewayclass",
)
"""The Gateway API's label, and Envoy Gateway's: no owner can be in another namespace."""


@dataclass(frozen=True, slots=True)
class Backend:
    """A Pod that a Service selects."""

    labels: Mapping[str, str]
    ports: Mapping[Port, Collection[str]]
    """The declared container ports with their names. A container may listen on others too."""
    name: str = ""
    is_unready: bool = False
    waiting: tuple[tuple[str, str], ...] = ()
    """Each container that does not run, with the kubelet's reason."""

    def target(self, protocol: str, target_port: int | str) -> Port | None:
        """Resolve a Service's `targetPort` for this Pod; None if it has no port of that name."""
        if isinstance(target_port, int):
            return Port(protocol, target_port)
        named = (port for port, names in self.ports.items() if target_port in names)
        return next((port for port in named if port.protocol == protocol), None)


@dataclass(frozen=True, slots=True, kw_only=True)
class Backends:
    """The Pods of one Service."""

    targets: Mapping[Port, int | str]
    """The `targetPort` of each port of the Service, in their order."""
    pods: Sequence[Backend]
    policies: Sequence[JsonObject]
    """The NetworkPolicies in the Service's namespace."""
    is_gateway: bool = False
    """Whether a Gateway's controller writes the Service. Its Pods open their listeners at run time,
    and declare none of them."""


def read_backend(pod: JsonObject) -> Backend:
    """Return a Pod's labels, state and declared ports, also those in `initContainers`."""
    containers = (*array_at(pod, "spec", "containers"), *array_at(pod, "spec", "initContainers"))
    conditions = {
        text_at(each, "type"): text_at(each, "status")
        for each in array_at(pod, "status", "conditions")
    }
    reasons = {
        text_at(each, "name"): text_at(each, "state", "waiting", "reason")
        for field in ("initContainerStatuses", "containerStatuses")
        for each in array_at(pod, "status", field)
    }
    ports: dict[Port, set[str]] = {}
    for container in containers:
        for port in array_at(container, "ports"):
            ports.setdefault(_port(port, "containerPort"), set()).add(text_at(port, "name"))
    return Backend(
        name=text_at(pod, "metadata", "name"),
        is_unready="False" in (conditions.get("Ready"), conditions.get("PodScheduled")),
        waiting=tuple((name, reason) for name, reason in reasons.items() if reason),
        labels={key: text_at(value) for key, value in object_at(pod, "metadata", "labels").items()},
        ports=ports,
    )


def read_targets(service: JsonObject) -> dict[Port, int | str]:
    """Return the `targetPort` of each port of a Service; it defaults to the port's own number."""
    targets: dict[Port, int | str] = {}
    for entry in array_at(service, "spec", "ports"):
        port, target = _port(entry, "port"), object_at(entry).get("targetPort")
        targets[port] = target if target and isinstance(target, int | str) else port.port
    return targets


def is_of_gateway(service: JsonObject) -> bool:
    """Return whether a Service's owner or labels say that it belongs to a Gateway."""
    owners = array_at(service, "metadata", "ownerReferences")
    return any(text_at(owner, "kind") in _GATEWAY_KINDS for owner in owners) or any(
        name in _GATEWAY_LABELS for name in object_at(service, "metadata", "labels")
    )


def _port(obj: Json, field: str) -> Port:
    number = object_at(obj).get(field)
    return Port(text_at(obj, "protocol") or "TCP", number if isinstance(number, int) else 0)
