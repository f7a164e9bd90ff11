"""A node's interfaces and failover state, as its speaker sends them to the other speakers.

The size limit of the gossip's metadata does not apply.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from ipaddress import IPv4Interface, IPv6Interface, ip_interface
from typing import TYPE_CHECKING, Final

from ferrolb.model import MacAddress, is_virtual_router
from ferrolb.protocols.codec import Reader, WireError, Writer
from ferrolb.protocols.records.fields import read_address, read_name, write_address, write_name

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import InterfaceRule, IPAddress, IPNetwork

_RETURNING: Final = 1
_SAW_PROTOCOL: Final = {0: 2, 1: 4}
_SHUTTING_DOWN: Final = 8


@dataclass(frozen=True, kw_only=True)
class Port:
    """A working interface of a node."""

    name: str
    mac: MacAddress
    addresses: tuple[IPv4Interface | IPv6Interface, ...] = ()
    """The node's own addresses with their prefix lengths, without link-local ones."""
    group: int = 0
    """A number that the node's ports on one segment have in common; 0 if this is the only one."""

    @cached_property
    def segments(self) -> frozenset[IPNetwork | str]:
        """The interface's subnets or, if it has none, its name.

        Two interfaces count as on the same segment if these sets overlap.
        """
        return frozenset(own.network for own in self.addresses) or frozenset({self.name})

    def address_beside(self, ip: IPAddress) -> IPAddress | None:
        """Return the node's own address in the subnet of `ip`; None if the port has none."""
        return next((own.ip for own in self.addresses if ip in own.network), None)


def answering_ports(ports: Iterable[Port], rule: InterfaceRule, ip: IPAddress) -> list[Port]:
    """Return the interfaces on which a node answers ARP or NDP for an address: one per segment.

    It is the choice that the node's `arp_ndp.Announcer` makes.
    """

    def rank(port: Port) -> tuple[bool, bool]:
        return rule.is_named(port.name), port.address_beside(ip) is not None

    best: dict[int | str, Port] = {}
    for port in ports:
        if rule.is_named(port.name) if is_virtual_router(port.mac) else rule.admits(port.name):
            segment = port.group or port.name
            if segment not in best or rank(port) > rank(best[segment]):
                best[segment] = port
    return [*best.values()]


@dataclass(frozen=True, slots=True, kw_only=True)
class Facts:
    """What a speaker tells the others about its node: interfaces, MACs and failover state."""

    ports: tuple[Port, ...] = ()
    """The node's working interfaces; of several on one segment, the preferred one comes first."""
    is_returning: bool = False
    """An interface's link has come back up, and no host has answered through it since."""
    is_shutting_down: bool = False
    """The speaker is leaving, and the kubelet has stopped before it."""
    oldest_protocol: int = len(_SAW_PROTOCOL)
    """The lowest protocol of a speaker in the gossip, or of one that may only be restarting."""
    mark: bytes = b""
    """The speaker's complete gossip metadata, used to elect the owners of layer-2 addresses.

    The gossip itself carries only the first 512 bytes.
    """
    macs: frozenset[MacAddress] = frozenset()
    """The MAC addresses of all the node's interfaces: its kernel may answer through any."""


def encode_facts(facts: Facts) -> bytes:
    """Encode a node's interfaces and failover state for sending to other speakers."""
    writer = Writer()
    flags = facts.is_returning * _RETURNING | facts.is_shutting_down * _SHUTTING_DOWN
    writer.u8(flags | _SAW_PROTOCOL.get(facts.oldest_protocol, 0))
    writer.u16(len(facts.ports))
    for port in facts.ports:
        write_name(port.name, writer)
        writer.put(port.mac)
        writer.u16(port.group)
        writer.u16(len(port.addresses))
        for own in port.addresses:
            write_address(own.ip, writer)
            writer.u8(own.network.prefixlen)
    writer.u32(len(facts.mark))
    writer.put(facts.mark)
    writer.u16(len(facts.macs))
    writer.put(b"".join(sorted(facts.macs)))
    return writer.data()


def decode_facts(data: bytes) -> Facts:
    """Decode a node's interfaces and failover state; what later releases append is ignored.

    Raises:
        WireError: they are malformed.
    """
    reader = Reader(data)
    flags = reader.u8()
    seen = (protocol for protocol, flag in _SAW_PROTOCOL.items() if flags & flag)
    return Facts(
        ports=tuple(_read_port(reader) for _ in range(reader.u16())),
        mark=reader.take(reader.u32()),
        macs=frozenset(MacAddress(reader.take(6)) for _ in range(reader.u16())),
        is_returning=bool(flags & _RETURNING),
        is_shutting_down=bool(flags & _SHUTTING_DOWN),
        oldest_protocol=min(seen, default=len(_SAW_PROTOCOL)),
    )


def _read_port(reader: Reader) -> Port:
    name, mac, group = read_name(reader), MacAddress(reader.take(6)), reader.u16()
    if mac[0] & 1:
        raise WireError("a port has the MAC address of a group")
    pairs = [(read_address(reader), reader.u8()) for _ in range(reader.u16())]
    if any(length > ip.max_prefixlen for ip, length in pairs):
        raise WireError("a prefix is longer than its address")
    addresses = tuple(ip_interface(f"{ip}/{length}") for ip, length in pairs)
    return Port(name=name, mac=mac, addresses=addresses, group=group)
