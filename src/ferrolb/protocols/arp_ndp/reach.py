"""Which interfaces of this node serve an address, and which of those have failed.

An interface serves an address that lies in one of its subnets, or that a host has asked for
through it. It fails when it loses its carrier, is set down, or is deleted. It still counts with
the subnets that it had: network managers remove the addresses of an interface without carrier.
The failure ends when it works again, or when another interface has replaced it.

An interface without a usable link-local address cannot do NDP, so it has failed for IPv6 alone.
One whose packet socket cannot be opened has failed for that socket's IP family.
"""

from __future__ import annotations

import zlib
from dataclasses import replace
from ipaddress import IPV4LENGTH, IPV6LENGTH, IPv4Network, IPv6Network, ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.model import FailedInterface, is_virtual_router

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping

    from ferrolb.model import ClosedSocket, InterfaceRule, IPAddress, IPNetwork, ServiceKey
    from ferrolb.protocols.arp_ndp.interface import Interface

MAX_NETWORKS: Final = 4
"""Most prefixes per IP family that summarize the addresses that a failed interface served.

More addresses get shorter prefixes.
"""

MAX_FAILED: Final = 64
"""Failed interfaces that are remembered; the oldest is forgotten first."""

_WHOLE_FAMILY: Final[dict[int, IPNetwork]] = {4: IPv4Network("0.0.0.0/0"), 6: IPv6Network("::/0")}


