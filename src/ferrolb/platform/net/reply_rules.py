"""Writes the rules that send replies out of the interface on which their requests arrive.

nftables marks the connection, and copies the mark onto its replies. A routing rule sends marked
packets to a table with the next hop. A rule by source address would not do: a reply gets the
Service's address only after it has been routed.

Every request sets the mark, not only the first. That also mends flows which are older than the
rules, such as those of a UDP client that keeps trying from one port.
"""

from __future__ import annotations

import socket
from contextlib import suppress
from functools import partial
from ipaddress import ip_network
from typing import TYPE_CHECKING, Final, TypeAlias

from ferrolb.decisions.replies import MAX_MARK_BITS, NextHop
from ferrolb.platform.net import nftables as nft
from ferrolb.platform.net.nftables import Hook
from ferrolb.platform.net.owned_tables import OwnedTables
from ferrolb.platform.net.policy_routing import (
    RoutingRule,
    TableRoute,
    read_routes,
    read_routing_rules,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.decisions.replies import MarkMask, ReplyRoute

NumberedRoutes: TypeAlias = "Mapping[NextHop, tuple[int, ReplyRoute]]"

REPLY_TABLES: Final = range(747000, 747000 + 2**MAX_MARK_BITS)
"""The routing tables that belong to the speaker, by the number of their next hop."""

_RULE_PRIORITY: Final = 747
"""After the table `local`, and before those of VRFs (1000) and `main` (32766)."""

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
        table, index, mask = REPLY_TABLES[number], socket.if_nametoindex(hop.interface), self._mask
        # first, because the next process finds the table by it
        yield RoutingRule(hop.version, table, _RULE_PRIORITY, mask.mark(number), mask.bits)
        yield from (TableRoute(table, subnet, index) for subnet in route.on_link)
        yield TableRoute(table, _EVERYWHERE[hop.version], index, hop.router)

    def _read_routing(self) -> set[RoutingRule | TableRoute]:
        rules = [
            rule
            for version in nft.FAMILIES
            for rule in read_routing_rules(version)
            if rule.table in REPLY_TABLES and rule.priority == _RULE_PRIORITY
        ]
        tables = self._used_tables | {(rule.version, rule.table) for rule in rules}
        return {*rules, *(route for table in tables for route in read_routes(*table))}

    def _fill(self, routes: NumberedRoutes, table: nft.Transaction) -> None:
        requests, replies, bits = [], [], self._mask.bits
        for hop, (number, route) in routes.items():
            family, name = nft.FAMILIES[hop.version], f"addresses{number}"
            mark = self._mask.mark(number)
            table.set(name, {ip.packed: b"" for ip in route.addresses}, key=family.address)
            requests.append(
                nft.arrives_on(socket.if_nametoindex(hop.interface))
                + nft.has_connection_mark(mark, bits, nft.Is.UNEQUAL)
                + nft.has_direction(is_reply=False)
                + nft.destination(family)
                + nft.member(name)
                + nft.set_connection_mark(mark, bits)
            )
            replies.append(
                nft.has_direction(is_reply=True)
                + nft.has_connection_mark(mark, bits)
                + nft.set_packet_mark(mark, bits)
            )
        arriving = nft.Base("filter", Hook.PREROUTING, _CHAIN_PRIORITY)
        table.chain("prerouting", [*requests, *replies], base=arriving)
        table.chain("output", replies, base=nft.Base("route", Hook.OUTPUT, _CHAIN_PRIORITY))
