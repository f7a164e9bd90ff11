"""Answers ARP and NDP requests on one interface, and builds its probes and announcements.

A probe for duplicate addresses (RFC 4862 section 5.4.3) is answered to ff02::1 with Solicited=0 and
Override=1; one that was sent to this node's MAC address is answered to its sender's. Neighbor
unreachability probes are answered, and never sent. ARP replies are never broadcast on request (RFC
5227 section 2.6). The answer to a unicast ARP probe bears the address twice, like an announcement:
that tells it from the answer of a switch or a kernel.
"""

from __future__ import annotations

from ipaddress import IPv4Address, IPv6Address
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model import IPAddress, MacAddress
from ferrolb.protocols.arp_ndp.arp import (
    ArpAnswers,
    ArpPacket,
    decode_arp,
    encode_arp,
    gratuitous_arp,
)
from ferrolb.protocols.arp_ndp.constants import (
    ARP_REQUEST,
    BROADCAST,
    ETHERTYPE_ARP,
    ETHERTYPE_IPV6,
    FLAG_SOLICITED,
    NO_ADDRESS,
    NO_MAC,
    SOLICITED_NODE_MAC_PREFIX,
    UNSPECIFIED,
)
from ferrolb.protocols.arp_ndp.errors import FrameError
from ferrolb.protocols.arp_ndp.ndp import (
    NdAnswers,
    NdMessage,
    decode_nd,
    encode_nd,
    solicited_node_group,
)
from ferrolb.protocols.arp_ndp.outcome import Claimed, Drop, DropReason, Gratuitous, Outcome, Reply

if TYPE_CHECKING:
    from collections.abc import Container

    from ferrolb.protocols.arp_ndp.interface import Interface

DROPS: Final = {reason: Drop(reason) for reason in DropReason}
"""A shared `Drop` for each reason, so that a flood of frames allocates nothing."""


DUMMY: Final = IPv4Address("192.0.0.8")
"""The target IP of the ARP test broadcasts that detect this node's interfaces on one segment.

No host has this address (RFC 7600 section 6), so they get no answer.
"""

_FLOW_LABEL: Final = slice(15, 18)
_OWN_FLOW: Final = b"\x0f\xe7\x70"
"""The flow label of speakers' solicitations. They go out through all interfaces, so they must not
count as a client's. An ARP probe needs no such mark: it has no sender address."""


class Owned(NamedTuple):
    """The packed IP and MAC address that a frame's sender claims to have."""

    ip: bytes
    mac: bytes
    is_answer: bool


