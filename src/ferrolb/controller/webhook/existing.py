"""Reads the objects that a new one is validated against. A cache is not used: it may be behind."""

from __future__ import annotations

import asyncio
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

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
    ListOptions,
    NotFoundError,
    Resource,
    decode_answer,
    decode_node,
    each_page,
    parse_object,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.admission import Existing
    from ferrolb.model import Json, JsonObject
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
"""Time limit for reading one kind. A request waits for up to two reads; the API waits 10 s."""

_PAGES: Final = ListOptions(limit=500)

_RETRY_S: Final = 0.2


class ExistingError(Exception):
    """The objects could not be read. The text is for the user whose object was to be validated."""


class ExistingObjects:
    """Lists the objects in our namespace that the webhook validates a new object against."""

    def __init__(self, client: ApiClient, *, namespace: str) -> None:
        self._client = client
        self._namespace = namespace
        self._turns = {kind: asyncio.Lock() for kind in _RESOURCES}
        self._queued: dict[str, asyncio.Task[list[Json]]] = {}
        """For each kind, the read that has not begun yet."""

    async def read(self, kinds: Iterable[str]) -> Existing:
        """Return all objects of these kinds in FerroLB's namespace.

        Raises:
            ExistingError: they could not be listed within `PATIENCE_S` seconds.
        """
        wanted = tuple(kinds)
        found = await asyncio.gather(*(self._read_together(kind) for kind in wanted))
        return dict(zip(wanted, found, strict=True))

    async def _read_together(self, kind: str) -> list[Json]:
        """Share the next read with other requests. One that is under way may miss a new object."""
        if kind not in self._queued:
            self._queued[kind] = asyncio.create_task(self._read_in_turn(kind))
        return await asyncio.shield(self._queued[kind])

    async def _read_in_turn(self, kind: str) -> list[Json]:
        async with self._turns[kind]:
            del self._queued[kind]
            return await self._read(kind)

    async def _read(self, kind: str) -> list[Json]:
        cause = f"no answer in {PATIENCE_S:g} s"
        try:
            async with asyncio.timeout(PATIENCE_S):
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
        pages = each_page(self._client, path, _PAGES, what=f"the list {path}")
        decode = _name_and_labels if resource is NODES else parse_object
        try:
            return [decode(bytes(item)) async for items, _ in pages for item in items]
        except NotFoundError:
            return []
        except ForbiddenError as error:
            if error.right is None:
                raise
            return []


def _name_and_labels(node: bytes) -> JsonObject:
    """Return all that a validation needs of a Node, which is a small part of it."""
    metadata = decode_answer(node, decode_node, what="a Node").metadata
    return {"metadata": {"name": metadata.name, "labels": {**(metadata.labels or {})}}}
