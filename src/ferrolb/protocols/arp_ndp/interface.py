"""Interfaces, as far as frames depend on them."""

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
    """A usable one, neither tentative nor failed; None: no Neighbor Discovery here."""
    has_arp: bool
    """ARP is wanted here."""
    has_ndp: bool
    """Neighbor Discovery is wanted here."""
    subnets: frozenset[IPNetwork] = frozenset()
    ipv4: IPv4Address | None = None
    """One of the node's own addresses here."""
    base: tuple[int | None, int] | None = None
    """The link whose segment it shares by construction, as a macvlan does: the id of that link's
    network namespace, None for this one, and its index."""

    @property
    def stack(self) -> tuple[int | None, int]:
        """A value that a link has in common with all whose `base` it is."""
        return self.base or (None, self.index)
