"""Fits the routes for replies to what else a node has: its own routes, others' rules, routers."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.platform.net import MAX_OWN_ROUTES, NetlinkError, RouterCheck

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ferrolb.decisions.replies import NextHop, ReplyRoute
    from ferrolb.model import IPAddress
    from ferrolb.platform.net import ReplyRules


class HostRouting:
    """Reads the kernel before and after each write of the rules; that write reports errors."""

    def __init__(self, rules: ReplyRules) -> None:
        self._rules = rules
        self._routers = RouterCheck()
        self.taken_numbers: set[int] = set()
        """Those whose marks other programs used at the last `fit`."""

    def fit(
        self, routes: Mapping[NextHop, ReplyRoute], own: Collection[IPAddress], *, now: float
    ) -> dict[NextHop, ReplyRoute]:
        """Return the routes without the clients that they would cut off. May block."""
        silent = self._routers.silent((hop for hop in routes if hop.router not in own), now=now)
        fitted = {hop: replace(routes[hop], is_router_silent=hop in silent) for hop in routes}
        with suppress(OSError, NetlinkError):
            self.taken_numbers = self._rules.read_taken_numbers()
        for hop, route in fitted.items():
            with suppress(OSError, NetlinkError):
                fitted[hop] = replace(route, routed_otherwise=self._rules.read_own_routes(hop))
        return fitted

    def obstacle(self, hop: NextHop, number: int, route: ReplyRoute) -> str:
        """Return why a route that is written does not work; else ""."""
        if route.is_router_silent:
            protocol = "ARP" if hop.version == 4 else "NDP"
            return f"the router {hop.router} does not answer {protocol} on {hop.interface}"
        with suppress(OSError, NetlinkError):
            if rule := self._rules.read_diversion(hop, number):
                return (
                    f"the IPv{hop.version} routing rule with priority {rule.priority} sends the "
                    f"replies to table {rule.table} first; give it a priority above 747"
                )
        if len(route.routed_otherwise) >= MAX_OWN_ROUTES:
            return f"{hop.router} overrides all but {MAX_OWN_ROUTES} routes on {hop.interface}"
        return ""
