"""Finds the Services whose Pods count as ready, although their node is dead or cut off."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain.catalogue import of_failover
from ferrolb.diagnostics.explain.gossip import cut_off_nodes, silent_nodes
from ferrolb.diagnostics.report import name_some

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import NodeName, Service, ServiceKey


def endpoints_on_silent_nodes(decisions: Decisions) -> Iterator[Finding]:
    """Yield findings for the Services that have lost all their Pods, then for those with others."""
    apart = cut_off_nodes(decisions)
    groups: dict[tuple[bool, tuple[NodeName, ...]], list[Service]] = {}
    avoided: dict[tuple[NodeName, ...], list[ServiceKey]] = {}
    for service, nodes in _with_silent_pods(decisions):
        if _is_steered(decisions, service, nodes):
            avoided.setdefault((*sorted(nodes),), []).append(service.key)
            continue
        has_others = not decisions.snapshot.endpoints[service.key].ready <= nodes
        # a firewall may drop pings and gossip, and let the Pods' traffic pass
        is_certain = all(apart.get(node, True) for node in nodes)
        groups.setdefault((has_others or not is_certain, (*sorted(nodes),)), []).append(service)
    for (may_answer, names), services in sorted(groups.items()):
        if apart.keys().isdisjoint(names):
            some, every = of_failover.ENDPOINT_ON_SILENT_NODE, of_failover.ALL_ON_SILENT_NODE
        else:
            some, every = of_failover.ENDPOINT_ON_CUT_OFF_NODE, of_failover.ALL_ON_CUT_OFF_NODE
        keys = sorted(service.key for service in services)
        which = "which are" if names[1:] else "which is"
        entry = some if may_answer else every
        yield entry(service=keys, nodes=names, silent=_silent(names), which=which)
    for names, keys in sorted(avoided.items()):
        yield of_failover.ENDPOINT_AVOIDED(service=sorted(keys), nodes=names, silent=_silent(names))


def _silent(names: tuple[NodeName, ...]) -> str:
    return f"the silent node{'s' if names[1:] else ''} {name_some(names)}"


def stranded_services(decisions: Decisions) -> Iterator[Service]:
    """Yield the Services whose clients are sent to silent nodes."""
    found = _with_silent_pods(decisions)
    return (service for service, nodes in found if not _is_steered(decisions, service, nodes))


def _is_steered(decisions: Decisions, service: Service, silent: frozenset[NodeName]) -> bool:
    """Return whether every node that could announce a Service avoids its Pods on these nodes.

    Speakers know only the nodes in their gossip, and need a node that none of them reaches.
    """
    if service.has_affinity or not addresses_of(service) or not silent <= decisions.facts.keys():
        return False
    apart = cut_off_nodes(decisions)
    working = [decisions.facts[node] for node in decisions.facts.keys() - silent_nodes(decisions)]
    return (
        all(apart.get(node, True) for node in silent)
        and not decisions.snapshot.endpoints[service.key].ready <= silent
        and bool(working)
        and all(facts.avoids_dead_pods for facts in working)
    )


def _with_silent_pods(decisions: Decisions) -> Iterator[tuple[Service, frozenset[NodeName]]]:
    """Yield the Services whose proxies still use silent nodes, each with those nodes.

    The policy `Local` is left out: its clients use only the announcing node's endpoints.
    """
    snapshot = decisions.snapshot
    silent = silent_nodes(decisions)
    if not silent:
        return
    found = [
        (service, nodes)
        for key, endpoints in snapshot.endpoints.items()
        if (nodes := endpoints.ready & silent)
        and key.namespace != snapshot.installation.namespace
        and (service := snapshot.services.get(key))
        and not service.is_local
    ]
    reached = _with_answering_pods(decisions, [service for service, _ in found])
    yield from ((service, nodes - reached) for service, nodes in found if nodes - reached)


def _with_answering_pods(decisions: Decisions, services: list[Service]) -> set[NodeName]:
    """Return the cut-off nodes whose Pods answer probes: the Pod network has another link."""
    apart = cut_off_nodes(decisions).keys()
    lanes = [
        lane
        for prober in decisions.facts.keys() - decisions.gaps.silent - apart
        for lane in decisions.facts[prober].lanes
        if lane.node not in apart
    ]
    answered = {ip for lane in lanes for ip, _ in lane.answered}
    answered -= {ip for lane in lanes for ip, _ in lane.silent}
    return {
        node
        for service in services
        if not answered.isdisjoint(map(str, addresses_of(service)))
        for node in apart
        if decisions.snapshot.endpoints[service.key].ready == {node}
    }
