"""Checks for endpoints on dead nodes, and for what would keep FerroLB from dropping them."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import ConditionReason, read_conditions
from ferrolb.decisions.dead_nodes import DROP_LABEL, DROPPING
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.backups import backup_routes
from ferrolb.diagnostics.explain.catalogue import of_failover
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.diagnostics.explain.failover_time import needless_failovers
from ferrolb.diagnostics.explain.finding import age_s, on_nodes
from ferrolb.diagnostics.explain.gossip import silence_reporters, silent_nodes
from ferrolb.diagnostics.explain.programs import is_about_marking, reported
from ferrolb.diagnostics.explain.settings import allow_marking, has_operator
from ferrolb.diagnostics.explain.silent_endpoints import endpoints_on_silent_nodes
from ferrolb.model import ObjectRef

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import ServiceKey

STAYS_S: Final = 30.0
"""The age from which a mark on a living node is reported. A kubelet undoes one within 10 s."""


def _ignored_annotations(decisions: Decisions) -> list[Finding]:
    return on_nodes(
        (node, of_failover.POD_ANNOTATION_IGNORED(node=node, why=why))
        for node, facts in sorted(decisions.facts.items())
        for why in facts.ignored_annotations
    )


def _obstacles_to_dropping(decisions: Decisions) -> Iterator[Finding]:
    snapshot = decisions.snapshot
    labels = {key: service.labels.get(DROP_LABEL) for key, service in snapshot.services.items()}
    mistyped = sorted(key for key in labels if labels[key] not in {None, "true", "false"})
    if mistyped:
        yield of_failover.DROPPING_IS_OFF(service=mistyped, why='its value must be "true"')
    keys = sorted(key for key in labels if labels[key] == "true")
    if not keys:
        return
    if why := _why_dropping_is_off(decisions):
        yield of_failover.DROPPING_IS_OFF(service=keys, why=why)
        return
    yield from _missing_bindings(decisions, keys)
    yield from _unwatched_nodes(decisions, keys)
    hosts = {pod.node for pod in snapshot.installation.controllers if pod.is_ready and pod.node}
    if len(hosts) == 1:
        yield (
            of_failover.SINGLE_CONTROLLER_OF_OPERATOR
            if has_operator(snapshot)
            else of_failover.SINGLE_CONTROLLER
        )(service=keys, host=min(hosts))


def _why_dropping_is_off(decisions: Decisions) -> str:
    if not silence_reporters(decisions):
        return "the speakers do not have --drop-dead-endpoints, or do not use fast failover"
    state = decisions.snapshot.state("controller")
    if state and DROPPING not in read_conditions(state):
        return "the controller does not have --drop-dead-endpoints"
    return ""


def _missing_bindings(decisions: Decisions, keys: list[ServiceKey]) -> Iterator[Finding]:
    snapshot = decisions.snapshot
    lines = reported(snapshot, "controller", ConditionReason.MISSING_RIGHTS)
    for namespace, own in groupby(keys, lambda key: key.namespace):
        if any(f"(namespace {namespace})" in line for line in filter(is_about_marking, lines)):
            fix = allow_marking(snapshot, namespace)
            yield of_failover.MAY_NOT_MARK_PODS(service=[*own], namespace=namespace, fix=fix)


def _unwatched_nodes(decisions: Decisions, keys: list[ServiceKey]) -> Iterator[Finding]:
    snapshot = decisions.snapshot
    with_speaker = snapshot.installation.speakers.keys() | decisions.facts.keys()
    for key in keys:
        endpoints = snapshot.endpoints.get(key)
        hosts = sorted({*endpoints.ready} - with_speaker) if endpoints else []
        if hosts:
            yield of_failover.NODE_NOT_WATCHED(service=[key], hosts=hosts)


def _staying_marks(decisions: Decisions) -> Iterator[Finding]:
    snapshot = decisions.snapshot
    living = decisions.facts.keys() - decisions.gaps.silent - silent_nodes(decisions)
    for key, pods in sorted(snapshot.marked.items()):
        for pod in pods:
            if pod.node in living and (age_s(snapshot, pod.since) or 0.0) >= STAYS_S:
                yield of_failover.POD_STAYS_MARKED(
                    service=key,
                    pod=f"{key.namespace}/{pod.name}",
                    host=pod.node,
                    fix=kubectl.run("delete", ObjectRef("Pod", key.namespace, pod.name)),
                )


FAILOVER: Final = (
    Check("backup routes", backup_routes, needs_facts=True),
    Check("endpoints on silent nodes", endpoints_on_silent_nodes, needs_facts=True),
    Check("marked Pods", _staying_marks, needs_facts=True),
    Check("needless failovers", needless_failovers, needs_facts=True),
    Check("Pods' annotations", _ignored_annotations, needs_facts=True),
    Check("dropping dead endpoints", _obstacles_to_dropping, needs_facts=True),
)