class Reach:
    """Tracks which addresses clients resolve on each interface, and which interfaces failed.

    It knows an interface by its name, which outlives its index.
    """

    def __init__(self) -> None:
        self.watched: dict[bytes, int] = {}
        """The packed addresses of all Services, with the number of Services that have each."""
        self._by_service: dict[ServiceKey, frozenset[bytes]] = {}
        self._requested: dict[str, set[bytes]] = {}
        self._working: dict[str, Interface] = {}
        self._down: Collection[str] = ()
        self._closed: dict[tuple[str, int], ClosedSocket] = {}
        # `networks` are here only the requested ones; each name is in both mappings or in neither
        self._failed: dict[str, FailedInterface] = {}
        self._subnets: dict[str, frozenset[IPNetwork]] = {}
        # for each failed interface, those that worked beside it
        self._beside: dict[str, Collection[str]] = {}
        # what interfaces served before this program started
        self._inherited: dict[str, tuple[IPNetwork, ...]] = {}

    def watch(self, key: ServiceKey, addresses: Iterable[IPAddress]) -> None:
        """Record ARP and NDP requests for a Service's addresses, whichever node announces them."""
        before = self._by_service.pop(key, frozenset())
        now = frozenset(ip.packed for ip in addresses)
        if now:
            self._by_service[key] = now
        for packed in now - before:
            self.watched[packed] = self.watched.get(packed, 0) + 1
        for packed in before - now:
            self.watched[packed] -= 1
            if not self.watched[packed]:
                del self.watched[packed]
                for requested in self._requested.values():
                    requested.discard(packed)

    def requested(self, name: str) -> set[bytes]:
        """Return the packed addresses that clients have requested by ARP or NDP on an interface.

        The set is not a copy: the caller records further requests by adding to it.
        """
        return self._requested.setdefault(name, set())

    def follow(
        self,
        working: Iterable[Interface],
        *,
        down: Mapping[str, frozenset[IPNetwork]],
        existing: Collection[str],
        closed: Iterable[ClosedSocket] = (),
    ) -> None:
        """Update the node's interfaces, and record which have failed or recovered.

        Args:
            working: the interfaces that can send frames.
            down: by name, the subnets of the interfaces that would work if their link were up.
            existing: the names of all interfaces. One that is neither working nor down has not
                failed: it has become the port of a bridge, for example.
            closed: the sockets that working interfaces lack.
        """
        self._closed = {(sock.interface, sock.version): sock for sock in closed}
        before = self._working
        self._working = {
            interface.name: interface
            for interface in working
            if not is_virtual_router(interface.mac)
        }
        self._down = down.keys()
        for name, interface in before.items():
            if name in down or name not in existing:
                self._fail(name, interface.subnets)
                self._beside[name] = before.keys()
        for name, subnets in down.items():
            if name not in self._failed:
                self._fail(name, subnets)
        ended = [name for name in self._failed if name in existing and name not in down]
        for name in {*ended, *list(self._failed)[:-MAX_FAILED]}:
            del self._failed[name], self._subnets[name]
        self._beside = {name: self._beside.get(name, self._working.keys()) for name in self._failed}
        for name in self._requested.keys() - self._working.keys() - self._failed.keys():
            del self._requested[name]

    def inherit(self, failed: FailedInterface) -> None:
        """Restore an interface failure recorded before this speaker restarted, if it persists."""
        if failed.name in self._down and not failed.lacks_ndp:
            self._inherited[failed.name] = failed.networks
            self._failed[failed.name] = failed
            self._subnets.setdefault(failed.name, frozenset())

    def segments(self, wanted: Container[str] = ()) -> frozenset[str]:
        """Return the identifiers of the segments that working interfaces are attached to.

        An interface without a subnet may be a short-lived one of a Pod. It is included only if it
        has received ARP or NDP requests for a Service, or if its segment is in `wanted`.
        """
        found = (
            segment
            for interface in self._working.values()
            for segment in segments_of(interface)
            if interface.subnets or self._requested.get(interface.name) or segment in wanted
        )
        return frozenset(found)

    def failed(self, is_pooled: Callable[[IPNetwork], bool]) -> tuple[FailedInterface, ...]:
        """Return the failed interfaces that served Service addresses or a pool's subnet.

        `is_pooled` says if a pool overlaps a subnet. An interface is left out while another one
        works in its subnet, or has replaced it.
        """
        found = []
        attached = {
            segment for interface in self._working.values() for segment in segments_of(interface)
        }
        for name, failure in sorted(self._failed.items()):
            subnets = sorted(filter(is_pooled, self._subnets[name]), key=str)
            networks = tuple(dict.fromkeys((*subnets, *failure.networks)))
            if networks and failure.segments.isdisjoint(attached) and not self._is_replaced(name):
                found.append(replace(failure, networks=networks))
        without_arp = dict(self._interfaces_unable_to_answer(4, is_pooled))
        without_ndp = dict(self._interfaces_unable_to_answer(6, is_pooled))
        found += (
            FailedInterface(
                name=name,
                segments=frozenset(segments_of(self._working[name])),
                networks=(*without_arp.get(name, ()), *without_ndp.get(name, ())),
                lacks_ndp=name not in without_arp,
            )
            for name in without_arp | without_ndp
        )
        return tuple(found)

    def has_no_socket(self, interface: Interface) -> bool:
        """Return whether an interface answers neither ARP nor NDP, for lack of sockets."""
        is_affected = any((interface.name, version) in self._closed for version in _WHOLE_FAMILY)
        return is_affected and not any(self._can_answer(interface, each) for each in _WHOLE_FAMILY)

    def missing_socket(self, ip: IPAddress, rule: InterfaceRule) -> ClosedSocket | None:
        """Return a socket for lack of which no interface answers the clients of an address."""
        if not self._closed:
            return None
        admitted = [each for each in self._working.values() if rule.admits(each.name)]
        serving = [each for each in admitted if _contains(each.subnets, [ip])] or admitted
        if any(self._can_answer(interface, ip.version) for interface in serving):
            return None
        sockets = (self._closed.get((interface.name, ip.version)) for interface in serving)
        return next(filter(None, sockets), None)

    def _can_answer(self, interface: Interface, version: int) -> bool:
        has_protocol = interface.has_arp if version == 4 else interface.has_ndp
        return has_protocol and (interface.name, version) not in self._closed

    def _interfaces_unable_to_answer(
        self, version: int, is_pooled: Callable[[IPNetwork], bool]
    ) -> Iterator[tuple[str, list[IPNetwork]]]:
        """Yield the working interfaces that should serve an IP family and cannot, with networks.

        One with IPv6 switched off has no IPv6 subnet. Unless another interface is in the subnet of
        an IPv6 pool, it counts if it is in that of an IPv4 pool, or if no other can do NDP.
        """
        used = [c for c in self._working.values() if c.subnets or self._requested.get(c.name)]
        if version == 4:  # a link without broadcasts never had ARP
            used = [interface for interface in used if interface.has_arp]
        able = [interface for interface in used if self._can_answer(interface, version)]
        if len(able) == len(used) or not is_pooled(_WHOLE_FAMILY[version]):
            return
        served = {net for interface in able for net in interface.subnets if is_pooled(net)}
        serves_family = any(net.version == version for net in served)
        for interface in (each for each in used if not self._can_answer(each, version)):
            pooled = sorted(filter(is_pooled, interface.subnets - served), key=str)
            networks = [net for net in pooled if net.version == version]
            if not able or (pooled and not networks and not serves_family):
                networks = [_WHOLE_FAMILY[version]]
            if networks:
                yield interface.name, networks

    def _is_replaced(self, name: str) -> bool:
        """Return whether a working interface now gets a failed one's ARP and NDP requests.

        If the failed interface had a subnet, those that were already working beside it are not
        considered: they are spare ports, whose incoming traffic `rp_filter` may drop.
        """
        subnets = self._subnets[name]
        served = self._requested.get(name, set())
        spares = self._beside.get(name, self._working) if subnets else ()
        return any(
            packed in served or _contains(subnets, [ip_address(packed)])
            for other in self._working.keys() - spares
            for packed in self._requested.get(other, ())
        )

    def _fail(self, name: str, subnets: frozenset[IPNetwork]) -> None:
        requested = map(ip_address, self._requested.get(name, ()))
        outside = [ip for ip in requested if not _contains(subnets, [ip])]
        networks = (*_cover(outside), *self._inherited.get(name, ()))
        if networks or subnets:
            segments = frozenset(_segments(name, subnets))
            self._failed[name] = FailedInterface(name=name, segments=segments, networks=networks)
            self._subnets[name] = subnets


