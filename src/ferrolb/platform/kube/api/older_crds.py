"""Tells a right that is missing from one for which an older installation has no use.

MetalLB's releases added status kinds and the pools' counters, each with its CRD and its rights. The
API server checks RBAC first, so it answers 403 also if the CRD is missing. That is no broken role.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.model import array_at, object_at, text_at
from ferrolb.model.rbac import STATUS_RESOURCES
from ferrolb.platform import clock
from ferrolb.platform.kube.errors import ForbiddenError, NotFoundError
from ferrolb.platform.kube.resource import (
    CUSTOM_RESOURCE_DEFINITIONS,
    IP_ADDRESS_POOLS,
    SERVICE_BGP_STATUSES,
    ApiPath,
)

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.model import JsonObject
    from ferrolb.model.rbac import Right

RECHECK_S: Final = 10.0
"""For so long, requests for what the CRDs lack are not sent. Each Service would cause one."""

_COUNTERS: Final = "ipaddresspools/status"
_DISCOVERY: Final = ApiPath(f"/apis/{IP_ADDRESS_POOLS.api_version}")
_POOL_CRD: Final = CUSTOM_RESOURCE_DEFINITIONS.path(None, "ipaddresspools.metallb.io")
_STATUS_FIELDS: Final = ("schema", "openAPIV3Schema", "properties", "status", "properties")


class OlderCrds:
    """Finds out whether the cluster's CRDs have a status resource that RBAC has refused."""

    def __init__(self, read: Callable[[ApiPath], Awaitable[JsonObject]]) -> None:
        self._read = read
        self.lacking: dict[str, float] = {}
        """The resources that the CRDs lack, each with the time of the next check."""

    def check_known(self, right: Right | None) -> None:
        """Raise `NotFoundError` if the CRDs were lately found to lack the resource."""
        if right is None or right.resource not in self.lacking:
            return
        if clock.now() < self.lacking[right.resource]:
            raise NotFoundError(f"the installed CRDs have no {right.resource}", code=404)
        del self.lacking[right.resource]

    async def check_refused(self, right: Right) -> None:
        """Raise `NotFoundError` if the CRDs lack the resource, and `ApiError` in an outage."""
        try:
            is_defined = await self._is_defined(right.resource)
        except ForbiddenError, NotFoundError:
            return
        if not is_defined:
            self.lacking[right.resource] = clock.now() + RECHECK_S
            self.check_known(right)

    async def _is_defined(self, resource: str) -> bool:
        if resource == _COUNTERS:
            return await self._has_counters()
        return resource not in STATUS_RESOURCES or await self._is_served(resource)

    async def _has_counters(self) -> bool:
        try:
            crd = await self._read(_POOL_CRD)
        except ForbiddenError:
            return await self._is_served(SERVICE_BGP_STATUSES.plural)  # came in the same release
        versions = array_at(crd, "spec", "versions")
        return any(object_at(version, *_STATUS_FIELDS) for version in versions)

    async def _is_served(self, plural: str) -> bool:
        served = array_at(await self._read(_DISCOVERY), "resources")
        return any(text_at(resource, "name") == plural for resource in served)
