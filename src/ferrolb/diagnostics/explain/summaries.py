"""Finds aggregate BGP routes that lead a Service's traffic to nodes without its Pods.

This breaks Services with `externalTrafficPolicy: Local`. A node announces an aggregate (summary)
route while it serves any Service in that prefix. It then gets the traffic for the whole prefix,
unless the router has a more specific route.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import Advertise, addresses_of
from ferrolb.diagnostics.explain.catalogue import Finding, of_bgp
from ferrolb.diagnostics.explain.edits import Edit, offer
from ferrolb.model import Endpoints

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, IPNetwork, NodeName, Service


def depends_on_summary(decisions: Decisions, service: Service) -> bool:
    """Return whether a router reaches a Service with policy Local only by an aggregate route."""
    return any(_aggregated_addresses(decisions, service))


def misleading_summary(decisions: Decisions, service: Service) -> Finding | None:
    """Return a finding if an aggregate route leads a Local Service to a node without its Pods."""
    for ip, own in _aggregated_addresses(decisions, service):
        idle = {
            node
            for node in decisions.running_speakers - _endpoints(decisions, service).nodes
            if node in decisions.snapshot.nodes and decisions.view.excluding_rule(node) is None
        }
        by_length = sorted(own.values(), key=lambda prefix: prefix.prefixlen)
        widest, narrowest = by_length[0], by_length[-1]
        for other in decisions.snapshot.services.values() if idle else ():
            if not any(address in widest for address in addresses_of(other)):
                continue
            for node, router, prefix in _routes(decisions, other, idle):
                # routers pass routes on, so one that has none of this Service competes too
                best = own.get(router, narrowest)
                if ip in prefix and best.prefixlen <= prefix.prefixlen < ip.max_prefixlen:
                    return of_bgp.SUMMARY_WITH_LOCAL(
                        service=service.key,
                        node=node,
                        prefix=prefix,
                        router=router,
                        other=other.key,
                        fix=offer(decisions, Edit(service).without_local()),
                    )
    return None


def _aggregated_addresses(
    decisions: Decisions, service: Service
) -> Iterator[tuple[IPAddress, dict[str, IPNetwork]]]:
    """Yield the addresses of a Service that some router reaches only by an aggregate route.

    Each comes with the longest matching prefix per router. Nothing is yielded unless the Service
    has `externalTrafficPolicy: Local`.
    """
    if not (service.is_local and decisions.view.routed_pools):
        return
    routes = sorted(
        _routes(decisions, service, decisions.snapshot.nodes), key=lambda route: route[2].prefixlen
    )
    for ip in addresses_of(service):
        longest = {router: prefix for _, router, prefix in routes if ip in prefix}
        if any(prefix.prefixlen < ip.max_prefixlen for prefix in longest.values()):
            yield ip, longest


def _routes(
    decisions: Decisions, service: Service, nodes: Collection[NodeName]
) -> Iterator[tuple[NodeName, str, IPNetwork]]:
    """Yield node, router and prefix of the routes that these nodes announce for a Service."""
    election = decisions.election.bgp(service, decisions.any_bgp)
    if election.service.is_local:
        nodes = election.endpoints.nodes.intersection(nodes)
    for node in sorted(nodes):
        config = decisions.bgp(node)
        decision = election.decide(node, config)
        if isinstance(decision, Advertise):
            yield from (
                (node, peer.endpoint[0], route.prefix)
                for peer in config.peers
                for route in decision.routes.get(peer.name, ())
                if peer.carries(route.prefix.version)
            )


def _endpoints(decisions: Decisions, service: Service) -> Endpoints:
    return decisions.snapshot.endpoints.get(service.key, Endpoints())