def _contains(networks: Iterable[IPNetwork], addresses: Collection[IPAddress]) -> bool:
    return any(ip in network for network in networks for ip in addresses)


def segments_of(interface: Interface) -> list[str]:
    """Return identifiers of the interface's network segments: a checksum of each of its subnets.

    An interface without a subnet gets one identifier, the checksum of its name.
    """
    return _segments(interface.name, interface.subnets)


def _segments(name: str, subnets: Collection[IPNetwork]) -> list[str]:
    """Return a checksum of each subnet, which identifies its segment on every node.

    An interface without a subnet is known by its own name.
    """
    return [segment_of(text) for text in sorted(map(str, subnets)) or [name]]


def segment_of(subnet: IPNetwork | str) -> str:
    """Return a segment's identifier: the CRC-32 of its subnet, or else of an interface's name."""
    return f"{zlib.crc32(str(subnet).encode(errors='replace')):08x}"


def _cover(addresses: Collection[IPAddress]) -> Iterator[IPNetwork]:
    """Yield a few prefixes that contain all these addresses."""
    for kind, length in ((IPv4Network, IPV4LENGTH), (IPv6Network, IPV6LENGTH)):
        numbers = {int(ip) for ip in addresses if ip.max_prefixlen == length}
        host_bits = 0
        while len(numbers) > MAX_NETWORKS:
            numbers, host_bits = {number >> 1 for number in numbers}, host_bits + 1
        yield from (kind((number << host_bits, length - host_bits)) for number in sorted(numbers))
