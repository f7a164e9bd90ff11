"""Finds the interfaces behind which a node reaches the routers of its L2Advertisements.

The choices are, in order: the only listed interface that the node has; any allowed one with an
address in the router's subnet; the only listed one without an address. If advertisements name
different routers for one address and interface, the first by name wins.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.announce import addresses_of

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ferrolb.decisions.announce import View
    from ferrolb.model import IPAddress, IPInterface, IPNetwork, L2Advertisement, Service


class NextHop(NamedTuple):
    """A router, and the name of the interface that leads to it."""

    router: IPAddress
    interface: str

    @property
    def version(self) -> int:
        """The router's IP version."""
        return self.router.version


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplyRoute:
    """Which replies take a next hop."""

    addresses: frozenset[IPAddress] = frozenset()
    """Those to requests for these addresses that arrive on the hop's interface."""
    on_link: frozenset[IPNetwork] = frozenset()
    """The subnets whose clients are answered without the router."""
    routed_otherwise: frozenset[IPNetwork] = frozenset()
    """The prefixes to which the node has its own routes on that interface; those stay in force."""
    is_router_silent: bool = False
    """If so, routed clients are answered as without the annotation."""


def has_reply_annotations(view: View) -> bool:
    """Return whether an L2Advertisement in force has `reply-via` or `answer-ping`."""
    return any(
        advertisement.reply_via or advertisement.answers_ping
        for version in (view, *view.former_views())
        for group in (version.default_advertisements, *version.advertisements.values())
        for advertisement in group
    )


def advertisements_in_force(service: Service, view: View) -> tuple[L2Advertisement, ...]:
    """Return a Service's L2Advertisements, or the just deleted ones that keep it announced."""
    ips = addresses_of(service)
    if ips and view.announces(service):
        for version in (view, *reversed(view.former_views())):
            pool = version.pool_of(service, ips)
            if pool is not None and (found := version.advertisements_for(service, pool)):
                return found
    return ()


def next_hops(
    addresses: Mapping[IPAddress, Collection[L2Advertisement]],
    subnets: Mapping[str, Collection[IPNetwork]],
) -> tuple[dict[NextHop, ReplyRoute], set[str]]:
    """Return the next hops of replies, and the advertisements whose router is on no interface.

    `subnets` has the node's usable interfaces. If advertisements name different routers for one
    address and interface, the first by name wins.
    """
    advertisements = {one.name: one for group in addresses.values() for one in group}
    served: dict[tuple[str, int], set[IPAddress]] = {}
    for ip, group in addresses.items():
        for advertisement in group:
            served.setdefault((advertisement.name, ip.version), set()).add(ip)
    routes: dict[NextHop, ReplyRoute] = {}
    taken: dict[str, set[IPAddress]] = {name: set() for name in subnets}
    unplaced = set()
    for (name, version), ips in sorted(served.items()):
        for router in (one for one in advertisements[name].reply_via if one.version == version):
            interfaces = interfaces_to(router, advertisements[name], subnets)
            if interfaces is None:
                unplaced.add(name)
            for interface in (one for one in interfaces or () if ips - taken[one]):
                hop = NextHop(router.ip, interface)
                route = routes.get(hop, ReplyRoute())
                own = (subnet for subnet in subnets[interface] if subnet.version == version)
                routes[hop] = ReplyRoute(
                    addresses=route.addresses | (ips - taken[interface]),
                    on_link=route.on_link | {router.network, *own},
                )
                taken[interface] |= ips
    return routes, unplaced


def interfaces_to(
    router: IPInterface,
    advertisement: L2Advertisement,
    subnets: Mapping[str, Collection[IPNetwork]],
) -> list[str] | None:
    """Return the interfaces on the router's segment; None if they cannot be told."""
    named = advertisement.interfaces
    allowed = [name for name in subnets if not named or name in named]
    if named and len(allowed) <= 1:
        return allowed
    # the other family's router shows the segment of a link-local one
    for known in (router, *advertisement.reply_via):
        if near := [name for name in allowed if any(known.ip in net for net in subnets[name])]:
            return near
    if not named:
        return [] if advertisement.is_in_subnet else None
    unnumbered = [name for name in allowed if not subnets[name]]
    return unnumbered if len(unnumbered) == 1 else None
