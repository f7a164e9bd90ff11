"""Creates, patches and deletes ServiceL2Status and ServiceBGPStatus objects."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.model import ADDRESSES_ANNOTATION
from ferrolb.platform.kube.api.client import decode_answer
from ferrolb.platform.kube.decoding.service_status_objects import (
    CONTESTED_ANNOTATION,
    ELECTION_KEY_ANNOTATION,
    NAMESPACE_LABEL,
    NODE_LABEL,
    PINNED_ANNOTATION,
    SERVICE_LABEL,
    decode_bgp_status,
    decode_l2_status,
)
from ferrolb.platform.kube.errors import ConflictError, NotFoundError
from ferrolb.platform.kube.resource import SERVICE_BGP_STATUSES, SERVICE_L2_STATUSES

if TYPE_CHECKING:
    from collections.abc import Coroutine

    from ferrolb.model import JsonObject
    from ferrolb.platform.kube.api.client import ApiClient
    from ferrolb.platform.kube.decoding.service_status_objects import (
        BgpStatusContent,
        NodeOwner,
        PodOwner,
        ServiceStatusContent,
        ServiceStatusLabels,
        ServiceStatusObject,
    )
    from ferrolb.platform.kube.resource import ApiPath, Resource
    from ferrolb.platform.telemetry import ClientMetrics

_STATUS: Final = "status"
_PREFIXES: Final = {SERVICE_L2_STATUSES: "l2-", SERVICE_BGP_STATUSES: "bgp-"}
"""The `generateName` prefixes of ServiceL2Status and ServiceBGPStatus objects."""


class ServiceStatusWriter:
    """Creates, patches and deletes a namespace's ServiceL2Status or ServiceBGPStatus objects.

    An object that is gone is an expected outcome, and raises nothing; every other failure of the
    API is raised as `ApiError`. A forbidden write has no fallback, because every supported RBAC
    role that covers the resource grants all these verbs.
    """

    def __init__(
        self,
        client: ApiClient,
        *,
        namespace: str,
        metrics: ClientMetrics,
        resource: Resource = SERVICE_L2_STATUSES,
    ) -> None:
        self._client = client
        self.resource = resource
        """The resource that is written: ServiceL2Status or ServiceBGPStatus."""
        self._decode = decode_l2_status if resource is SERVICE_L2_STATUSES else decode_bgp_status
        self._namespace = namespace
        self._metrics = metrics

    async def create(
        self, labels: ServiceStatusLabels, owner: PodOwner | None, node: NodeOwner | None = None
    ) -> ServiceStatusObject | None:
        """Create and return an object without a status; the server would ignore one on create."""
        body: JsonObject = {
            "apiVersion": self.resource.api_version,
            "kind": self.resource.kind,
            "metadata": {
                "generateName": _PREFIXES[self.resource],
                "namespace": self._namespace,
                **_metadata(labels, owner, node),
            },
        }
        return await self._write(self._client.create(self.resource.path(self._namespace), body))

    async def patch_metadata(
        self,
        obj: ServiceStatusObject,
        labels: ServiceStatusLabels,
        owner: PodOwner | None,
        node: NodeOwner | None = None,
    ) -> ServiceStatusObject | None:
        """Set a status object's node and Service labels and its owner; None if it is gone."""
        metadata: JsonObject = {"uid": obj.metadata.uid, **_metadata(labels, owner, node)}
        if obj.labels is not None and (former := _annotations(obj.labels)):
            metadata["annotations"] = {**dict.fromkeys(former), **_annotations(labels)}
        change: JsonObject = {"metadata": metadata}
        return await self._write(self._client.patch(self._path(obj), change))

    async def patch_status(
        self, obj: ServiceStatusObject, status: ServiceStatusContent | BgpStatusContent
    ) -> ServiceStatusObject | None:
        """Patch the status of a ServiceL2Status or ServiceBGPStatus; None if the object is gone.

        Raises:
            InvalidError: the patch would change an immutable field.
        """
        change: JsonObject = {"metadata": {"uid": obj.metadata.uid}, _STATUS: status.to_json()}
        return await self._write(self._client.patch(self._path(obj, _STATUS), change))

    async def delete(self, obj: ServiceStatusObject) -> bool:
        """Delete a status object if its uid still matches; False if it was gone already."""
        request = self._client.delete(self._path(obj), uid=obj.metadata.uid)
        return await self._count(request) is not None

    async def _write(self, request: Coroutine[None, None, bytes]) -> ServiceStatusObject | None:
        answer = await self._count(request)
        if answer is None:
            return None
        return decode_answer(answer, self._decode, what="the object written")

    async def _count(self, request: Coroutine[None, None, bytes]) -> bytes | None:
        """Await a write and count it in the metrics; None if the object is gone or replaced."""
        outcome = "error"
        try:
            answer = await request
            outcome = "ok"
        except NotFoundError, ConflictError:
            outcome = "gone"
            return None
        finally:
            self._metrics.writes.labels(resource=self.resource.plural, outcome=outcome).inc()
        return answer

    def _path(self, obj: ServiceStatusObject, subresource: str | None = None) -> ApiPath:
        return self.resource.path(self._namespace, obj.metadata.name, subresource)


def _metadata(
    labels: ServiceStatusLabels, owner: PodOwner | None, node: NodeOwner | None
) -> JsonObject:
    metadata: JsonObject = {
        "labels": {
            NODE_LABEL: labels.node,
            SERVICE_LABEL: labels.service,
            NAMESPACE_LABEL: labels.namespace,
        }
    }
    if annotations := _annotations(labels):
        metadata["annotations"] = annotations
    if owner is not None:
        metadata["ownerReferences"] = [each.to_json() for each in (owner, node) if each]
    return metadata


def _annotations(labels: ServiceStatusLabels) -> JsonObject:
    found = {
        ADDRESSES_ANNOTATION: labels.addresses,
        CONTESTED_ANNOTATION: "true" if labels.is_contested else "",
        ELECTION_KEY_ANNOTATION: labels.election_key,
        PINNED_ANNOTATION: "true" if labels.is_pinned else "",
    }
    return {name: value for name, value in found.items() if value}
