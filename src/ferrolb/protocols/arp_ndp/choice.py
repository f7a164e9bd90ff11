"""Chooses the interfaces that answer for an address: one on each segment."""

from __future__ import annotations

from ipaddress import ip_address
from typing import TYPE_CHECKING

from ferrolb.model import is_virtual_router

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Set

    from ferrolb.model import IPAddress
    from ferrolb.protocols.arp_ndp.holdings import Holdings
    from ferrolb.protocols.arp_ndp.responder import InterfaceResponder
    from ferrolb.protocols.arp_ndp.twins import Twins, TwinWatch


class InterfaceChoice:
    """Applies the L2Advertisements' interfaces, and ranks those that share a segment (twins).

    The first is one that an advertisement names, else one in the address's subnet, else the
    preferred one. The arguments are the announcer's live state.
    """

    def __init__(
        self, responders: Mapping[int, InterfaceResponder], holdings: Holdings, twins: TwinWatch
    ) -> None:
        self._responders = responders
        self._holdings = holdings
        self._twins = twins
        self.muted: Set[str] = frozenset()
        """The names of the interfaces that answer for nothing."""

    def admits(self, responder: InterfaceResponder, ip: IPAddress) -> bool:
        """Return whether an interface is the one on its segment that answers for an address."""
        return self._is_allowed(responder, ip) and not any(self._better_twins(responder, ip))

    def is_used(self, responder: InterfaceResponder) -> bool:
        """Return whether an interface answers ARP or NDP, or would if alone on its segment."""
        stack = responder.interface.stack
        group = self._twins.groups.get(responder.interface.index, ())
        if responder.addresses or all(
            self._responders[index].interface.stack == stack for index in group
        ):
            return bool(responder.addresses)
        return any(
            all(twin.interface.stack != stack for twin in self._better_twins(responder, ip))
            for ip in self._holdings.counts
            if self._is_allowed(responder, ip)
        )

    def may_be_silenced(self, responder: InterfaceResponder, ip: IPAddress, now: float) -> bool:
        """Return whether this interface may soon have to leave an address to a preferred one.

        That is so while the first test of whether the two share a segment is pending.
        """
        own = responder.interface.index
        others = filter(None, map(self._responders.get, self._twins.candidates(own)))
        return any(
            self._twins.awaits_first_probe(own, other.interface.index, now=now)
            and self._rank(other, ip) > self._rank(responder, ip)
            and (ip.packed in other.requested or ip.packed not in responder.requested)
            for other in others
            if ip.packed in other.addresses
        )

    def allowed_on(self, pair: Twins) -> Iterator[IPAddress]:
        """Return the addresses announced on a pair's first interface and allowed on its second.

        The pair is two of this node's interfaces that share a segment.
        """
        first, second = (self._responders.get(interface.index) for interface in pair)
        if first is not None and second is not None:
            yield from (ip for ip in first.addresses.values() if self._is_allowed(second, ip))

    def twin_responders(self) -> list[InterfaceResponder | None]:
        """Return the responders that share a segment with another, in the order of preference."""
        return [
            self._responders.get(index)
            for index in self._twins.places
            if index in self._twins.groups
        ]

    def forget_overheard(self, responder: InterfaceResponder) -> None:
        """Forget a removed interface's ARP and NDP requests if a higher-ranked one got them too.

        Clients still reach the requested addresses through that other interface, so the removal
        must not make these addresses count as unreachable.
        """
        for other in self._responders.values():
            if other is not responder and not is_virtual_router(other.interface.mac):
                for ip in map(ip_address, responder.requested & other.requested):
                    if self._rank(other, ip) > self._rank(responder, ip):
                        responder.requested.remove(ip.packed)

    def _better_twins(
        self, responder: InterfaceResponder, ip: IPAddress
    ) -> Iterator[InterfaceResponder]:
        """Yield the interfaces on this one's segment that take priority for an address."""
        for index in self._twins.groups.get(responder.interface.index, ()):
            twin = self._responders.get(index, responder)
            if self._is_allowed(twin, ip) and self._rank(twin, ip) > self._rank(responder, ip):
                yield twin

    def _rank(self, responder: InterfaceResponder, ip: IPAddress) -> tuple[bool, bool, int]:
        """Return an interface's priority for answering ARP or NDP for an address; higher wins.

        It decides among interfaces on one segment. Other nodes predict the winner with
        `records.answering_interfaces`, which must use the same order.
        """
        interface = responder.interface
        is_inside = any(ip in subnet for subnet in interface.subnets)
        place = self._twins.places[interface.index]
        return self._holdings.is_named(ip, interface.name), is_inside, -place

    def _is_allowed(self, responder: InterfaceResponder, ip: IPAddress) -> bool:
        name = responder.interface.name
        if name in self.muted or not responder.speaks_protocol_of(ip):
            return False
        if is_virtual_router(responder.interface.mac):
            return self._holdings.is_named(ip, name)
        return self._holdings.admits(ip, name)
