"""The routes of all families for one peer, and the order in which they are sent."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.adj_rib_out import AdjRibOut, Outbound, end_of_rib
from ferrolb.protocols.bgp.constants import AddressFamily
from ferrolb.protocols.bgp.prefixes import encode_prefix

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import IPNetwork
    from ferrolb.protocols.bgp.attributes import PathAttributes
    from ferrolb.protocols.bgp.negotiation import Session

COMMUNITIES_MAX: Final = 255
"""Most communities on one route. More would leave no room for prefixes in a message of 4096
bytes; MetalLB's configuration allows 63."""


class Routes:
    """The routes to advertise to one peer; they outlive its sessions."""

    def __init__(self) -> None:
        self._families = {family: AdjRibOut(family) for family in AddressFamily}
        self._unfinished: list[AddressFamily] = []
        """Families whose End-of-RIB has not been sent in this session."""
        self._is_draining = False

    def __len__(self) -> int:
        return sum(len(routes) for routes in self._families.values())

    @property
    def told(self) -> int:
        """The number of routes advertised to the peer."""
        return sum(routes.told for routes in self._families.values())

    def announce(self, network: IPNetwork, attributes: PathAttributes) -> None:
        """Add or change a route; routes with equal attributes should share one object.

        Path, next hop and, within an AS, a missing LOCAL_PREF are added by the session.

        Raises:
            ValueError: too many communities.
        """
        if len(attributes.communities) > COMMUNITIES_MAX:
            raise ValueError(f"{network} has more than {COMMUNITIES_MAX} communities")
        self._families[_family(network)].announce(encode_prefix(network), attributes)

    def withdraw(self, network: IPNetwork) -> None:
        """Remove a route, if it is there."""
        self._families[_family(network)].withdraw(encode_prefix(network))

    def set_draining(self, *, is_draining: bool) -> None:
        """Resend all routes with, or without, the community GRACEFUL_SHUTDOWN."""
        if is_draining is not self._is_draining:
            self._is_draining = is_draining
            for family in AddressFamily:
                self.repeat(family)

    def repeat(self, family: AddressFamily) -> None:
        """Send all routes of a family again, as the peer may ask (RFC 2918)."""
        self._families[family].repeat()

    def begin(self, session: Session) -> None:
        """Send all routes on a new session."""
        for routes in self._families.values():
            routes.forget_told()
        self._unfinished = sorted(session.families, key=lambda family: family.afi)

    def end(self) -> None:
        """Mark all routes as not advertised, because the session has ended."""
        for routes in self._families.values():
            routes.forget_told()

    def take_updates(self, session: Session, asn: int) -> Iterator[bytes] | None:
        """Return the next batch of UPDATEs; None if the peer is up to date."""
        outbound = Outbound(
            terms=session.terms,
            asn=asn,
            next_hops=session.next_hops,
            link_local=session.link_local,
            max_bytes=session.max_bytes,
            is_draining=self._is_draining,
        )
        for family, routes in self._families.items():
            if family in session.families and not routes.is_settled:
                return routes.take_updates(outbound)
        if self._unfinished:
            return iter((end_of_rib(self._unfinished.pop(0)),))
        return None


def _family(network: IPNetwork) -> AddressFamily:
    return AddressFamily.IPV4 if network.version == 4 else AddressFamily.IPV6
