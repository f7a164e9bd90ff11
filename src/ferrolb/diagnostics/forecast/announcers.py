"""Predicts for `ferrolb plan` which nodes announce a Service, using the speakers' own rules."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.announce import (
    Advertise,
    Announce,
    Impairment,
    NodeRule,
    Obstacle,
    Reason,
    RouterLinks,
    Withhold,
    WithholdReason,
    addresses_of,
    deliver,
    is_shared,
    parts_of,
    reason_for,
    session_id,
    unusable,
)
from ferrolb.decisions.election import Rules
from ferrolb.decisions.failover import settle
from ferrolb.model import BadAddress, IPAddress, NodeName, PoolSet

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

    from ferrolb.decisions.announce import AddressElection, RouteElection
    from ferrolb.decisions.config import NodeFacts
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpPeer, Route, Service


@dataclass(frozen=True, slots=True)
class Routing:
    """How a Service is announced by BGP."""

    peers: tuple[tuple[NodeName, tuple[str, ...]], ...] = ()
    """Each announcing node with the names of its BGPPeers."""
    versions: frozenset[int] = frozenset()
    """The IP versions for which a route of the Service reaches a router."""


class Place(NamedTuple):
    """A Service's addresses that one node announces together on layer 2, and that node, if any."""

    addresses: tuple[IPAddress, ...]
    node: NodeName | None


