"""Reads the workloads, RBAC roles and other objects that `ferrolb migrate check` examines."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ferrolb.diagnostics.collect import resources
from ferrolb.diagnostics.collect.source import Query
from ferrolb.diagnostics.explain import has_newer_selectors
from ferrolb.platform import kube

if TYPE_CHECKING:
    from ferrolb.diagnostics.collect.reading import Survey
    from ferrolb.diagnostics.snapshot import Snapshot


async def read_migration(survey: Survey, *, namespace: str, is_back: bool) -> Snapshot:
    """Read the objects that may hinder a switch from MetalLB, or with `is_back` a return to it."""
    await survey.read_configuration()
    found = survey.snapshot().installation
    own = Query(namespace=found.namespace if found.is_found else namespace)
    kinds = [kube.DEPLOYMENTS, resources.DAEMON_SETS, *(resources.REVISIONS if is_back else ())]
    await asyncio.gather(*(survey.read_objects(resource, own) for resource in kinds))
    if is_back:
        await survey.read_services()
        return survey.snapshot()
    wanted = {
        **dict.fromkeys(resources.ROLES, own),
        **dict.fromkeys(resources.CLUSTER_ROLES, Query()),
        resources.PROMETHEUS_RULES: Query(),
        kube.NODES: Query(),  # `Snapshot.nodes` does not show which are cordoned
        kube.FRR_CONFIGURATIONS: Query(),
        kube.CONFIG_MAPS: resources.extras(own.namespace),
        kube.CUSTOM_RESOURCE_DEFINITIONS: resources.PEER_DEFINITION,
    }
    await asyncio.gather(
        survey.read_services(),
        survey.read_webhooks(),
        *(survey.read_objects(resource, query) for resource, query in wanted.items()),
    )
    if has_newer_selectors(survey.snapshot()):
        await survey.read_endpoints()
    return survey.snapshot()
