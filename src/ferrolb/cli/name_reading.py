"""Reads names from the cluster for the Tab key. If that fails, nothing is offered or printed."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect import CollectError, Query, find_kind
from ferrolb.model import array_at, text_at
from ferrolb.platform.kube import SERVICES

if TYPE_CHECKING:
    from contextlib import AbstractAsyncContextManager

    from ferrolb.diagnostics.collect import SnapshotReader
    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import Resource

_PATIENCE_S: Final = 5.0
"""Time limit for reading names from the cluster; the user's shell is blocked meanwhile."""


def read_names(
    cluster: AbstractAsyncContextManager[SnapshotReader], kind: str, *, incomplete: str, chosen: str
) -> list[str]:
    """Return the names of a kind as the user would type them; for `address`, the Services' IPs.

    `chosen` is the namespace of `-n`.
    """
    resource = SERVICES if kind == "address" else find_kind(kind)
    if resource is None:
        return []
    if resource.group == "metallb.io" or not resource.namespaced:
        objects = _read(cluster, resource, "")
        return [text_at(obj, "metadata", "name") for obj in objects]
    typed = incomplete.rpartition("/")[0]
    objects = _read(cluster, resource, typed or chosen)
    if resource is SERVICES:
        objects = [obj for obj in objects if text_at(obj, "spec", "type") == "LoadBalancer"]
    if kind == "address":
        entries = (
            entry for obj in objects for entry in array_at(obj, "status", "loadBalancer", "ingress")
        )
        return [text_at(entry, "ip") for entry in entries]
    parts = ("name",) if chosen and not typed else ("namespace", "name")
    return ["/".join(text_at(obj, "metadata", part) for part in parts) for obj in objects]


def _read(
    cluster: AbstractAsyncContextManager[SnapshotReader], resource: Resource, namespace: str
) -> list[JsonObject]:
    async def read() -> list[JsonObject]:
        async with asyncio.timeout(_PATIENCE_S), cluster as reader:
            return await reader.read_objects(resource, Query(namespace=namespace))

    try:
        return asyncio.run(read())
    except CollectError, TimeoutError:
        return []
