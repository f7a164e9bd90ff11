"""The interfaces of numbered nodes, and a client's requests."""

from ipaddress import IPv6Address, ip_address

from ferrolb.model import IPAddress, MacAddress
from ferrolb.protocols.arp_ndp import ArpPacket, Interface, NdMessage, encode_arp, encode_nd
from ferrolb.protocols.arp_ndp.constants import BROADCAST
from ferrolb.protocols.arp_ndp.ndp import solicited_node_group

CLIENT = MacAddress(bytes.fromhex("02ff00000001"))
CLIENT_IP = ip_address("10.20.30.250")
CLIENT_IP6 = ip_address("fe80::250")


def mac_of(number: int, card: int = 1) -> MacAddress:
    return MacAddress(bytes((2, card - 1, 0, 0)) + number.to_bytes(2, "big"))


def interface_of(number: int, card: int = 1) -> Interface:
    """Return a node's card. All nodes' cards of one number are on one segment."""
    return Interface(
        index=card,
        name=f"eth{card - 1}",
        mac=mac_of(number, card),
        link_local=IPv6Address(f"fe80::{card - 1}:{number}"),
        has_arp=True,
        has_ndp=True,
    )


def question_of_client(ip: IPAddress, client: IPAddress = CLIENT_IP) -> bytes:
    """Return the frame by which the client asks for an address, from `client` if it can."""
    if ip.version == 4:
        packet = ArpPacket(BROADCAST, CLIENT, 1, CLIENT, client.packed, bytes(6), ip.packed)
        return encode_arp(packet)
    group = solicited_node_group(ip.packed)
    mac = b"\x33\x33" + group[12:]
    return encode_nd(
        NdMessage(
            destination_mac=mac,
            source_mac=CLIENT,
            source=(client if client.version == 6 else CLIENT_IP6).packed,
            destination=group,
            is_solicitation=True,
            flags=0,
            target=ip.packed,
            link_layer=CLIENT,
        )
    )
