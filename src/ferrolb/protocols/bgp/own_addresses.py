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

    The Node's address is the best. Single hosts (/32, /128) are the worst, because floating
    addresses usually have that form. Among equals the oldest wins, so a new address moves nothing.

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
    """Choose a next hop for each family that can have one.

    An IPv4 connection's address is the IPv4 next hop. That of an IPv6 connection may be replaced,
    because the kernel also connects from temporary and floating IPv6 addresses. Without an IPv4
    address, IPv4 packets go to the IPv6 one if the router knows how (RFC 8950).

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
    """Like `next_hops`, for a router that is named by its interface.

    A link-local connection's address serves both families. On an IPv4 connection, the link-local
    address is the IPv6 next hop if there is no global one, as in FRR.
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
