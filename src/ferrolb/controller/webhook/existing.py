"""Reads the objects that a new one is validated against. A cache is not used: it may be behind."""

from __future__ import annotations

import asyncio
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from ferrolb.model import array_at
from ferrolb.platform.kube import (
    ADDRESS_POOLS,
    BFD_PROFILES,
    BGP_ADVERTISEMENTS,
    BGP_PEERS,
    COMMUNITIES,
    IP_ADDRESS_POOLS,
    NODES,
    ApiError,
    ForbiddenError,
    NotFoundError,
    Resource,
    parse_object,
)
from ferrolb.platform.timeouts import timeout

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.admission import Existing
    from ferrolb.model import Json
    from ferrolb.platform.kube import ApiClient

_RESOURCES: Final[Mapping[str, Resource]] = MappingProxyType(
    {
        resource.kind: resource
        for resource in (
            ADDRESS_POOLS,
            BFD_PROFILES,
            BGP_ADVERTISEMENTS,
            BGP_PEERS,
            COMMUNITIES,
            IP_ADDRESS_POOLS,
            NODES,
        )
    }
)

PATIENCE_S: Final = 4.0
"""Time limit for reading the objects that a new one is validated against; the API waits 10 s."""

_RETRY_S: Final = 0.2


class ExistingError(Exception):
    """The objects could not be read. The text is for the user whose object was to be validated."""


class ExistingObjects:
    """Lists the objects in our namespace that the webhook validates a new object against."""

    def __init__(self, client: ApiClient, *, namespace: str) -> None:
        self._client = client
        self._namespace = namespace

    async def read(self, kinds: Iterable[str]) -> Existing:
        """Return all objects of these kinds in FerroLB's namespace.

        Raises:
            ExistingError: they could not be listed within `PATIENCE_S` seconds.
        """
        wanted = tuple(kinds)
        found = await asyncio.gather(*(self._read(kind) for kind in wanted))
        return dict(zip(wanted, found, strict=True))

    async def _read(self, kind: str) -> list[Json]:
        cause = f"no answer in {PATIENCE_S:g} s"
        try:
            async with timeout(PATIENCE_S):
                while True:
                    try:
                        return await self._list(_RESOURCES[kind])
                    except ApiError as error:
                        cause = str(error)
                    await asyncio.sleep(_RETRY_S)
        except TimeoutError as error:
            raise ExistingError(f"{cause}\nfailed to get existing {kind} objects") from error

    async def _list(self, resource: Resource) -> list[Json]:
        """List one resource's objects; none if its CRD is missing or RBAC forbids the list."""
        path = resource.path(self._namespace if resource.namespaced else None)
        try:
            items = parse_object(await self._client.list_page(path)).get("items")
        except NotFoundError:
            return []
        except ForbiddenError as error:
            if error.right is None:
                raise
            return []
        return array_at(items)
