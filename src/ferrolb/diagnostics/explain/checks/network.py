"""Checks the pools against the nodes' addresses and interfaces; findings are at most warnings."""

from __future__ import annotations

import re
from contextlib import suppress
from ipaddress import IPv4Address, ip_network
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import BGP_ADVERTISEMENT_KIND, L2_ADVERTISEMENT_KIND, POOL_KIND
from ferrolb.diagnostics.explain import kubectl, segment
from ferrolb.diagnostics.explain.catalogue import Finding, Kind, of_layer2, of_pools
from ferrolb.diagnostics.explain.checks.check import Check, may_use_layer2
from ferrolb.diagnostics.explain.configuration import (
    is_advertised,
    reserved_for_missing,
    routed_inside_subnet,
    unadvertised,
)
from ferrolb.diagnostics.explain.finding import on_nodes
from ferrolb.diagnostics.report import Severity
from ferrolb.model import BadAddress, PoolName, SubnetAddress, broadcast_addresses, parse_address

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ferrolb.decisions.config import InterfaceFacts, NodeFacts
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, IPNetwork, NodeName, Pool

_RULES: Final = (POOL_KIND, L2_ADVERTISEMENT_KIND, BGP_ADVERTISEMENT_KIND, "Node")
_HOST: Final = re.compile(r"://(\[[^]]+]|[^:/]+)")


class _Node:
    """The network checks for one node, from its speaker's report and its layer 2 pools."""

    def __init__(self, decisions: Decisions, name: NodeName, facts: NodeFacts) -> None:
        view = decisions.view
        self._decisions = decisions
        self._name = name
        self._facts = facts
        self._addresses = decisions.snapshot.node_addresses.get(name, ())
        self._has_no_protocol = not (view.routed_pools or any(view.advertisements.values()))
        self._served = [
            (pool, advertisement)
            for pool in view.pools.pools.values()
            for advertisement in view.advertisements_of_pool(pool.name)
            if name in advertisement.nodes
        ]

    def wireless(self) -> Iterator[Finding]:
        # without a pool in any subnet, assume the interface with the Node's address
        used = [interface for interface, _ in self._interfaces_with_pools()] or filter(
            self._is_main, self._facts.interfaces
        )
        working = [interface for interface in used if interface.can_announce]
        if (
            working
            and all(interface.is_wireless for interface in working)
            and (self._served or self._has_no_protocol)
        ):
            yield of_layer2.WIRELESS(node=self._facts.node)

    def carrier(self) -> Iterator[Finding]:
        down = {
            interface.name: pools
            for interface, pools in self._interfaces_with_pools()
            if not interface.has_carrier
        }
        for name, pools in sorted(down.items()):
            yield of_layer2.NO_CARRIER(node=self._facts.node, pool=pools, name=name)
        lost = set(self._facts.lost_interfaces) - down.keys()
        for _, advertisement in self._served:
            if advertisement.interfaces and advertisement.interfaces <= lost:
                names = sorted(advertisement.interfaces)
                yield of_layer2.INTERFACE_LOST(
                    node=self._facts.node, layer2=advertisement.name, names=names
                )

    def rp_filter(self) -> Iterator[Finding]:
        """Yield findings for interfaces on which `rp_filter` drops clients' requests.

        The default route is assumed to use the interface with the Node's address.
        """
        for name, pools in self._pools_behind_rp_filter(is_certain=True).items():
            yield of_layer2.RP_FILTER_WITHOUT_ADDRESS(node=self._facts.node, pool=pools, name=name)
        if not any(map(self._is_main, self._facts.interfaces)):
            return
        for interface, pools in self._interfaces_with_pools():
            if interface.rp_filter == 1 and not self._is_main(interface):
                yield of_layer2.STRICT_RP_FILTER(
                    node=self._facts.node, pool=pools, name=interface.name
                )
        for interface, peer in self._router_interfaces():
            if interface.rp_filter == 1 and not self._is_main(interface):
                yield of_layer2.STRICT_RP_FILTER_TO_ROUTER(
                    node=self._facts.node, peer=peer, name=interface.name
                )

    def possible_rp_filter(self) -> Iterator[Finding]:
        """Yield findings for interfaces without IPv4 whose `rp_filter` may drop requests."""
        node = self._name
        filtering = self._facts.filtering_interfaces
        for name, pools in self._pools_behind_rp_filter(is_certain=False).items():
            yield of_layer2.MAYBE_RP_FILTER_WITHOUT_ADDRESS(node=node, pool=pools, name=name)
        is_known = node in self._decisions.snapshot.nodes
        for peer in self._decisions.bgp(node).peers if filtering and is_known else ():
            if peer.interface in filtering:
                yield of_layer2.RP_FILTER_WITHOUT_ADDRESS_TO_ROUTER(
                    node=node, peer=peer.name, name=peer.interface
                )

    def _pools_behind_rp_filter(self, *, is_certain: bool) -> dict[str, set[str]]:
        """Return the IPv4 pools served by each interface that has `rp_filter` but no address.

        With `is_certain`, return the pools whose L2Advertisement names only such interfaces, so
        that requests must arrive there. Without it, return those whose requests may also arrive
        elsewhere.
        """
        filtering = self._facts.filtering_interfaces
        found: dict[str, set[str]] = {}
        for pool, advertisement in self._served if filtering else ():
            named = advertisement.interfaces
            others = [
                interface
                for interface in self._facts.interfaces
                if interface.name not in filtering and (not named or interface.name in named)
            ]
            subnets = _networks(text for interface in others for text in interface.subnets)
            ipv4 = [prefix for prefix in pool.prefixes if prefix.version == 4]
            if ipv4 and not _overlap(ipv4, subnets) and is_certain == bool(named and not others):
                for name in filtering:
                    if not named or name in named:
                        found.setdefault(name, set()).add(pool.name)
        return found

    def forwarding(self) -> Iterator[Finding]:
        node = self._facts.node
        ipv4 = {
            pool.name
            for pool, _ in self._served
            if any(prefix.version == 4 for prefix in pool.prefixes)
        }
        for interface, pools in self._interfaces_with_pools():
            if not interface.forwards and pools & ipv4:
                yield of_layer2.NO_FORWARDING(node=node, pool=pools & ipv4, name=interface.name)
        for interface, peer in self._router_interfaces():
            if not interface.forwards:
                yield of_layer2.NO_FORWARDING_FROM_ROUTER(node=node, peer=peer, name=interface.name)

    def _router_interfaces(self) -> Iterator[tuple[InterfaceFacts, str]]:
        """Yield the interfaces that have a router in an IPv4 subnet, each with that BGPPeer."""
        for session in self._facts.sessions:
            ip = parse_address(session.address)
            if isinstance(ip, IPv4Address):
                yield from (
                    (interface, session.peer)
                    for interface in segment.interfaces_for(self._facts, ip)
                )

    def _interfaces_with_pools(self) -> Iterator[tuple[InterfaceFacts, set[str]]]:
        """Yield the interfaces with the pools that lie in their subnets or are bound to them."""
        for interface in self._facts.interfaces:
            subnets = _networks(interface.subnets)
            pools: set[str] = {
                pool.name
                for pool, advertisement in self._served
                if advertisement.interfaces == {interface.name}
                or (
                    (not advertisement.interfaces or interface.name in advertisement.interfaces)
                    and _overlap(pool.prefixes, subnets)
                )
            }
            if pools and not interface.is_excluded:
                yield interface, pools

    def _is_main(self, interface: InterfaceFacts) -> bool:
        return _overlap(_networks(map(str, self._addresses)), _networks(interface.subnets))