class Announcers:
    """Predicts which nodes announce each Service, in the present or in a planned cluster."""

    def __init__(
        self, state: Decisions, present: Decisions, *, drained: frozenset[NodeName] = frozenset()
    ) -> None:
        """Create a predictor of the announcing nodes for the cluster `state`, which may be planned.

        Interfaces and BGP session states are taken from the speakers' reports in `present`, the
        actual cluster. The nodes in `drained` count as having no speaker.
        """
        self._state = state
        self._present = present
        self._running = state.running_speakers.intersection(state.snapshot.nodes) - drained
        self._facts = present.facts
        view = state.view
        has_gossip = state.view.members is not None
        self._named = view.named_interfaces()
        self._lost = {node: self._lost_interfaces(facts) for node, facts in self._facts.items()}
        self._view = replace(
            view,
            members=self._running if has_gossip else None,
            lost_interfaces=self._lost if has_gossip else {},
            election_keys=_election_keys(present),
            pinned=_pinned_addresses(present),
        )
        self._peers = {node: self._working_peers(node) for node in sorted(self._running)}
        self._sessions = {
            node: _session_ids(peers) for node, peers in self._peers.items() if has_gossip
        }
        self._election = replace(state.election, view=self._view, links=RouterLinks(self._sessions))
        self._has_bgp = any(self._peers.values())
        self._routings: dict[Hashable, Routing] = {}

    def shared_inputs(self) -> object:
        """Return the cluster-wide inputs to announcement decisions, other than the pools.

        The value is only for comparing the present cluster with the planned one.
        """
        configs = {node: self._state.bgp(node) for node in self._running}
        return replace(self._view, pools=PoolSet()), configs, self._peers, self._lost

    def inputs_of(self, service: Service) -> object:
        """Return a Service with its endpoints and pool, to see if a plan changes any of them."""
        ips = [ip for ip in service.addresses_in_status if not isinstance(ip, BadAddress)]
        pool = self._view.pool_of(service, ips) if ips else None
        elections = self._election.layer2(service)
        return pool, [(election.service, election.endpoints) for election in elections]

    def unseen_interfaces(self) -> set[str]:
        """Return interfaces that a plan adds to L2Advertisements, but some speaker cannot use."""
        return set[str]().union(*self._lost.values()) - self._present.view.named_interfaces()

    def layer2(self, service: Service) -> tuple[Place, ...]:
        """Return the layer 2 node for each group of addresses that is elected together."""
        elections = self._election.layer2(service)
        return tuple(
            Place(election.addresses, self._answering_node(election)) for election in elections
        )

    def bgp(self, service: Service) -> Routing:
        """Return which nodes advertise a Service to which BGP peers.

        Services with the same pool, IP families, advertisements and endpoints share a cached
        result.
        """
        if not (self._has_bgp and service.is_load_balancer and self._view.announces(service)):
            return Routing()
        ips = [ip for ip in service.addresses_in_status if not isinstance(ip, BadAddress)]
        if not ips or len(ips) != len(service.ingress):
            return Routing()
        election = self._election.bgp(service, self._state.any_bgp)
        key = (
            self._state.route_kinds.of(service, ips, pool=self._view.pool_of(service, ips)),
            election.endpoints if election.service.is_local else election.endpoints.has_usable,
            election.announcers,
        )
        if key not in self._routings:
            self._routings[key] = self._route(election)
        return self._routings[key]

    def why_not(self, service: Service, node: NodeName, *, ip: IPAddress | None) -> Reason | None:
        """Return why a node may not announce a Service; None if it may.

        With `ip` it is about that address on layer 2, otherwise about BGP.
        """
        if node not in self._running:
            return reason_for(NodeRule.NOT_A_MEMBER)
        if ip is None:
            routes = self._decide_routes(self._election.bgp(service, self._state.any_bgp), node)
            if isinstance(routes, Advertise):
                return reason_for(WithholdReason.NO_PEER)
            return reason_for(routes.reason)
        elections = self._election.layer2(service)
        election = next((each for each in elections if ip in each.addresses), elections[0])
        if self._lacks_interface(election, node):
            return reason_for(Impairment.NO_INTERFACE)
        return election.why_not(node, owner=self._owner(election))

    def is_spread(self, service: Service) -> bool:
        """Return whether the Service's node is chosen by `ferrolb.io/placement=spread`."""
        placing = self._election.layer2(service)[0].verdict().placing
        return bool(placing and placing.spread)

    def _answering_node(self, election: AddressElection) -> NodeName | None:
        node = election.verdict(owner=self._owner(election)).leader
        if node is None or node not in self._running:
            return None
        return None if self._lacks_interface(election, node) else node

    def _owner(self, election: AddressElection) -> NodeName | None:
        return next((self._holders[ip] for ip in election.addresses if ip in self._holders), None)

    @cached_property
    def _holders(self) -> dict[IPAddress, NodeName]:
        """The node that announces each address on layer 2.

        It is the present announcer, except for addresses that are spread over the nodes: for those
        it is the node on which they are predicted to end up.
        """
        present = self._present
        holders: dict[IPAddress, NodeName] = {
            ip: node
            for key in present.snapshot.layer2.keys() & present.snapshot.services.keys()
            for part in parts_of(present.snapshot.services[key], present.view)
            if (node := present.holder_of(part))
            for ip in addresses_of(part)
        }
        advertisements = (self._view.default_advertisements, *self._view.advertisements.values())
        has_spread = any(
            advertisement.is_spread for of_pool in advertisements for advertisement in of_pool
        )
        placed = {}
        for service in filter(addresses_of, self._state.snapshot.services.values()):
            elections = self._election.layer2(service)
            for election in elections if has_spread or len(elections) > 1 else ():
                ip = election.addresses[0]
                ranking = election.ranking(owner=holders.get(ip))
                if ranking.placing:
                    placed[ip] = ranking, holders.get(ip)
        return holders | settle(placed)

    def _lacks_interface(self, election: AddressElection, node: NodeName) -> bool:
        if not (lost := self._lost.get(node)):
            return False
        own = election.decide(node, owner=self._owner(election))
        usable = self._named - lost
        return isinstance(own, Announce) and bool(unusable(own.addresses, own.interfaces, usable))

    def _lost_interfaces(self, facts: NodeFacts) -> frozenset[str]:
        """Return the interfaces that advertisements name, and that a node cannot use.

        Assume that a newly named interface is missing unless the speaker lists it.
        """
        listed = {interface.name for interface in facts.interfaces if interface.can_announce}
        usable = listed | self._present.view.named_interfaces()
        return self._named - usable.difference(facts.lost_interfaces)

    def _working_peers(self, node: NodeName) -> list[BgpPeer]:
        """Return the BGPPeers with which a node is expected to have a session.

        Assume that a session that is down stays down unless its BGPPeer changes.
        """
        peers = [
            peer
            for peer in self._state.bgp(node).peers
            if can_bind(self._present, node, peer) is not False
        ]
        if node not in self._facts or node not in self._present.snapshot.nodes:
            return peers
        names = {session.peer for session in self._facts[node].sessions if not session.is_up}
        down = [peer.as_session() for peer in self._present.bgp(node).peers if peer.name in names]
        return [peer for peer in peers if not down or peer.as_session() not in down]

    def _family_obstacle(self, node: NodeName, peer: BgpPeer, route: Route) -> Obstacle | None:
        """Return an obstacle if an unchanged BGPPeer's session lacks the route's IP family."""
        if node not in self._facts or node not in self._present.snapshot.nodes:
            return None
        is_missing = any(
            session.peer == peer.name and route.prefix.version in session.missing_families
            for session in self._facts[node].sessions
        )
        if is_missing and peer in self._present.bgp(node).peers:
            return Obstacle("not negotiated", is_family=True)
        return None

    def _decide_routes(self, election: RouteElection, node: NodeName) -> Advertise | Withhold:
        return election.decide(node, self._state.bgp(node), links=self._election.links)

    def _route(self, election: RouteElection) -> Routing:
        found: list[tuple[NodeName, tuple[str, ...]]] = []
        versions: set[int] = set()
        nodes = self._running
        if election.service.is_local:
            nodes &= election.endpoints.nodes
        for node in sorted(nodes):
            decision = self._decide_routes(election, node)
            if isinstance(decision, Advertise):
                delivery = deliver(
                    decision,
                    {peer.name: peer for peer in self._peers[node]},
                    partial(self._family_obstacle, node),
                )
                versions.update(ip.version for ip in delivery.addresses)
                if delivery.peers:
                    found.append((node, tuple(sorted(delivery.peers))))
        return Routing(tuple(found), frozenset(versions))


