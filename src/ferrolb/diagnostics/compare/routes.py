"""Compares MetalLB's BGP routes, from ServiceBGPStatus and FRRConfigurations, with FerroLB's.

MetalLB publishes both regardless of the state of its sessions, so all count as established.
"""

from __future__ import annotations

from dataclasses import replace
from ipaddress import ip_network
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import (
    Advertise,
    RouterLinks,
    Withhold,
    WithholdReason,
    addresses_of,
    deliver,
    routes_by_peer,
    session_id,
)
from ferrolb.diagnostics.compare.rules import ELECTION_DIFFERENCES, Rule
from ferrolb.diagnostics.compare.values import Comparison, Subject, different, same
from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.decisions.announce import Election, RouteElection
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import Json, NodeName, Route, Service, ServiceKey

    _ByPeer = Mapping[str, tuple[Route, ...]]

type FrrRoutes = dict[str, frozenset[str]]
"""What an FRRConfiguration advertises, by prefix: texts of the forms `ROUTER` and
`ROUTER FIELD VALUE`."""

_ATTRIBUTES: Final = {
    "withCommunity": "community",
    "withLocalPref": "localPref",
    "withAsPathPrepend": "asPathPrepend",
}


def read_frr_routes(configuration: Json) -> FrrRoutes:
    """Return what an FRRConfiguration advertises; nothing else is kept, such as passwords."""
    found: dict[str, set[str]] = {}
    for router in array_at(configuration, "spec", "bgp", "routers"):
        for neighbor in array_at(router, "neighbors"):
            address = text_at(neighbor, "address") or text_at(neighbor, "interface")
            name = _router(address, text_at(router, "vrf"))
            out = object_at(neighbor, "toAdvertise")
            groups = [(name, out.get("allowed"))] + [
                (f"{name} {field} {object_at(entry).get(field)}", entry)
                for key, field in _ATTRIBUTES.items()
                for entry in array_at(out, key)
            ]
            for text, group in groups:
                for prefix in array_at(group, "prefixes"):
                    found.setdefault(text_at(prefix), set()).add(text)
    shared = {texts: texts for texts in map(frozenset, found.values())}
    return {prefix: shared[frozenset(texts)] for prefix, texts in found.items()}


