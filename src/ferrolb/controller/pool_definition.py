"""Find out at the start whether the pools were deleted together with their definition."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.platform.kube import (
    CUSTOM_RESOURCE_DEFINITIONS,
    IP_ADDRESS_POOLS,
    ApiError,
    ForbiddenError,
    allocated_from,
    parse_object,
)

if TYPE_CHECKING:
    from ferrolb.controller.watches import Watches
    from ferrolb.platform.kube import ApiClient

_PATH: Final = CUSTOM_RESOURCE_DEFINITIONS.path(name="ipaddresspools.metallb.io")


async def check_pool_definition(client: ApiClient, watches: Watches) -> None:
    """Mark the pools' CRD as replaced if no pool exists and an assigned Service is older."""
    if watches.pools:
        return
    created = [
        obj.metadata.creationTimestamp or ""
        for obj in watches.services.values()
        if obj.ingress
        and (pool := allocated_from(obj))
        and (watches.namespace, pool) not in watches.legacy_pools
    ]
    if created and await _is_newer(client, min(created)) and not watches.pools.known():
        watches.definitions[IP_ADDRESS_POOLS].on_replaced()


async def _is_newer(client: ApiClient, timestamp: str) -> bool:
    try:
        metadata = parse_object(await client.get(_PATH)).get("metadata")
    except ForbiddenError:
        return False
    except ApiError:
        return True  # a failed request must not cost every Service its address
    # the API writes all times in one format, in UTC
    return isinstance(metadata, dict) and str(metadata.get("creationTimestamp", "")) > timestamp
