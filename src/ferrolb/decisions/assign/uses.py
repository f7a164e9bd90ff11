"""Finds the addresses in a Service or Node that this controller did not assign."""

from __future__ import annotations

import ipaddress
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.ipam import ForeignUse, UseKind
from ferrolb.model import BadAddress, NodeName

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.model import IPAddress, RequestedAddress, Service

_SUBNET_BITS: Final = 64
"""Length of the prefix of an IPv6 subnet with hosts in it (RFC 4291 section 2.5.4)."""

_UINT64_DIGITS: Final = 20


def uses_of_service(service: Service, *, is_handled: bool) -> tuple[ForeignUse, ...]:
    """Return a Service's cluster IPs, external IPs and addresses from other load balancers."""
    found = [(ip, UseKind.CLUSTER_IP) for ip in service.cluster_ips]
    found += [(ip, UseKind.EXTERNAL_IP) for ip in service.external_ips]
    if service.is_load_balancer and not is_handled:
        found += [(ip, UseKind.OTHER_CLASS) for ip in service.addresses_in_status]
    version = service.resource_version
    lb_class = service.load_balancer_class or ""
    ports = frozenset(service.ports) if service.external_ips else frozenset()
    return tuple(
        ForeignUse(
            ip=ip,
            owner=service.key,
            kind=kind,
            ports=ports if kind is UseKind.EXTERNAL_IP else frozenset(),
            load_balancer_class=lb_class if kind is UseKind.OTHER_CLASS else None,
            version=version_number(version),
        )
        for ip, kind in found
        if not isinstance(ip, BadAddress)
    )


def uses_of_node(node: NodeName, addresses: Iterable[RequestedAddress]) -> tuple[ForeignUse, ...]:
    """Return the Node's addresses, and the Subnet-Router anycast address of each IPv6 /64."""
    own = [ip for ip in addresses if not isinstance(ip, BadAddress)]
    uses = {ip: ForeignUse(ip=ip, owner=node, kind=UseKind.NODE) for ip in own}
    for ip in _subnet_routers(own):
        uses.setdefault(ip, ForeignUse(ip=ip, owner=node, kind=UseKind.SUBNET_ROUTERS))
    return tuple(uses.values())


def version_number(resource_version: str) -> int:
    """Return a resource version as an integer; 0 if it is not a number."""
    is_number = resource_version.isascii() and resource_version.isdigit()
    return int(resource_version) if is_number and len(resource_version) < _UINT64_DIGITS else 0


def _subnet_routers(addresses: Iterable[IPAddress]) -> Iterator[IPAddress]:
    for ip in addresses:
        if isinstance(ip, ipaddress.IPv6Address):
            yield ipaddress.IPv6Network((ip, _SUBNET_BITS), strict=False).network_address
