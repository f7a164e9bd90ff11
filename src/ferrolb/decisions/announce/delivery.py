"""Which of a Service's routes reach a router, and why the others do not."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.model import cut_message, quote

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.decisions.announce.other_nodes import OtherNodes
    from ferrolb.decisions.announce.routes import Advertise
    from ferrolb.model import BgpPeer, IPAddress, Route


class Obstacle(NamedTuple):
    """Why a router does not have a route."""

    reason: str
    is_pending: bool = False
    """Whether the route only waits for a BGP session, or to be written to the FRRConfiguration.

    The Service's ServiceBGPStatus lists the peer meanwhile, as it does with MetalLB. Otherwise each
    lost session would rewrite thousands of those objects.
    """
    is_family: bool = False
    """Whether the obstacle is that the BGP session does not carry the route's address family."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Delivery:
    """Which of one Service's routes from this node have reached a router, and which have not."""

    peers: frozenset[str] = frozenset()
    """The BGPPeers that were sent a route of the Service, or for which one waits to be sent."""
    addresses: tuple[IPAddress, ...] = ()
    """The addresses whose routes are sent or pending."""
    is_sent: bool = False
    """At least one router has a route."""
    missing: tuple[tuple[IPAddress, str, Obstacle], ...] = ()
    """For each address that no router has: each BGPPeer, with the reason."""


def deliver(
    decision: Advertise,
    peers: Mapping[str, BgpPeer],
    obstacle_of: Callable[[BgpPeer, Route], Obstacle | None],
) -> Delivery:
    """Return which routes reach a router; `obstacle_of` says what blocks a route, if anything."""
    listed: set[str] = set()
    listed_versions: set[int] = set()
    sent_versions: set[int] = set()
    obstacles: dict[tuple[int, str], Obstacle] = {}
    for name, routes in decision.routes.items():
        peer = peers.get(name)
        if peer is None:
            continue
        for route in routes:
            version = route.prefix.version
            obstacle = (
                obstacle_of(peer, route)
                if peer.carries(version)
                else _family_obstacle(peer, version)
            )
            if obstacle is None or obstacle.is_pending:
                listed.add(name)
                listed_versions.add(version)
            if obstacle is None:
                sent_versions.add(version)
            else:
                obstacles[version, name] = obstacle
    return Delivery(
        peers=frozenset(listed),
        addresses=tuple(ip for ip in decision.addresses if ip.version in listed_versions),
        is_sent=bool(sent_versions),
        missing=tuple(
            (ip, name, obstacle)
            for ip in decision.addresses
            for (version, name), obstacle in obstacles.items()
            if version == ip.version and version not in sent_versions
        ),
    )


def explain_undelivered(delivery: Delivery, others: OtherNodes) -> str | None:
    """Return the text of a Warning about addresses that no node can announce by BGP.

    Return None if there is no such address, or if another node is to report it.
    """
    if not delivery.missing:
        return None if delivery.peers else _explain_password(others)
    if others.has_earlier_reporter():
        return None
    lines = []
    for address in dict.fromkeys(ip for ip, _, _ in delivery.missing):
        found = {peer: obstacle for ip, peer, obstacle in delivery.missing if ip == address}
        # where a session for the address family exists, the other sessions are not the problem
        relevant = {peer: obstacle for peer, obstacle in found.items() if not obstacle.is_family}
        if not _is_served(address, others, is_family=not relevant):
            causes = (
                f"BGPPeer {quote(peer)}: {obstacle.reason}"
                for peer, obstacle in (relevant or found).items()
            )
            lines.append(
                f"node {quote(others.node)} cannot announce {quote(address)} to any router, "
                f"and no other node is known to: {'; '.join(causes)}"
            )
    return cut_message(". ".join(lines)) or None


def _explain_password(others: OtherNodes) -> str | None:
    """Return a Warning's text if missing BGP passwords keep the Service from being announced.

    Return None if another node announces the Service, or is responsible for sending the Warning.
    """
    bgp = others.bgp
    matching = [
        advertisement
        for advertisement in bgp.advertisements_of(others.pool)
        if advertisement.selects(others.service.labels)
    ]
    found = {
        peer: error
        for peer, error in bgp.without_password
        if any(advertisement.allows(peer.name) for advertisement in matching)
    }
    if not found or others.announces(4) or others.announces(6):
        return None
    if replace(others, bgp=replace(bgp, peers=tuple(found))).has_earlier_reporter():
        return None
    causes = "; ".join(f"BGPPeer {quote(peer.name)}: {error}" for peer, error in found.items())
    return cut_message(
        f"node {quote(others.node)} cannot announce the Service to any router: {causes}"
    )


def _is_served(address: IPAddress, others: OtherNodes, *, is_family: bool) -> bool:
    view = others.view
    if is_family:  # one family by BGP and the other on layer 2 is a valid setup
        on_layer2 = view.advertisements_for(others.service, others.pool)
        return bool(on_layer2) or others.announces(address.version)
    return view.members is not None and others.announces(address.version)


def _family_obstacle(peer: BgpPeer, version: int) -> Obstacle:
    remedy = f"add a BGPPeer with an IPv{version} address"
    if peer.is_dual_stack_by_default:
        remedy += ", or remove disableMP"
    elif not peer.has_older_crd:
        remedy += ", or set dualStackAddressFamily"
    return Obstacle(
        f"the session does not carry the address family IPv{version} ({remedy})",
        is_family=True,
    )
