"""Finds the paths on which this node forwards clients' packets, and the nodes to test them with."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.connections.passing import hops_to

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from ferrolb.decisions.connections.offers import ForwardingInterface
    from ferrolb.model import IPAddress, MacAddress


class Path(NamedTuple):
    """An interface's index, and an IP version."""

    interface: int
    version: int


class Neighbour(NamedTuple):
    """Another node on a path."""

    ip: IPAddress
    mac: MacAddress
    own_ip: IPAddress
    """This node's address on that path."""


def neighbours_by_path(
    interfaces: tuple[ForwardingInterface, ...], nodes: Iterable[tuple[ForwardingInterface, ...]]
) -> dict[Path, list[Neighbour]]:
    """Return the paths that lead to these nodes, each with the nodes in their order."""
    own = {Path(each.index, ip.version): ip for each in interfaces for ip in each.ips}
    found: dict[Path, list[Neighbour]] = {}
    for others in nodes:
        macs = {ip: other.mac for other in others for ip in other.ips}
        for version, hops in hops_to(interfaces, others).items():
            for hop in hops:
                if (path := Path(hop.interface, version)) in own:
                    found.setdefault(path, []).append(Neighbour(hop.ip, macs[hop.ip], own[path]))
    return found


def towards_clients(
    interfaces: Iterable[ForwardingInterface],
    addresses: Iterable[IPAddress],
    *,
    gateways: Callable[[], Iterable[int]],
) -> set[int]:
    """Return the indexes of the interfaces that lead to the clients of these Service addresses.

    They are assumed to be in the addresses' subnets, or else behind the default gateway.
    """
    routed = set(addresses)
    found = set[int]()
    for interface in interfaces:
        if near := {ip for subnet in interface.subnets for ip in routed if ip in subnet}:
            found.add(interface.index)
            routed -= near
    return found.union(gateways() if routed else ())


def used_paths(
    paths: Collection[Path],
    interfaces: Sequence[ForwardingInterface],
    addresses: Collection[IPAddress],
    *,
    gateways: Callable[[], Iterable[int]],
) -> list[Path]:
    """Return those of `paths` that packets for these addresses take; see `passing`."""
    used = []
    for version in sorted({ip.version for ip in addresses}):
        own = (Path(interface.index, version) for interface in interfaces)
        shared = [path for path in own if path in paths]
        of_version = (ip for ip in addresses if ip.version == version)
        indexes = towards_clients(interfaces, of_version, gateways=gateways)
        used += [path for path in shared if path.interface in indexes] or shared[:1]
    return used
