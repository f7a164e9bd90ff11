"""The properties of a network interface that are needed to answer ARP and NDP on it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ipaddress import IPv4Address, IPv6Address

    from ferrolb.model import IPNetwork, MacAddress


@dataclass(frozen=True, slots=True, kw_only=True)
class Interface:
    """One interface through which frames can be sent at this moment: it is up and has a carrier."""

    index: int
    name: str
    mac: MacAddress
    link_local: IPv6Address | None
    """A link-local address that is neither tentative nor failed; None disables NDP here."""
    has_arp: bool
    """Whether ARP requests are to be answered on this interface."""
    has_ndp: bool
    """Whether IPv6 Neighbor Solicitations are to be answered on this interface."""
    subnets: frozenset[IPNetwork] = frozenset()
    ipv4: IPv4Address | None = None
    """One of the node's own IPv4 addresses on this interface."""
    base: tuple[int | None, int] | None = None
    """The parent link, as of a macvlan, whose segment this interface shares: the id of its
    network namespace (None for this one) and its index."""

    @property
    def stack(self) -> tuple[int | None, int]:
        """An identifier that a link shares with all interfaces stacked on it, such as macvlans."""
        return self.base or (None, self.index)
