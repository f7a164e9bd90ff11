"""What the forwarding check has found: nodes that do not serve, and if a failover would work."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.announce import addresses_of, failed_interfaces, is_routing
from ferrolb.decisions.forwarding import cure_of, symptom_of
from ferrolb.diagnostics.explain.catalogue import of_nodes
from ferrolb.diagnostics.report import Cause, name_some
from ferrolb.model import Fault, FaultCause, FaultStage, ProbeOutcome

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, JsonObject, NodeName, PoolName, Service


class Readiness(NamedTuple):
    """The nodes that may announce a pool's addresses, by what is known of them."""

    serving: list[NodeName]
    failing: list[NodeName]
    unchecked: dict[str, list[NodeName]]
    """By the reason why nothing is known."""

    @property
    def text(self) -> str:
        """One line, with the bad news first."""
        parts = [f"not serving: {name_some(self.failing)}"] if self.failing else []
        parts += (f"not known: {name_some(nodes)} ({why})" for why, nodes in self.unchecked.items())
        parts += [f"serving: {name_some(self.serving)}"] if self.serving else []
        if len(self.serving) == 1 and not (self.failing or self.unchecked):
            parts.append("no other node may announce")
        return "; ".join(parts)

    def as_json(self) -> JsonObject:
        """Return it for `-o json`."""
        return {
            "serving": [*self.serving],
            "notServing": [*self.failing],
            "notKnown": {node: why for why, nodes in self.unchecked.items() for node in nodes},
        }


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
    return facts is not None and facts.fails_probation  # a speaker of 0.10 holds back all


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
    candidates = [*_candidates(decisions, services)]
    failing = {node for _, node, is_failing in candidates if is_failing}
    if len(failing) < 2 or 2 * len(failing) <= len({node for _, node, _ in candidates}):
        return ""
    if len(services) == 1:
        concerned = f"the Service {services[0].key}"
    else:
        concerned = f"Services in {name_some(sorted({each.key.namespace for each in services}))}"
    text = f"{name_some(sorted(failing))} fail for {concerned}"
    endpoints = filter(None, (snapshot.endpoints.get(each.key) for each in services))
    homes = {node for each in endpoints for node in each.nodes}
    if homes and homes.isdisjoint(failing):
        text += f", whose Pods are all on {name_some(sorted(homes))}"
    return text


def _has_own_finding(decisions: Decisions, node: NodeName, fault: Fault) -> bool:
    """Return whether `noForwarding` says the same, and no move needs an explanation."""
    off = (each.name for each in decisions.facts[node].interfaces if not each.forwards)
    is_sysctl = (fault.stage, fault.cause) == (FaultStage.REPORTED, FaultCause.FORWARDING)
    return is_sysctl and fault.interface in off


def readiness(decisions: Decisions) -> dict[PoolName, Readiness]:
    """Return for each pool in use which nodes serve. Only steady probes show that."""
    probes = defaultdict[tuple[str, str], set[str]](set)
    for prober in decisions.facts.keys() - decisions.gaps.silent - decisions.gaps.without_api:
        for probe in decisions.facts[prober].probes:
            probes[probe.node, probe.pool].add(
                ProbeOutcome.PASSING if probe.passes else probe.seen or ProbeOutcome.SILENT.value
            )
    fails = defaultdict[tuple["PoolName", "NodeName"], bool](bool)
    for pool, node, is_failing in _candidates(decisions, decisions.snapshot.services.values()):
        fails[pool, node] |= is_failing
    found: dict[PoolName, Readiness] = {}
    for (pool, node), is_failing in sorted(fails.items()):
        own = found.setdefault(pool, Readiness([], [], {}))
        if is_failing:
            own.failing.append(node)
        elif ProbeOutcome.PASSING in probes[node, pool]:
            own.serving.append(node)
        else:
            why = max(probes[node, pool], default="") or _why_unprobed(decisions, node)
            own.unchecked.setdefault(why, []).append(node)
    return found


def _why_unprobed(decisions: Decisions, node: NodeName) -> str:
    facts = decisions.facts.get(node)
    if "ConfigurationState" in decisions.snapshot.undefined:
        return "no ConfigurationState CRD"
    if facts is None and not decisions.snapshot.installation.is_metallb:
        return "no report from a speaker"
    is_on = facts and facts.gossip and facts.gossip.forwarding_check != "off"
    return "not probed" if is_on else "no forwarding check"


def _candidates(
    decisions: Decisions, services: Iterable[Service]
) -> Iterator[tuple[PoolName, NodeName, bool]]:
    """Yield the nodes that may announce some Service of a pool, and whether they fail it."""
    view = decisions.view
    seen = set[object]()
    for service in services:
        ips = addresses_of(service) if view.announces(service) else ()
        if not ips or (pool := view.pool_of(service, ips)) is None:
            continue
        advertisements = view.advertisements_for(service, pool)
        eligibility = view.eligibility(advertisements)
        endpoints = decisions.snapshot.endpoints.get(service.key)
        failing = frozenset(failed_interfaces(service, ips, eligibility)).union(
            node
            for node, faults in decisions.faults.items()
            if any(fault.is_shown and fault.concerns(ips) for fault in faults)
        )
        homes = endpoints.nodes if endpoints and service.is_local else None
        if (kind := (pool, eligibility.eligible, homes, failing)) not in seen:
            seen.add(kind)
            nodes = eligibility.eligible.union(_routing_nodes(decisions, service, pool))
            yield from ((pool, n, n in failing) for n in nodes if homes is None or n in homes)


def _routing_nodes(decisions: Decisions, service: Service, pool: PoolName) -> Iterator[NodeName]:
    view = decisions.view
    if pool in view.routed_pools and (bgp := decisions.any_bgp):
        peers = [*bgp.peers, *bgp.other_peers]
        for node in view.nodes:
            if is_routing(node, service, pool=pool, view=view, bgp=bgp, peers=peers):
                yield node
