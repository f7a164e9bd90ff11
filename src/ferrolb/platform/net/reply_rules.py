"""Writes the rules that send replies out of the interface on which their requests arrive.

nftables marks the connection, and copies the mark onto its replies. A routing rule sends marked
packets to a table with the next hop. A rule by source address would not do: a reply gets the
Service's address only after it has been routed.

Every request sets the mark, not only the first. That also mends flows which are older than the
rules, such as those of a UDP client that keeps trying from one port.

Only a reply may bear the mark, and only when it is routed. Other programs copy connections' marks
onto all packets, and firewalls look up reverse paths by them. So the packet's mark is cleared
early, and set after all other chains.
"""

from __future__ import annotations

import socket
from contextlib import suppress
from functools import partial
from ipaddress import ip_network
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.replies import MAX_MARK_BITS, NextHop
from ferrolb.platform.net import nftables as nft
from ferrolb.platform.net.neighbours import FAR_AWAY
from ferrolb.platform.net.nftables import Hook
from ferrolb.platform.net.owned_tables import OwnedTables
from ferrolb.platform.net.policy_routing import (
    MAIN_TABLE,
    RoutingRule,
    TableRoute,
    look_up_marked,
    read_routes,
    read_routing_rules,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.decisions.replies import MarkMask, ReplyRoute
    from ferrolb.model import IPNetwork

type NumberedRoutes = Mapping[NextHop, tuple[int, ReplyRoute]]

REPLY_TABLES: Final = range(747000, 747000 + 2**MAX_MARK_BITS)
"""The routing tables that belong to the speaker, by the number of their next hop."""

_RULE_PRIORITY: Final = 747
"""After the table `local`, and before those of VRFs (1000) and `main` (32766)."""

_REVERSE_PRIORITY: Final = _RULE_PRIORITY - 1
"""That of a rule for `rp_filter`. With `src_valid_mark`, which VPN clients set, it looks a reply's
Pod up with the mark, as for a packet from the router's interface. Our table has no route to Pods.
"""

MAX_OWN_ROUTES: Final = 1000
"""The most routes of the node that are read for one interface: it may have a full BGP feed."""

_LAST_PRIORITY: Final = 747
"""After the chains of firewalls and VPN clients, which end at 300."""

_CHAIN_PRIORITY: Final = -145
"""After conntrack (-200) and iptables' mangle (-150), before `passing_rules` and NAT (-100)."""

_EVERYWHERE: Final = {4: ip_network("0.0.0.0/0"), 6: ip_network("::/0")}


class ReplyRules:
    """Writes and checks the tables `ferrolb-replies`, with their routing rules and routes.

    It raises what `OwnedTables` raises.
    """

    def __init__(self, mask: MarkMask) -> None:
        self._mask = mask
        self._tables = OwnedTables("ferrolb-replies")
        self._routing: set[RoutingRule | TableRoute] = set()
        self._used_tables: set[tuple[int, int]] = set()  # others may delete the rules to them

    def read_numbers(self) -> dict[NextHop, int]:
        """Return the numbers that the next hops have in the kernel."""
        return {
            NextHop(entry.gateway, socket.if_indextoname(entry.interface)): (
                entry.table - REPLY_TABLES.start
            )
            for entry in self._read_routing()
            if isinstance(entry, TableRoute) and entry.gateway is not None
        }

    def read_taken_numbers(self) -> set[int]:
        """Return the numbers whose marks collide with the routing rules of other programs."""
        return {
            number
            for rule in _all_rules()
            if not _is_ours(rule)
            for number in self._mask.colliding(
                rule.mark, rule.mask, is_earlier=rule.priority <= _RULE_PRIORITY
            )
        }

    def read_own_routes(self, hop: NextHop) -> frozenset[IPNetwork]:
        """Return the main table's prefixes on a hop's interface, but the default. May block."""
        routes = read_routes(
            hop.version, MAIN_TABLE, interface=socket.if_nametoindex(hop.interface)
        )
        prefixes = (route.destination for route in routes if route.destination.prefixlen)
        return frozenset(islice(prefixes, MAX_OWN_ROUTES))

    def read_diversion(self, hop: NextHop, number: int) -> RoutingRule | None:
        """Return an earlier rule that sends a hop's replies out of another interface."""
        (client,) = (ip for ip in FAR_AWAY if ip.version == hop.version)
        table, index = look_up_marked(client, self._mask.mark(number))
        if index == socket.if_nametoindex(hop.interface):
            return None
        rules = (rule for rule in read_routing_rules(hop.version) if not _is_ours(rule))
        earlier = (rule for rule in rules if rule.priority <= _RULE_PRIORITY)
        return next((rule for rule in earlier if rule.table == table), None)

    def are_intact(self) -> bool:
        """Return whether the kernel still has what was last written."""
        return self._tables.are_intact() and self._read_routing() == self._routing

    def write(self, routes: NumberedRoutes) -> None:
        """Make the kernel route exactly these replies. May block.

        If the kernel refuses one next hop, the others are written before the error is raised.
        """
        entries = {hop: list(self._entries(hop, *routes[hop])) for hop in routes}
        self._routing = {entry for group in entries.values() for entry in group}
        used = {(hop.version, REPLY_TABLES[number]) for hop, (number, _) in routes.items()}
        self._used_tables |= used
        present = self._read_routing()
        for entry in present - self._routing:
            with suppress(FileNotFoundError, ProcessLookupError):  # it went with its interface
                entry.delete()
        self._used_tables = used
        refusals = []
        for hop, group in entries.items():
            try:
                for entry in (entry for entry in group if entry not in present):
                    entry.add()
            except OSError as error:
                text = f"{error.strerror}, for the route via {hop.router} on {hop.interface}"
                refusals.append(OSError(error.errno, text))
        for version in nft.FAMILIES:
            if of_version := {hop: routes[hop] for hop in routes if hop.version == version}:
                self._tables.write(version, partial(self._fill, of_version))
            else:
                self._tables.remove(version)
        if refusals:
            raise refusals[0]

    def _entries(
        self, hop: NextHop, number: int, route: ReplyRoute
    ) -> Iterator[RoutingRule | TableRoute]:
        table = REPLY_TABLES[number]
        index = socket.if_nametoindex(hop.interface)
        mask = self._mask
        rule = RoutingRule(hop.version, table, _RULE_PRIORITY, mask.mark(number), mask.bits)
        yield rule  # first, because the next process finds the table by it
        if hop.version == 4:
            yield rule._replace(
                table=MAIN_TABLE, priority=_REVERSE_PRIORITY, arriving_on=hop.interface
            )
        yield from (TableRoute(table, subnet, index) for subnet in route.on_link)
        yield from (TableRoute(table, to, 0) for to in route.routed_otherwise - route.on_link)
        if not route.is_router_silent:
            yield TableRoute(table, _EVERYWHERE[hop.version], index, hop.router)

    def _read_routing(self) -> set[RoutingRule | TableRoute]:
        rules = [*filter(_is_ours, _all_rules())]
        named = {(rule.version, rule.table) for rule in rules if rule.table in REPLY_TABLES}
        tables = self._used_tables | named
        return {*rules, *(route for table in tables for route in read_routes(*table))}

    def _fill(self, routes: NumberedRoutes, table: nft.Transaction) -> None:
        requests = []
        clearing = []
        replies = []
        bits = self._mask.bits
        for hop, (number, route) in routes.items():
            family = nft.FAMILIES[hop.version]
            name = f"addresses{number}"
            mark = self._mask.mark(number)
            table.set(name, {ip.packed: b"" for ip in route.addresses}, key=family.address)
            requests.append(
                nft.arrives_on_name(hop.interface)
                + nft.has_connection_mark(mark, bits, nft.Is.UNEQUAL)
                + nft.has_direction(is_reply=False)
                + nft.destination(family)
                + nft.member(name)
                + nft.set_connection_mark(mark, bits)
            )
            is_ours = (
                nft.has_connection_mark(mark, bits)
                + nft.original_destination(family)
                + nft.member(name)
            )
            clearing.append(is_ours + nft.set_packet_mark(0, bits))
            replies.append(
                nft.has_direction(is_reply=True) + is_ours + nft.set_packet_mark(mark, bits)
            )
        arriving = nft.Base("filter", Hook.PREROUTING, _CHAIN_PRIORITY)
        table.chain("prerouting", [*requests, *clearing], base=arriving)
        table.chain(
            "routing", [*clearing, *replies], base=arriving._replace(priority=_LAST_PRIORITY)
        )
        table.chain("output", replies, base=nft.Base("route", Hook.OUTPUT, _CHAIN_PRIORITY))


def _all_rules() -> Iterator[RoutingRule]:
    return (rule for version in nft.FAMILIES for rule in read_routing_rules(version))


def _is_ours(rule: RoutingRule) -> bool:
    if rule.table == MAIN_TABLE:
        return rule.priority == _REVERSE_PRIORITY and bool(rule.mark and rule.arriving_on)
    return rule.table in REPLY_TABLES and rule.priority == _RULE_PRIORITY
