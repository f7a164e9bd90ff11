"""Keeps a Service's routes for some seconds after the configuration has ceased to give them.

The objects of one file arrive one after the other, and the next may bring the routes back. The
delays are those of layer 2; see `model.lifecycle`. Each node decides on its routes alone, so it
remembers the routes themselves, where an election needs the former configuration.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ferrolb.model import BgpPeer, IPAddress, IPNetwork, Route


@dataclass(frozen=True, slots=True)
class HeldRoutes:
    """The routes that are still announced although no BGPAdvertisement gives them any more."""

    routes: dict[str, tuple[Route, ...]] = field(default_factory=dict)
    """By name of the BGPPeer."""
    ends: dict[tuple[object, IPNetwork], float] = field(default_factory=dict)
    """When each is withdrawn, by `BgpPeer.endpoint` and prefix: the peer may be renamed."""

    def renewed(
        self, lost: Iterator[tuple[BgpPeer, Route]], *, now: float, hold_s: float
    ) -> HeldRoutes:
        """Return those lost routes whose time is not over; it begins now for any not yet held."""
        held = HeldRoutes()
        for peer, route in lost:
            key = (peer.endpoint, route.prefix)
            ends_at = self.ends.get(key, now + hold_s)
            if now < ends_at:
                held.ends[key] = ends_at
                held.routes[peer.name] = (*held.routes.get(peer.name, ()), route)
        return held


def lost_routes(
    sent: Mapping[object, Sequence[Route]],
    wanted: Mapping[str, Sequence[Route]],
    *,
    peers: Sequence[BgpPeer],
    addresses: Sequence[IPAddress],
) -> Iterator[tuple[BgpPeer, Route]]:
    """Yield the sent routes without which a router would have none to one of these addresses.

    `sent` is by `BgpPeer.endpoint`, and `wanted` by name.
    """
    for peer in peers:
        remaining = wanted.get(peer.name, ())
        unrouted = [ip for ip in addresses if not any(ip in route.prefix for route in remaining)]
        for route in sent.get(peer.endpoint, ()):
            if any(ip in route.prefix for ip in unrouted):
                yield peer, route
