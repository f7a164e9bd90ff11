"""Gathers what the speaker knows into a `Passing`: the ends of the tunnel, and the hops."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.connections import HOLD_S, Passing, TunnelEnd, relay_for, request_hops
from ferrolb.model import FaultCause, FaultStage
from ferrolb.platform.net import default_gateways

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Set

    from ferrolb.decisions.announce import View
    from ferrolb.decisions.connections import Carried, Hops, Offer, Peers
    from ferrolb.model import IPAddress, IPNetwork, MacAddress, NodeName
    from ferrolb.speaker.connections.addresses import Addresses
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.members.component import OtherSpeakers
    from ferrolb.speaker.members.membership import Members
    from ferrolb.speaker.shared import Shared

UNFIT_S: Final = HOLD_S - 2.0
"""A node that cannot serve a former address offers it for so long. The gossip needs the rest."""

_HARMLESS: Final = (FaultCause.PROXY, FaultCause.SEGMENT)
"""Open connections need no proxy, and no link to the clients, since replies use the tunnel."""


class Ways:
    """Finds the ways of packets between this node and the others."""

    def __init__(
        self,
        shared: Shared,
        interfaces: Interfaces,
        speakers: OtherSpeakers,
        peers: Peers,
        addresses: Addresses,
    ) -> None:
        self._shared = shared
        self._interfaces = interfaces
        self._members = speakers.members
        self._machine = speakers.failover.machine
        self._peers = peers
        self._addresses = addresses
        self.left_mac: MacAddress | None = None
        """The MAC address of the tunnel that an earlier speaker has left."""
        self._own_secret = os.urandom(16)
        self._unfit_since: dict[IPAddress, float] = {}

    def adopt(self, mac: MacAddress | None) -> None:
        """Set `left_mac`."""
        self.left_mac = mac

    def _own_end(self, members: Members) -> TunnelEnd:
        """Return this node's end. Without the gossip's secret it is random, or the earlier one."""
        ip = members.address.ip
        if self.left_mac and not members.secret:
            return TunnelEnd(self.left_mac, ip)
        return TunnelEnd.derive(self._shared.node, ip, secret=members.secret or self._own_secret)

    def ends_of_unmet(self) -> dict[NodeName, TunnelEnd]:
        """Return the ends of the ready nodes whose speaker is missing or starting."""
        members = self._members
        if members is None or not members.secret:
            return {}
        running = self._machine.liveness.speakers.running | {self._shared.node}
        return {
            name: TunnelEnd.derive(name, address.ip, secret=members.secret)
            for address, name in members.discovery.nodes.items()
            if name not in running and self._shared.watches.is_node_ready(name)
        }

    def passing(
        self,
        members: Members,
        carried: Carried,
        *,
        view: View | None,
        without: Set[NodeName],
        direct: Collection[int],
    ) -> Passing:
        """Return the hops, which avoid the nodes `without`. `direct` IP versions get no `back`."""
        peers, own = self._peers, self._own_end(members)
        addresses, routed = frozenset(self._addresses), self._addresses.with_only_bgp()
        offers = {name: each for name, each in peers.awaited.items() if name not in without}
        first, onward = request_hops(
            self._shared.node, addresses, offers=offers, routed=routed, silent=peers.silent
        )
        former = carried.former & addresses
        back = self._back({ip for ip in former if ip.version not in direct}, offers, routed)
        interfaces = self._interfaces.of_node.values()
        own_ips = frozenset(ip for each in interfaces for ip in each.addresses)
        return Passing(
            own=own,
            port=members.port,
            versions=frozenset({4, *(ip.version for ip in own_ips)}),
            ends=frozenset({end.ip: end for end in peers.ends.values()}.values()),
            addresses=addresses,
            carried=carried.offered - self._unfit(former, view),
            first=first,
            onward=onward,
            back=back,
            exits=self._exits([own.ip, *back]) if back else frozenset(),
            own_ips=own_ips if back else frozenset(),
        )

    def _back(
        self, former: Set[IPAddress], offers: Mapping[NodeName, Offer], routed: Set[IPAddress]
    ) -> Hops:
        """Choose the owner, or with BGP a node that advertises; a doubtful one only at need."""
        peers, records = self._peers, self._machine.records
        answering = sorted(offers.keys() - peers.silent)
        relays = {name: offers[name] for name in sorted(answering, key=peers.doubtful.__contains__)}
        pod_nodes = self._addresses.pod_nodes(former & routed) if former & routed else {}
        chosen: dict[IPAddress, NodeName | None] = {}
        for ip in former:
            if ip in routed:
                chosen[ip] = relay_for(ip, relays, among=pod_nodes.get(ip))
            elif ip in records:
                chosen[ip] = records[ip].node
        return {ip: relays[name].end for ip, name in chosen.items() if name and name in relays}

    def _exits(self, ips: Collection[IPAddress]) -> frozenset[str]:
        """Return the interfaces with a default route, a BGP router, or a subnet of these `ips`."""
        gateways = default_gateways()
        return frozenset(
            each.name
            for each in self._interfaces.of_node.values()
            if each.index in gateways or _has_any(each.subnets, ips)
        ).union(way.interface for way in self._machine.ways_to_routers() if way.interface)

    def _unfit(self, former: Set[IPAddress], view: View | None) -> set[IPAddress]:
        """Return the addresses whose packets this node would swallow. Clients need a reset."""
        node, now = self._shared.node, self._shared.now()
        if view is None or not former:
            self._unfit_since = {}
            return set()
        faults = [
            fault
            for fault in view.fitness.faults.get(node, ())
            if fault.stage is FaultStage.AVOIDED and fault.cause not in _HARMLESS
        ]
        # a reply needs some route, even if it then takes the tunnel
        failed = view.fitness.failed.get(node, ())
        failed = () if failed and default_gateways() else failed
        self._unfit_since = {
            ip: self._unfit_since.get(ip, now)
            for ip in former
            if any(each.concerns([ip]) for each in faults)
            or any(one.serves([ip]) for one in failed)
        }
        return {ip for ip, since in self._unfit_since.items() if now - since > UNFIT_S}


def _has_any(subnets: Iterable[IPNetwork], ips: Collection[IPAddress]) -> bool:
    return any(ip in subnet for subnet in subnets for ip in ips)
