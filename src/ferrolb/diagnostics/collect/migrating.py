"""Reads the workloads, RBAC roles and other objects that `ferrolb migrate check` examines."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ferrolb.diagnostics.collect import resources
from ferrolb.diagnostics.collect.source import Query
from ferrolb.model.rbac import STATUS_RESOURCES
from ferrolb.platform import kube

if TYPE_CHECKING:
    from ferrolb.diagnostics.collect.reading import SnapshotReader
    from ferrolb.diagnostics.snapshot import Snapshot


async def read_migration(reader: SnapshotReader, *, namespace: str, is_back: bool) -> Snapshot:
    """Read the objects that may hinder a switch from MetalLB, or with `is_back` a return to it."""
    own = await _read_workloads(reader, namespace)
    if is_back:
        await asyncio.gather(*(reader.read_objects(kind, own) for kind in resources.REVISIONS))
        await reader.read_services()
        return reader.snapshot()
    wanted = {
        **dict.fromkeys(resources.ROLES, own),
        **dict.fromkeys(resources.CLUSTER_ROLES, Query()),
        resources.PROMETHEUS_RULES: Query(),
        kube.FRR_CONFIGURATIONS: Query(),
        kube.CONFIG_MAPS: resources.extras(own.namespace),
        kube.CUSTOM_RESOURCE_DEFINITIONS: resources.PEER_DEFINITION,
    }
    await asyncio.gather(
        reader.read_services(),
        reader.read_webhooks(),
        *(reader.read_objects(resource, query) for resource, query in wanted.items()),
    )
    await reader.read_endpoints()
    return reader.snapshot()


async def read_status_kinds(reader: SnapshotReader, *, namespace: str) -> Snapshot:
    """Read the workloads, and which status kinds exist; raise `CollectError` if that is unknown."""
    await _read_workloads(reader, namespace)
    await reader.read_announcements()
    reader.require("Deployment", "DaemonSet", *STATUS_RESOURCES.values())
    return reader.snapshot()


async def _read_workloads(reader: SnapshotReader, namespace: str) -> Query:
    """Read configuration, Deployments and DaemonSets; return the query for their namespace."""
    await reader.read_configuration()
    found = reader.snapshot().installation
    own = Query(namespace=found.namespace if found.is_found else namespace)
    kinds = (kube.DEPLOYMENTS, resources.DAEMON_SETS)
    await asyncio.gather(*(reader.read_objects(kind, own) for kind in kinds))
    return own
