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
_SEES_PLAIN_SPEAKER: Final = 2
_SHUTTING_DOWN: Final = 8


@dataclass(frozen=True, kw_only=True)
class NodeInterface:
    """A working interface of a node."""

    name: str
    mac: MacAddress
    addresses: tuple[IPv4Interface | IPv6Interface, ...] = ()
    """The node's own addresses with their prefix lengths, without link-local ones."""
    group: int = 0
    """A number shared by the node's interfaces on one segment; 0 if this is the only one."""

    @cached_property
    def segments(self) -> frozenset[IPNetwork | str]:
        """The interface's subnets or, if it has none, its name.

        Two interfaces count as on the same segment if these sets overlap.
        """
        return frozenset(own.network for own in self.addresses) or frozenset({self.name})

    def address_beside(self, ip: IPAddress) -> IPAddress | None:
        """Return the node's own address in the subnet of `ip`; None if it has none."""
        return next((own.ip for own in self.addresses if ip in own.network), None)

    def has_sender_for(self, host: IPAddress) -> bool:
        """Return whether a request for a host has a sender's IP, and so is no ARP probe.

        NDP uses the link-local address.
        """
        return host.version == 6 or any(own.version == 4 for own in self.addresses)


def answering_interfaces(
    interfaces: Iterable[NodeInterface], rule: InterfaceRule, ip: IPAddress
) -> list[NodeInterface]:
    """Return the interfaces on which a node answers ARP or NDP for an address: one per segment.

    It is the choice that the node's `arp_ndp.Announcer` makes.
    """

    def rank(interface: NodeInterface) -> tuple[bool, bool]:
        return rule.is_named(interface.name), interface.address_beside(ip) is not None

    best: dict[int | str, NodeInterface] = {}
    for interface in interfaces:
        if (
            rule.is_named(interface.name)
            if is_virtual_router(interface.mac)
            else rule.admits(interface.name)
        ):
            segment = interface.group or interface.name
            if segment not in best or rank(interface) > rank(best[segment]):
                best[segment] = interface
    return [*best.values()]


@dataclass(frozen=True, slots=True, kw_only=True)
class Facts:
    """What a speaker tells the others about its node: interfaces, MACs and failover state."""

    interfaces: tuple[NodeInterface, ...] = ()
    """The node's working interfaces; of several on one segment, the preferred one comes first."""
    is_returning: bool = False
    """An interface's link has come back up, and no host has answered through it since."""
    is_shutting_down: bool = False
    """The speaker is leaving, and the kubelet has stopped before it."""
    sees_plain_speaker: bool = False
    """A speaker that keeps no records is in the gossip, or may only be restarting."""
    metadata: bytes = b""
    """The speaker's complete gossip metadata, used to elect the owners of layer-2 addresses.

    The gossip itself carries only the first 512 bytes.
    """
    macs: frozenset[MacAddress] = frozenset()
    """The MAC addresses of all the node's interfaces: its kernel may answer through any."""


def encode_facts(facts: Facts) -> bytes:
    """Encode a node's interfaces and failover state for sending to other speakers."""
    writer = Writer()
    flags = facts.is_returning * _RETURNING | facts.is_shutting_down * _SHUTTING_DOWN
    writer.u8(flags | facts.sees_plain_speaker * _SEES_PLAIN_SPEAKER)
    writer.u16(len(facts.interfaces))
    for interface in facts.interfaces:
        write_name(interface.name, writer)
        writer.put(interface.mac)
        writer.u16(interface.group)
        writer.u16(len(interface.addresses))
        for own in interface.addresses:
            write_address(own.ip, writer)
            writer.u8(own.network.prefixlen)
    writer.u32(len(facts.metadata))
    writer.put(facts.metadata)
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
    return Facts(
        interfaces=tuple(_read_interface(reader) for _ in range(reader.u16())),
        metadata=reader.take(reader.u32()),
        macs=frozenset(MacAddress(reader.take(6)) for _ in range(reader.u16())),
        is_returning=bool(flags & _RETURNING),
        is_shutting_down=bool(flags & _SHUTTING_DOWN),
        sees_plain_speaker=bool(flags & _SEES_PLAIN_SPEAKER),
    )


def _read_interface(reader: Reader) -> NodeInterface:
    name, mac, group = read_name(reader), MacAddress(reader.take(6)), reader.u16()
    if mac[0] & 1:
        raise WireError("an interface has the MAC address of a group")
    pairs = [(read_address(reader), reader.u8()) for _ in range(reader.u16())]
    if any(length > ip.max_prefixlen for ip, length in pairs):
        raise WireError("a prefix is longer than its address")
    addresses = tuple(ip_interface(f"{ip}/{length}") for ip, length in pairs)
    return NodeInterface(name=name, mac=mac, addresses=addresses, group=group)
