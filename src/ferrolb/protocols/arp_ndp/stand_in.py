"""Answers clients' ARP and NDP requests on behalf of a node whose speaker is absent.

Such an answer leaves with this node's MAC address as its Ethernet source, so switches learn nothing
wrong. Only the ARP sender or the NDP link-layer option has the other node's.
"""

from __future__ import annotations

from ipaddress import IPv4Address, IPv6Address
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.protocols.arp_ndp.arp import ArpPacket, decode_arp, encode_arp
from ferrolb.protocols.arp_ndp.constants import (
    ARP_REPLY,
    ETHERTYPE_ARP,
    ETHERTYPE_FIELD,
    FLAG_OVERRIDE,
    FLAG_SOLICITED,
    NO_ADDRESS,
    SOURCE_MAC_FIELD,
    UNSPECIFIED,
)
from ferrolb.protocols.arp_ndp.ndp import NdMessage, decode_nd, encode_nd
from ferrolb.protocols.arp_ndp.outcome import Reply
from ferrolb.protocols.arp_ndp.responder import is_client_solicitation

if TYPE_CHECKING:
    from ferrolb.model import MacAddress
    from ferrolb.protocols.arp_ndp.interface import Interface


class Request(NamedTuple):
    """A client's ARP request or neighbour solicitation, with packed addresses."""

    target: bytes
    client: bytes
    client_mac: bytes
    is_broadcast: bool


def read_request(frame: bytes) -> Request | None:
    """Decode a client's valid ARP or NDP request; None if it is a probe or an announcement."""
    is_broadcast = bool(frame[0] & 1)
    if frame[ETHERTYPE_FIELD] == ETHERTYPE_ARP:
        packet = decode_arp(frame)
        if packet.sender_ip in (NO_ADDRESS, packet.target_ip):
            return None
        return Request(packet.target_ip, packet.sender_ip, packet.sender_mac, is_broadcast)
    message = decode_nd(frame)
    if not is_client_solicitation(message, frame):
        return None
    return Request(
        message.target, message.source, message.link_layer or frame[SOURCE_MAC_FIELD], is_broadcast
    )


def answer_for(mac: MacAddress, request: Request, own: Interface) -> Reply:
    """Return the ARP or NDP reply that sends a client to the node with this MAC address."""
    target, client, client_mac, _ = request
    if len(target) == 4:
        packet = ArpPacket(client_mac, own.mac, ARP_REPLY, mac, target, client_mac, client)
        return Reply(IPv4Address(target), encode_arp(packet))
    message = NdMessage(
        destination_mac=client_mac,
        source_mac=own.mac,
        source=own.link_local.packed if own.link_local else UNSPECIFIED,
        destination=client,
        is_solicitation=False,
        flags=FLAG_SOLICITED | FLAG_OVERRIDE,
        target=target,
        link_layer=mac,
    )
    return Reply(IPv6Address(target), encode_nd(message))