class Routes:
    """Compares the BGP routes that MetalLB's speakers report with those of FerroLB's rules."""

    def __init__(self, state: Decisions, election: Election, nodes: frozenset[NodeName]) -> None:
        self._state = state
        self._nodes = nodes
        self._ferrolb = election
        self._view = view = election.view
        working = {
            name: replace(node, is_in_maintenance=False) for name, node in view.nodes.items()
        }
        self._metallb = replace(election, view=replace(view, nodes=working)).by_metallb()
        self._without = {
            rule: election.under(view.rules & ~ELECTION_DIFFERENCES[rule])
            for rule in (Rule.SHARERS, Rule.PORTLESS_POD)
        }
        self._peers = {
            node: {peer.name: peer for peer in peers}
            for node in nodes
            if (peers := state.bgp(node).peers)
        }
        self._sessions = {
            node: frozenset(
                session_id(peer.name, version)
                for peer in state.bgp(node).peers
                for version in (4, 6)
                if peer.carries(version)
            )
            for node in (view.members or frozenset()).intersection(view.nodes)
        }
        # the routes as if no node withdrew in favour of others; `compare` reports that case
        self._routes: dict[ServiceKey, dict[NodeName, _ByPeer]] = {}
        self._users: dict[str, set[ServiceKey]] = {}
        self._prefixes: dict[ServiceKey, tuple[str, ...]] = {}

    def prefixes_of(self, key: ServiceKey) -> tuple[str, ...]:
        """Return the prefixes that the Service had when it was last compared."""
        return self._prefixes.get(key, ())

    def forget(self, key: ServiceKey) -> None:
        """Drop the BGP routes that were stored for a Service at its last comparison."""
        self._routes.pop(key, None)
        for prefix in self._prefixes.pop(key, ()):
            self._users[prefix].remove(key)
            if not self._users[prefix]:
                del self._users[prefix]

    def compare(
        self, service: Service, shown: Mapping[NodeName, tuple[str, ...]]
    ) -> list[Comparison]:
        """Compare the peers to which each node advertises a Service. Call `forget` first."""
        compared = self._nodes.intersection([*self._peers, *shown])
        if not compared:
            return []
        # without the other nodes' sessions, no node withdraws for a terminating endpoint
        by_metallb = self._metallb.bgp(service, self._state.any_bgp)
        plain = {node: by_metallb.decide(node, self._state.bgp(node)) for node in compared}
        self._remember(service.key, plain)
        election = self._ferrolb.bgp(service, self._state.any_bgp)
        ours = {node: self._status_peers(election, node) for node in compared}
        rules = {
            node: self._find_rule(service, node, plain=plain[node], ours=peers, theirs=theirs)
            for node, peers in sorted(ours.items())
            if peers != (theirs := frozenset(shown.get(node, ())))
        }
        if not rules:
            return [same(Subject.ROUTES)]
        nodes = [node for node, rule in rules.items() if rule is None] or list(rules)
        return [
            different(
                Subject.ROUTES,
                metallb=(f"{node} to {peer}" for node in nodes for peer in shown.get(node, ())),
                ferrolb=(f"{node} to {peer}" for node in nodes for peer in ours[node]),
                rule=rules[nodes[0]],
                nodes=nodes,
            )
        ]

    def compare_prefix(self, prefix: str, shown: Mapping[NodeName, FrrRoutes]) -> list[Comparison]:
        """Compare routers, communities and local preference of one prefix."""
        nodes = self._nodes.intersection(shown)
        theirs = {(node, text) for node in nodes for text in shown[node].get(prefix, ())}
        ours = {(node, text) for node in nodes for text in self._describe_advertised(prefix, node)}
        if ours == theirs:
            return [same(Subject.ROUTES)] if ours else []
        preferred = {
            (node, text.rpartition(" ")[0])
            for node, text in ours
            if "localPref" in text or "asPathPrepend" in text
        }
        has_two = ours < theirs and all(
            (node, text.rpartition(" ")[0]) in preferred for node, text in theirs - ours
        )
        return [
            different(
                Subject.ROUTES,
                metallb=map(" to ".join, theirs - ours),
                ferrolb=map(" to ".join, ours - theirs),
                rule=Rule.LOCAL_PREF if has_two else None,
                nodes=(node for node, _ in ours ^ theirs),
            )
        ]

    def _remember(self, key: ServiceKey, plain: Mapping[NodeName, Advertise | Withhold]) -> None:
        distinct: list[_ByPeer] = []
        for node, decision in plain.items():
            if isinstance(decision, Advertise):
                if decision.routes not in distinct:
                    distinct.append(decision.routes)
                self._routes.setdefault(key, {})[node] = distinct[distinct.index(decision.routes)]
        routes = (
            route
            for by_peer in distinct
            for peer_routes in by_peer.values()
            for route in peer_routes
        )
        self._prefixes[key] = tuple({str(route.prefix) for route in routes})
        for prefix in self._prefixes[key]:
            self._users.setdefault(prefix, set()).add(key)

    def _status_peers(self, election: RouteElection, node: NodeName) -> frozenset[str]:
        """Return the peers that FerroLB would put into the ServiceBGPStatus."""
        decision = election.decide(node, self._state.bgp(node), links=RouterLinks(self._sessions))
        return self._receiving_peers(decision, node)

    def _receiving_peers(self, decision: Advertise | Withhold, node: NodeName) -> frozenset[str]:
        if isinstance(decision, Withhold):
            return frozenset()
        return deliver(decision, self._peers[node], lambda _peer, _route: None).peers

    def _find_rule(
        self,
        service: Service,
        node: NodeName,
        *,
        plain: Advertise | Withhold,
        ours: frozenset[str],
        theirs: frozenset[str],
    ) -> Rule | None:
        if theirs and isinstance(plain, Withhold) and plain.reason is not WithholdReason.NO_PEER:
            return None
        own = frozenset(plain.routes if isinstance(plain, Advertise) else ())
        if own != theirs:
            is_shared = all(self._has_same_prefix(service, node, peer) for peer in theirs - own)
            return Rule.SHARED_PREFIX if own < theirs and is_shared else None
        if ours == self._receiving_peers(plain, node):
            return Rule.PEER_FAMILY
        for rule, election in self._without.items():
            if ours != self._status_peers(election.bgp(service, self._state.any_bgp), node):
                return rule
        if self._view.nodes[node].is_in_maintenance:
            return Rule.HINDERED_NODE
        return Rule.TERMINATING if service.is_local else None

    def _has_same_prefix(self, service: Service, node: NodeName, peer: str) -> bool:
        """Return whether the node sends the peer a route with one of this Service's prefixes.

        The route may belong to another Service whose address is aggregated to the same prefix.
        """
        addresses = addresses_of(service)
        pool = self._view.pool_of(service, addresses)
        prefixes = {
            ip_network((ip, advertisement.length(ip.version)), strict=False)
            for advertisement in (self._state.bgp(node).advertisements_of(pool) if pool else ())
            if advertisement.selects(service.labels)
            for ip in addresses
        }
        return any(
            route.prefix == prefix
            for prefix in prefixes
            for routes in self._routes_to(str(prefix), node)
            for route in routes.get(peer, ())
        )

    def _routes_to(self, prefix: str, node: NodeName) -> Iterator[_ByPeer]:
        return (self._routes[key].get(node, {}) for key in self._users.get(prefix, ()))

    def _describe_advertised(self, prefix: str, node: NodeName) -> Iterator[str]:
        peers = self._peers.get(node, {})
        for name, routes in routes_by_peer(self._routes_to(prefix, node), peers.values()).items():
            address, _, vrf = peers[name].endpoint
            router = _router(address, vrf)
            for route in (route for route in routes if str(route.prefix) == prefix):
                yield router
                for community in route.communities:
                    yield f"{router} community {'large:' if community.is_large else ''}{community}"
                if route.local_pref:
                    yield f"{router} localPref {route.local_pref}"
                if route.as_path_prepend:
                    yield f"{router} asPathPrepend {route.as_path_prepend}"


def _router(address: str, vrf: str) -> str:
    return f"{address} in {vrf}" if vrf else address