class InterfaceResponder:
    """Answers ARP and NDP on one interface, for a set of addresses keyed by their bytes."""

    __slots__ = ("_arp", "_nd", "_watched", "addresses", "interface", "requested")

    def __init__(
        self, interface: Interface, *, watched: Container[bytes], requested: set[bytes]
    ) -> None:
        """Each of the `watched` addresses that a client asks for is added to `requested`."""
        self.interface = interface
        self._watched = watched
        self.requested = requested
        self.addresses: dict[bytes, IPAddress] = {}
        self._arp = ArpAnswers(interface.mac) if interface.has_arp else None
        self._nd = (
            NdAnswers(interface.mac, interface.link_local)
            if interface.has_ndp and interface.link_local is not None
            else None
        )

    def speaks_protocol_of(self, ip: IPAddress) -> bool:
        """Return whether this interface does ARP (for IPv4) or NDP (for IPv6) for the address."""
        return (self._nd if isinstance(ip, IPv6Address) else self._arp) is not None

    def gratuitous(self, packed: bytes) -> tuple[Gratuitous, ...]:
        """Return the gratuitous ARP frames or the unsolicited advertisement for an address."""
        ip, index, mac = self.addresses[packed], self.interface.index, self.interface.mac
        if self._nd is not None and isinstance(ip, IPv6Address):
            return (Gratuitous(index, ip, self._nd.unsolicited(packed)),)
        return tuple(Gratuitous(index, ip, frame) for frame in gratuitous_arp(mac, packed))

    def question(self, ip: IPAddress, sender: IPv4Address | None = None) -> Gratuitous:
        """Return the frame that probes for any owner, or another owner, of an address.

        It claims nothing: an ARP probe bears no sender address (RFC 5227 section 1.1), a
        solicitation that of the interface. Hosts that answer for others leave probes alone. With a
        `sender` it is an ordinary ARP request, which every host answers.
        """
        packed, mac, link_local = ip.packed, self.interface.mac, self.interface.link_local
        if isinstance(ip, IPv6Address) and link_local is not None:
            frame = encode_nd(
                NdMessage(
                    destination_mac=SOLICITED_NODE_MAC_PREFIX + packed[-3:],
                    source_mac=mac,
                    source=link_local.packed,
                    destination=solicited_node_group(packed),
                    is_solicitation=True,
                    flags=0,
                    target=packed,
                    link_layer=mac,
                )
            )
            frame = frame[: _FLOW_LABEL.start] + _OWN_FLOW + frame[_FLOW_LABEL.stop :]
        else:
            own = NO_ADDRESS if sender is None else sender.packed
            frame = encode_arp(ArpPacket(BROADCAST, mac, ARP_REQUEST, mac, own, NO_MAC, packed))
        return Gratuitous(self.interface.index, ip, frame)

    def greeting(self) -> Gratuitous:
        """Return a broadcast by which the node's other interfaces recognize this one.

        VLANs of one card share a MAC address, so the unused target MAC address holds the index.
        """
        mac, index = self.interface.mac, self.interface.index
        packet = ArpPacket(
            BROADCAST, mac, ARP_REQUEST, mac, NO_ADDRESS, index.to_bytes(6), DUMMY.packed
        )
        return Gratuitous(index, DUMMY, encode_arp(packet))

    def probe(self, ip: IPAddress, mac: MacAddress | None = None) -> Gratuitous:
        """Return the frame by which a host finds out whether an address is free.

        For IPv6 it has no sender either (RFC 4862 section 5.4.2), and every host hears the
        answer, unless the question is put to one host alone, with that MAC address.
        """
        packed, own = ip.packed, self.interface.mac
        if not isinstance(ip, IPv6Address):
            packet = ArpPacket(mac or BROADCAST, own, ARP_REQUEST, own, NO_ADDRESS, NO_MAC, packed)
            return Gratuitous(self.interface.index, ip, encode_arp(packet))
        frame = encode_nd(
            NdMessage(
                destination_mac=mac or SOLICITED_NODE_MAC_PREFIX + packed[-3:],
                source_mac=self.interface.mac,
                source=UNSPECIFIED,
                destination=solicited_node_group(packed),
                is_solicitation=True,
                flags=0,
                target=packed,
                link_layer=None,
            )
        )
        return Gratuitous(self.interface.index, ip, frame)

    def unicast_probe(self, ip: IPAddress, mac: MacAddress) -> Gratuitous:
        """Return a unicast probe that only a live owner with that MAC address answers.

        It goes to that host alone: switches answer what they would have to flood, and never let it
        through to where they answer for. For IPv4 it is a claim: its answer bears the address
        twice, as no answer to a mere question does. For IPv6 it is a probe.
        """
        if isinstance(ip, IPv6Address):
            return self.probe(ip, mac)
        own, packed = self.interface.mac, ip.packed
        frame = encode_arp(ArpPacket(mac, own, ARP_REQUEST, own, packed, NO_MAC, packed))
        return Gratuitous(self.interface.index, ip, frame)

    def judge(
        self, frame: bytes, held: dict[bytes, IPAddress], own_macs: frozenset[bytes]
    ) -> Outcome:
        """Return the reply, claim or drop reason for a frame; `held` are the node's addresses.

        It is read completely first, so that what is dropped is counted by its true reason.
        """
        kind = frame[12:14]
        try:
            if kind == ETHERTYPE_ARP:
                return self._judge_arp(frame, held, own_macs)
            if kind == ETHERTYPE_IPV6:
                return self._judge_nd(frame, held, own_macs)
        except FrameError as error:
            return DROPS[error.reason]
        return DROPS[DropReason.ETHERTYPE if len(kind) == 2 else DropReason.TRUNCATED]

    def owned_by_sender(self, frame: bytes, own_macs: frozenset[bytes]) -> Owned | None:
        """Return the address and the MAC address that another host's frame names, if any."""
        try:
            if frame[12:14] == ETHERTYPE_ARP:
                packet = decode_arp(frame)
                if packet.source in own_macs:
                    return None
                return Owned(packet.sender_ip, packet.sender_mac, _is_arp_answer(packet))
            message = decode_nd(frame)
        except FrameError:
            return None
        mac = message.link_layer or message.source_mac
        if message.is_solicitation or message.source_mac in own_macs:
            return None
        return Owned(message.target, mac, _is_nd_answer(message))

    def _judge_arp(
        self, frame: bytes, held: dict[bytes, IPAddress], own_macs: frozenset[bytes]
    ) -> Outcome:
        answers = self._arp
        if answers is None:
            return DROPS[DropReason.NO_RESPONDER]
        packet = decode_arp(frame)
        if packet.sender_mac in own_macs or packet.source in own_macs:
            return DROPS[DropReason.OWN_FRAME]
        answer: Reply | Drop
        if packet.operation != ARP_REQUEST:
            answer = DROPS[DropReason.NOT_A_QUESTION]
        elif packet.destination not in (BROADCAST, self.interface.mac):
            answer = DROPS[DropReason.ETHERNET_DESTINATION]
        else:
            target = packet.target_ip
            is_probe = packet.sender_ip in (NO_ADDRESS, target)
            if target in self._watched and not is_probe:
                self.requested.add(target)
            if (ip := self.addresses.get(target)) is None:
                answer = _not_ours(target, held)
            else:
                to = target if is_probe and packet.destination != BROADCAST else packet.sender_ip
                answer = Reply(ip, answers.to(packet.sender_mac, to, target), is_probe)
        claimed = self.addresses.get(packet.sender_ip)
        reply = answer if isinstance(answer, Reply) else None
        if claimed is None or (reply is not None and packet.destination != BROADCAST):
            return answer  # a claim that is put to this node alone is a unicast probe
        mac = MacAddress(packet.sender_mac)
        return Claimed(claimed, mac, reply, is_answer=_is_arp_answer(packet))

    def _judge_nd(
        self, frame: bytes, held: dict[bytes, IPAddress], own_macs: frozenset[bytes]
    ) -> Outcome:
        answers = self._nd
        if answers is None:
            return DROPS[DropReason.NO_RESPONDER]
        message = decode_nd(frame)
        if (
            message.source_mac in own_macs
            or message.link_layer in own_macs
            or message.source == answers.link_local
        ):
            return DROPS[DropReason.OWN_FRAME]
        ip = self.addresses.get(message.target)
        if message.is_solicitation:
            is_probe = not is_client_solicitation(message, frame)
            if message.target in self._watched and not is_probe:
                self.requested.add(message.target)
            return self._answer_nd(message, answers, ip, held, is_probe=is_probe)
        if ip is None:
            return DROPS[DropReason.NOT_A_QUESTION]
        mac = MacAddress(message.link_layer or message.source_mac)
        return Claimed(ip, mac, is_answer=_is_nd_answer(message))

    def _answer_nd(
        self,
        message: NdMessage,
        answers: NdAnswers,
        ip: IPAddress | None,
        held: dict[bytes, IPAddress],
        *,
        is_probe: bool,
    ) -> Reply | Drop:
        destination = message.destination_mac
        # the lowest bit of the first byte marks a multicast address
        if not destination[0] & 1 and destination != self.interface.mac:
            return DROPS[DropReason.ETHERNET_DESTINATION]
        if ip is None:
            return _not_ours(message.target, held)
        if (
            message.link_layer is None
            and message.destination != message.target
            and message.source != UNSPECIFIED
        ):
            return DROPS[DropReason.NO_SOURCE_LINK_LAYER]
        return Reply(ip, answers.to(message), is_probe)