def _per_node_check(name: str, check: Callable[[_Node], Iterable[Finding]]) -> Check:
    def run(decisions: Decisions) -> list[Finding]:
        return on_nodes(
            (node, found)
            for node, facts in decisions.facts.items()
            if decisions.view.excluding_rule(node) is None
            for found in check(_Node(decisions, node, facts))
        )

    return Check(name, run, _RULES, needs_facts=True)


def _subnets(decisions: Decisions) -> Iterator[Finding]:
    yield from _subnet_addresses(decisions)
    view = decisions.view
    all_facts = decisions.facts.values()
    if any({"interfaces", "questions"}.intersection(facts.truncated) for facts in all_facts):
        return
    subnets = _networks(
        {
            text
            for facts in all_facts
            for interface in facts.interfaces
            for text in interface.subnets
        }
    )
    for name, pool in view.pools.pools.items():
        if not view.advertisements_of_pool(name) or name in view.routed_pools:
            continue
        if outside := [
            entry.text
            for entry in pool.entries
            if not _overlap(entry.prefixes, subnets)
            and not segment.is_range_asked_for(decisions, entry.prefixes)
        ]:
            yield of_layer2.RANGE_OUTSIDE_SUBNETS(pool=name, ranges=outside)


def _subnet_addresses(decisions: Decisions) -> Iterator[Finding]:
    """Yield findings for layer-2 pools that could assign a gateway's or a broadcast address."""
    view = decisions.view
    roles: dict[IPAddress, SubnetAddress] = {}
    for facts in decisions.facts.values():
        for interface in filter(attrgetter("can_announce"), facts.interfaces):
            broadcasts = broadcast_addresses(_networks(interface.subnets))
            roles |= dict.fromkeys(broadcasts, SubnetAddress.BROADCAST)
        for routing in facts.routing:
            if not isinstance(ip := parse_address(routing.gateway), BadAddress):
                roles[ip] = SubnetAddress.GATEWAY
    for ip in sorted(roles, key=int):
        name = view.index.pool_of((ip,))
        if name and view.advertisements_of_pool(name) and _may_draw(view.pools.pools[name], ip):
            ref = kubectl.own_ref(decisions.snapshot, POOL_KIND, name)
            yield of_pools.SUBNET_ADDRESS_IN_POOL(pool=name, ip=str(ip), role=roles[ip], ref=ref)


def _may_draw(pool: Pool, ip: IPAddress) -> bool:
    is_buggy = ip.version == 4 and ip.packed[-1] in (0, 255)
    is_reserved = any(ip in reservation.ips for reservation in pool.reservations)
    return not (pool.rules.excludes(ip) or is_reserved or (pool.avoid_buggy_ips and is_buggy))


