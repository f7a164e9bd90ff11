"""Predicts the cluster's state after a planned change, once the controller has reacted."""

from __future__ import annotations

from dataclasses import replace
from itertools import zip_longest
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import COMMUNITY_KIND, LEGACY_POOL_KIND, POOL_KIND, label_map
from ferrolb.diagnostics.forecast.addresses import Assignments
from ferrolb.diagnostics.forecast.change import Target
from ferrolb.diagnostics.snapshot import Decisions
from ferrolb.model import Namespace, NodeName, ServiceKey

if TYPE_CHECKING:
    from ferrolb.diagnostics.forecast.change import Change, Step
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import Endpoints

_POOL_INPUTS: Final = frozenset({POOL_KIND, LEGACY_POOL_KIND, COMMUNITY_KIND, "Namespace"})


def predict(before: Decisions, change: Change) -> tuple[Decisions, Assignments]:
    """Return the cluster's state after a planned change, and the simulated address assignments."""
    snapshot = before.snapshot
    pools = before.pools
    assignments = Assignments(before)
    for step, following in zip_longest(change.steps, change.steps[1:]):
        kind, namespace, name = step.target
        if kind == "Service":
            assignments.set_service(ServiceKey(namespace, name), step.service)
            continue
        snapshot = _with_step(snapshot, step)
        if kind == "Node" and step.content is None:
            assignments.set_node(NodeName(name), ())
        if kind in _POOL_INPUTS and not _are_deleted_together(step, following):
            pools = Decisions(snapshot, accepted_pools=pools.accepted).pools
            assignments.set_pools(pools.pools)
    assignments.finish()
    gone = change.drained | (before.snapshot.nodes.keys() - snapshot.nodes.keys())
    endpoints = {**snapshot.endpoints, **change.endpoints}
    snapshot = replace(
        snapshot,
        services=assignments.services,
        endpoints={
            key: _endpoints_after_eviction(endpoints, gone) for key, endpoints in endpoints.items()
        },
        nodes={
            name: replace(node, is_ready=False, is_in_maintenance=True) if name in gone else node
            for name, node in snapshot.nodes.items()
        },
    )
    return Decisions(snapshot, earlier=before, accepted_pools=pools.accepted), assignments


def _are_deleted_together(step: Step, following: Step | None) -> bool:
    """Return whether the controller sees two steps as one: it keeps a deleted pool for a moment."""
    return all(
        one is not None and one.target.kind == POOL_KIND and one.content is None
        for one in (step, following)
    )


def _with_step(snapshot: Snapshot, step: Step) -> Snapshot:
    kind, _, name = step.target
    if kind == "Node":
        nodes = {key: node for key, node in snapshot.nodes.items() if key != name}
        return replace(snapshot, nodes=nodes | ({step.node.name: step.node} if step.node else {}))
    if kind == "Namespace":
        namespaces = {key: labels for key, labels in snapshot.namespaces.items() if key != name}
        if step.content is not None:
            labels = {**label_map(step.content), "kubernetes.io/metadata.name": name}
            namespaces[Namespace(name)] = labels
        return replace(snapshot, namespaces=namespaces)
    objects = [obj for obj in snapshot.objects.get(kind, ()) if Target.of(kind, obj) != step.target]
    if step.content is not None:
        objects.append(step.content)
    return replace(snapshot, objects={**snapshot.objects, kind: objects})


def _endpoints_after_eviction(endpoints: Endpoints, gone: frozenset[NodeName]) -> Endpoints:
    """Return the endpoints without those on drained or deleted nodes.

    Assume that the Pods of these nodes start again, on nodes that are not known.
    """
    listed = endpoints.as_listed
    if gone.isdisjoint((listed or endpoints).nodes):
        return endpoints
    return replace(
        endpoints,
        as_listed=listed and _endpoints_after_eviction(listed, gone),
        nodes=endpoints.nodes - gone,
        terminating=endpoints.terminating - gone,
        unready=endpoints.unready - gone,
    )
