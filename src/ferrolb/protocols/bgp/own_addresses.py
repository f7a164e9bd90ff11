"""Which addresses of the node a router gets as next hops and as router ID."""

from __future__ import annotations

import zlib
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.constants import AddressFamily

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping
    from ipaddress import IPv4Interface, IPv6Interface

    from ferrolb.model import IPAddress, NodeName

_UNICAST_OCTETS: Final = frozenset(range(1, 224)) - {127}
"""First octets of IPv4 host addresses. Routers older than RFC 6286 refuse other router IDs."""


def rank_addresses(
    local: IPAddress,
    preferred: Iterable[IPv4Interface | IPv6Interface],
    *,
    of_node: Collection[IPAddress],
) -> list[IPAddress]:
    """Return the possible next hops on a connection's interface, the best first and `local` last.

    An address in the Node's status is the best. Those with a /32 or /128 prefix are the worst,
    because floating addresses usually have that form. Among equals `local` wins, and then the
    oldest, so adding an address does not change the next hop.

    Args:
        local: own address of the connection. Only its subnet counts for its family, because the
            router may not reach another one.
        preferred: the interface's addresses that are neither deprecated, temporary nor tentative,
            the oldest first.
        of_node: the addresses in the Node's status.
    """

    def rank(address: IPv4Interface | IPv6Interface) -> tuple[bool, bool, bool]:
        return address.ip not in of_node, address.network.num_addresses == 1, address.ip != local

    usable = (
        address
        for address in preferred
        if address.version != local.version or local in address.network
    )
    return [*(address.ip for address in sorted(usable, key=rank)), local]


def next_hops(local: IPAddress, beside: Iterable[IPAddress]) -> Mapping[AddressFamily, IPAddress]:
    """Choose the BGP next hop to advertise for each address family that can have one.

    A session over IPv4 uses its local address as the IPv4 next hop. A session over IPv6 prefers the
    best address in `beside`, because the kernel may have connected from a temporary or floating
    address. Without an IPv4 address, IPv4 routes get the IPv6 next hop, which the router must
    support (RFC 8950).

    Args:
        local: own address of the connection.
        beside: the possible next hops on its interface, the best first.
    """
    usable = [ip for ip in beside if not (ip.is_link_local or ip.is_loopback)]
    four = next((ip for ip in usable if ip.version == 4), None)
    six = next((ip for ip in usable if ip.version == 6), None)
    if local.version == 4:
        return {AddressFamily.IPV4: local, **({AddressFamily.IPV6: six} if six else {})}
    return {AddressFamily.IPV6: six or local, AddressFamily.IPV4: four or six or local}


def unnumbered_next_hops(
    local: IPAddress, beside: Iterable[IPAddress]
) -> Mapping[AddressFamily, IPAddress]:
    """Choose each family's next hop for an unnumbered peer: one configured by interface name.

    A session over IPv6 uses its link-local address for both families. A session over IPv4 uses its
    local address for IPv4. For IPv6 it uses the interface's global address or else its link-local
    one, as FRR does.
    """
    if local.version == 6:
        return dict.fromkeys(AddressFamily, local)
    six = sorted((ip for ip in beside if ip.version == 6), key=lambda ip: ip.is_link_local)
    return {AddressFamily.IPV4: local, **({AddressFamily.IPV6: six[0]} if six else {})}


def node_identifier(node: NodeName, addresses: Iterable[IPAddress]) -> IPv4Address:
    """Return the router ID for sessions whose interface has no IPv4 address.

    It is the first IPv4 host address among `addresses`, or else MetalLB's hash of the node's name,
    changed where that is no host address.
    """
    for ip in addresses:
        if isinstance(ip, IPv4Address) and ip.packed[0] in _UNICAST_OCTETS:
            return ip
    first, *rest = zlib.crc32(node.encode()).to_bytes(4, "little")
    return IPv4Address(bytes((first if first in _UNICAST_OCTETS else 1 + first % 126, *rest)))
