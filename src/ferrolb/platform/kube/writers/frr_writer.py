"""Writes of the node's FRRConfiguration, which frr-k8s obeys."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.platform.kube.api.client import decode_answer
from ferrolb.platform.kube.decoding.objects import decode_raw
from ferrolb.platform.kube.errors import ConflictError
from ferrolb.platform.kube.resource import FRR_CONFIGURATIONS

if TYPE_CHECKING:
    from ferrolb.model import JsonObject
    from ferrolb.platform.kube.api.client import ApiClient
    from ferrolb.platform.kube.decoding.objects import RawObject
    from ferrolb.platform.telemetry import ClientMetrics


class FrrConfigurationWriter:
    """Creates a node's FRRConfiguration, or replaces its spec and keeps its other fields.

    It does not patch, because MetalLB's RBAC roles grant `update` but not `patch`, and because a
    patch would leave spec fields that an earlier writer has set.
    """

    def __init__(self, client: ApiClient, *, namespace: str, metrics: ClientMetrics) -> None:
        self._client = client
        self._metrics = metrics
        self.namespace = namespace

    async def write(self, name: str, spec: JsonObject, found: RawObject | None) -> RawObject:
        """Create the FRRConfiguration with this spec, or update `found`; return it as stored.

        Raises:
            ConflictError: the object has changed since; look again.
            NotFoundError: frr-k8s is not installed, or the object is gone.
            ApiError: any other failure, by status.
        """
        outcome = "error"
        try:
            if found is None:
                path = FRR_CONFIGURATIONS.path(self.namespace)
                metadata: JsonObject = {"name": name, "namespace": self.namespace}
                answer = await self._client.create(path, _object({"metadata": metadata}, spec))
            else:
                path = FRR_CONFIGURATIONS.path(self.namespace, name)
                answer = await self._client.update(path, _object(found.content, spec))
            outcome = "ok"
        except ConflictError:
            outcome = "conflict"
            raise
        finally:
            self._metrics.writes.labels(resource=FRR_CONFIGURATIONS.plural, outcome=outcome).inc()
        return decode_answer(answer, decode_raw, what="the FRRConfiguration written")


def _object(content: JsonObject, spec: JsonObject) -> JsonObject:
    return {
        **content,
        "apiVersion": FRR_CONFIGURATIONS.api_version,
        "kind": FRR_CONFIGURATIONS.kind,
        "spec": spec,
    }
