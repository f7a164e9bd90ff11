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
    from ferrolb.model import NodeName, Service


def endpoints_on_silent_nodes(decisions: Decisions) -> Iterator[Finding]:
    """Yield findings for the Services that have lost all their Pods, then for those with others."""
    apart = cut_off_nodes(decisions)
    groups: dict[tuple[bool, tuple[NodeName, ...]], list[Service]] = {}
    for service, nodes in stranded_services(decisions):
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
        silent = f"the silent node{'s' if names[1:] else ''} {name_some(names)}"
        which = "which are" if names[1:] else "which is"
        entry = some if may_answer else every
        yield entry(service=keys, nodes=names, silent=silent, which=which)


def stranded_services(decisions: Decisions) -> Iterator[tuple[Service, frozenset[NodeName]]]:
    """Yield the Services whose traffic is sent to silent nodes, each with those nodes.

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
