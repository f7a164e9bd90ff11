"""Reads the workloads, RBAC roles and other objects that `ferrolb migrate check` examines."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ferrolb.diagnostics.collect import resources
from ferrolb.diagnostics.collect.source import Query
from ferrolb.model.rbac import STATUS_RESOURCES
from ferrolb.platform import kube

if TYPE_CHECKING:
    from ferrolb.diagnostics.collect.reading import Survey
    from ferrolb.diagnostics.snapshot import Snapshot


async def read_migration(survey: Survey, *, namespace: str, is_back: bool) -> Snapshot:
    """Read the objects that may hinder a switch from MetalLB, or with `is_back` a return to it."""
    own = await _read_workloads(survey, namespace)
    if is_back:
        await asyncio.gather(*(survey.read_objects(kind, own) for kind in resources.REVISIONS))
        await survey.read_services()
        return survey.snapshot()
    wanted = {
        **dict.fromkeys(resources.ROLES, own),
        **dict.fromkeys(resources.CLUSTER_ROLES, Query()),
        resources.PROMETHEUS_RULES: Query(),
        kube.FRR_CONFIGURATIONS: Query(),
        kube.CONFIG_MAPS: resources.extras(own.namespace),
        kube.CUSTOM_RESOURCE_DEFINITIONS: resources.PEER_DEFINITION,
    }
    await asyncio.gather(
        survey.read_services(),
        survey.read_webhooks(),
        *(survey.read_objects(resource, query) for resource, query in wanted.items()),
    )
    await survey.read_endpoints()
    return survey.snapshot()


async def read_status_kinds(survey: Survey, *, namespace: str) -> Snapshot:
    """Read the workloads, and which status kinds exist; raise `SurveyError` if that is unknown."""
    await _read_workloads(survey, namespace)
    await survey.read_announcements()
    survey.require("Deployment", "DaemonSet", *STATUS_RESOURCES.values())
    return survey.snapshot()


async def _read_workloads(survey: Survey, namespace: str) -> Query:
    """Read configuration, Deployments and DaemonSets; return the query for their namespace."""
    await survey.read_configuration()
    found = survey.snapshot().installation
    own = Query(namespace=found.namespace if found.is_found else namespace)
    kinds = (kube.DEPLOYMENTS, resources.DAEMON_SETS)
    await asyncio.gather(*(survey.read_objects(kind, own) for kind in kinds))
    return own