def can_bind(present: Decisions, node: NodeName, peer: BgpPeer) -> bool | None:
    """Return whether a node can connect from the source that a BGPPeer asks for; None if unknown.

    For frr-k8s, a speaker leaves out a `sourceAddress` that its node does not have.
    """
    if peer.source_address is None:
        return True
    if peer.source_from:
        return present.peers.has_source(node, peer)
    facts = present.facts.get(node)
    is_frr_k8s = facts.is_frr_k8s if facts else present.snapshot.installation.bgp_type == "frr-k8s"
    return is_frr_k8s or present.peers.has_source(node, peer)


def _pinned_addresses(present: Decisions) -> frozenset[IPAddress]:
    """Return the addresses that stay on their nodes without siblings, having or having had some."""
    view = present.view
    services = present.snapshot.services.values()
    apart = (each for each in services if parts_of(each, view)[1:] and not is_shared(each))
    pinned = view.pinned.union(*map(addresses_of, apart))
    return pinned if Rules.FAILBACK in view.rules else frozenset()


def _election_keys(present: Decisions) -> dict[IPAddress, IPAddress]:
    """Return by what each announced address is elected, which it keeps through any edit."""
    view = present.view
    services = present.snapshot.services
    announced = (services[key] for key in sorted(present.snapshot.layer2) if key in services)
    groups = (addresses_of(part) for service in announced for part in parts_of(service, view))
    keys = {ip: view.election_keys.get(ip, group[0]) for group in groups for ip in group}
    return keys if Rules.FAILBACK in view.rules else {}


def _session_ids(peers: Iterable[BgpPeer]) -> frozenset[str]:
    return frozenset(session_id(peer.name, v) for peer in peers for v in (4, 6) if peer.carries(v))
