"""What the forwarding check has found: nodes that do not serve, or are on probation."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.forwarding import cure_of, symptom_of
from ferrolb.diagnostics.explain.candidates import candidates
from ferrolb.diagnostics.explain.catalogue import of_nodes
from ferrolb.diagnostics.report import Cause, name_some
from ferrolb.model import Fault, FaultCause, FaultStage

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, NodeName


def not_serving(
    decisions: Decisions, node: NodeName, ips: Collection[IPAddress] | None = None
) -> Finding | None:
    """Return a finding if a node does not serve, or has not until lately; `ips` narrows that."""
    faults = [each for each in decisions.faults.get(node, ()) if ips is None or each.concerns(ips)]
    for fault in sorted(faults, key=lambda each: (not each.is_confirmed, *each[:3])):
        if fault.stage is FaultStage.EXCUSED:
            return of_nodes.NOT_SERVING_YET(node=node, cure=cure_of(fault))
        if fault.stage is FaultStage.RECOVERING and not awaits_probes(decisions, node):
            return of_nodes.RECOVERING(node=node)
        if fault.is_confirmed and not _has_own_finding(decisions, node, fault):
            common = _describe_majority_failure(decisions, fault)
            entry = of_nodes.MOST_NOT_SERVING if common else of_nodes.NOT_SERVING
            return entry(node=node, symptom=symptom_of(fault), cure=cure_of(fault), common=common)
    return None


def awaits_probes(
    decisions: Decisions, node: NodeName, ips: Collection[IPAddress] | None = None
) -> bool:
    """Return whether a node on probation leaves addresses to others; `ips` narrows that."""
    held = [each for each in decisions.faults.get(node, ()) if each.is_of_probation]
    if held:
        return ips is None or any(each.concerns(ips) for each in held)
    facts = decisions.facts.get(node)
    return facts is not None and facts.fails_probation  # its report names no addresses


def probation_lines(
    decisions: Decisions, node: NodeName, ips: Collection[IPAddress] | None = None
) -> list[Cause]:
    """Return a line if failbacks to a node wait for probes; `ips` narrows that."""
    if not awaits_probes(decisions, node, ips):
        return []
    services = decisions.snapshot.services
    waiting = [
        key for key in services if awaits_probes(decisions, node, addresses_of(services[key]))
    ]
    whose = f" of {name_some(sorted(map(str, waiting)))}" if ips is None and waiting else ""
    text = f"{node} has just started; addresses{whose} return once probes pass through it"
    return [Cause("failback", text)]


def _describe_majority_failure(decisions: Decisions, fault: Fault) -> str:
    """Return what the failing nodes have in common, if they are over half of the candidates."""
    if fault.stage is not FaultStage.REPORTED:
        return ""
    snapshot = decisions.snapshot
    services = [each for each in snapshot.services.values() if fault.concerns(addresses_of(each))]
    found = [*candidates(decisions, services)]
    failing = {each.node for each in found if each.has_fault}
    if len(failing) < 2 or 2 * len(failing) <= len({each.node for each in found}):
        return ""
    if len(services) == 1:
        concerned = f"the Service {services[0].key}"
    else:
        concerned = f"Services in {name_some(sorted({each.key.namespace for each in services}))}"
    text = f"{name_some(sorted(failing))} fail for {concerned}"
    endpoints = filter(None, (snapshot.endpoints.get(each.key) for each in services))
    pod_nodes = {node for each in endpoints for node in each.nodes}
    if pod_nodes and pod_nodes.isdisjoint(failing):
        text += f", whose Pods are all on {name_some(sorted(pod_nodes))}"
    return text


def _has_own_finding(decisions: Decisions, node: NodeName, fault: Fault) -> bool:
    """Return whether `noForwarding` says the same, and no move needs an explanation."""
    off = (each.name for each in decisions.facts[node].interfaces if not each.forwards)
    is_sysctl = (fault.stage, fault.cause) == (FaultStage.REPORTED, FaultCause.FORWARDING)
    return is_sysctl and fault.interface in off
