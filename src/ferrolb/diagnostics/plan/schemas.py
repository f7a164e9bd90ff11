"""The field names of Kubernetes' own kinds, as far as a misspelt one would mislead a plan."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ferrolb.model import JsonObject


def _fields(names: str, **nested: JsonObject) -> JsonObject:
    """Return the OpenAPI schema of an object whose fields in `names` may hold anything."""
    return {"properties": {**{name: {} for name in names.split()}, **nested}}


METADATA: Final = _fields(
    "annotations creationTimestamp deletionGracePeriodSeconds deletionTimestamp finalizers "
    "generateName generation labels managedFields name namespace ownerReferences resourceVersion "
    "selfLink uid"
)

_SERVICE_SPEC: Final = _fields(
    "allocateLoadBalancerNodePorts clusterIP clusterIPs externalIPs externalName "
    "externalTrafficPolicy healthCheckNodePort internalTrafficPolicy ipFamilies ipFamilyPolicy "
    "loadBalancerClass loadBalancerIP loadBalancerSourceRanges publishNotReadyAddresses "
    "sessionAffinity sessionAffinityConfig trafficDistribution type",
    selector={"additionalProperties": {"type": "string"}},
    ports={
        "items": _fields("appProtocol nodePort port protocol targetPort", name={"type": "string"})
    },
)

BUILT_IN: Final = {
    "Service": _fields("apiVersion kind metadata status", spec=_SERVICE_SPEC),
    "Node": _fields("apiVersion kind metadata spec status"),
    "Namespace": _fields("apiVersion kind metadata spec status"),
    "EndpointSlice": _fields("apiVersion kind metadata addressType endpoints ports"),
}