def is_client_solicitation(message: NdMessage, frame: bytes) -> bool:
    """Return whether a solicitation is neither a speaker's probe nor one for duplicates."""
    return message.source != UNSPECIFIED and frame[_FLOW_LABEL] != _OWN_FLOW


def greeter_of(frame: bytes) -> int:
    """Return which interface sent this ARP test broadcast, by index; 0 for another own frame."""
    if frame[12:14] != ETHERTYPE_ARP or (packet := decode_arp(frame)).target_ip != DUMMY.packed:
        return 0
    return int.from_bytes(packet.target_mac)


def _is_arp_answer(packet: ArpPacket) -> bool:
    """Return whether a packet is an ordinary ARP reply, as opposed to a gratuitous one."""
    return packet.operation != ARP_REQUEST and packet.target_ip != packet.sender_ip


def _is_nd_answer(message: NdMessage) -> bool:
    """Return whether a switch may have sent a Neighbor Advertisement in the owner's place.

    Linux bridges also answer probes from `::`, which takes the Solicited flag away. They send from
    the address itself; speakers send from the interface's link-local one.
    """
    return bool(message.flags & FLAG_SOLICITED) or message.source == message.target


def _not_ours(packed: bytes, held: dict[bytes, IPAddress]) -> Drop:
    return DROPS[DropReason.NOT_MATCHING_INTERFACE if packed in held else DropReason.NOT_ANNOUNCED]