def _reservations(decisions: Decisions) -> Iterator[Finding | None]:
    return (reserved_for_missing(decisions.snapshot, name) for name in decisions.view.pools.pools)


def _node_addresses(decisions: Decisions) -> Iterator[Finding]:
    snapshot = decisions.snapshot
    found: dict[str, list[str]] = {}
    for node, addresses in sorted(snapshot.node_addresses.items()):
        for ip in addresses:
            if isinstance(ip, BadAddress) or not (pool := decisions.view.index.pool_of((ip,))):
                continue
            if not decisions.view.pools.pools[pool].rules.excludes(ip):
                found.setdefault(pool, []).append(f"{ip} of {node}")
    for name, nodes in found.items():
        yield of_pools.NODE_IN_POOL(
            pool=name, addresses=nodes, ref=kubectl.own_ref(snapshot, POOL_KIND, name)
        )
    yield from _api_address(decisions)


def _stray_node_addresses(decisions: Decisions) -> Iterator[Finding]:
    """Leave out the pools that have only nodes' addresses: those are meant to be assigned."""
    own = {ip for addresses in decisions.snapshot.node_addresses.values() for ip in addresses}
    for found in _node_addresses(decisions):
        prefixes = decisions.view.pools.pools[PoolName(found.names(Kind.POOL)[0])].prefixes
        if any(ip not in own for prefix in prefixes for ip in prefix):
            yield found


def _api_address(decisions: Decisions) -> Iterator[Finding]:
    """Yield a finding if a pool could assign the API server's IP address to a Service.

    Host names are not resolved, and a node's own address has its own finding.
    """
    snapshot = decisions.snapshot
    view = decisions.view
    for host in _HOST.findall(snapshot.api_server):
        ip = parse_address(host.strip("[]"))
        if isinstance(ip, BadAddress) or any(ip in own for own in snapshot.node_addresses.values()):
            continue
        if (name := view.index.pool_of((ip,))) and not view.pools.pools[name].rules.excludes(ip):
            ref = kubectl.own_ref(snapshot, POOL_KIND, name)
            yield of_pools.API_SERVER_IN_POOL(pool=name, ip=str(ip), ref=ref)


def _advertisements(decisions: Decisions) -> Iterator[Finding]:
    for name in () if decisions.only_assigns else decisions.view.pools.pools:
        if not is_advertised(decisions, name):
            found = unadvertised(decisions, name)
            if found.code == of_pools.NO_ADVERTISEMENT.code:  # the others have their own check
                yield found.rated(Severity.WARNING)
        elif inside := routed_inside_subnet(decisions, name):
            yield inside


def _gossip_settings(decisions: Decisions) -> Iterator[Finding]:
    all_facts = sorted(decisions.facts.items())
    if len(all_facts) > 1 and may_use_layer2(decisions):
        yield from on_nodes(
            (node, of_layer2.NO_GOSSIP(node=node)) for node, facts in all_facts if not facts.gossip
        )
    yield from on_nodes(
        (node, of_layer2.GOSSIP_NOT_ENCRYPTED(node=node))
        for node, facts in all_facts
        if facts.gossip and not facts.gossip.is_encrypted
    )


def _echo(decisions: Decisions) -> Iterator[Finding | None]:
    yield segment.dropped_echo(decisions, decisions.snapshot.nodes)


def _networks(texts: Iterable[str]) -> list[IPNetwork]:
    found = []
    for text in texts:
        with suppress(ValueError):
            found.append(ip_network(text))
    return found


def _overlap(prefixes: Iterable[IPNetwork], others: list[IPNetwork]) -> bool:
    return any(
        prefix.version == other.version and prefix.overlaps(other)
        for prefix in prefixes
        for other in others
    )


POSSIBLE_RP_FILTER: Final = _per_node_check("possible rp_filter", _Node.possible_rp_filter)
"""The check for interfaces without an IPv4 address, whose `rp_filter` may drop clients' requests.

Only `ferrolb explain` shows it, because such an interface is usually just unused.
"""

NODE_ADDRESSES: Final = Check(
    "stray node addresses", _stray_node_addresses, (POOL_KIND, "Node"), needs_installation=True
)
ECHO: Final = Check("ICMP echo", _echo, ("Node",), needs_facts=True)

NETWORK: Final = (
    Check("advertisements", _advertisements, _RULES, needs_installation=True),
    Check("node addresses", _node_addresses, (POOL_KIND, "Node"), needs_installation=True),
    Check("reservations", _reservations, (POOL_KIND, "Namespace"), needs_installation=True),
    Check("subnets", _subnets, _RULES, needs_facts=True),
    _per_node_check("carrier", _Node.carrier),
    _per_node_check("Wi-Fi", _Node.wireless),
    _per_node_check("rp_filter", _Node.rp_filter),
    _per_node_check("forwarding", _Node.forwarding),
    Check("gossip settings", _gossip_settings, needs_facts=True),
    ECHO,
)
