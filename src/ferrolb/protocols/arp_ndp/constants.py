"""Numbers of Ethernet, ARP, IPv6 and Neighbor Discovery."""

from __future__ import annotations

from typing import Final

from ferrolb.model import MacAddress

ETH_ALEN: Final = 6
SOURCE_MAC_FIELD: Final = slice(6, 12)
ETHERTYPE_FIELD: Final = slice(12, 14)

ETHERTYPE_ARP: Final = b"\x08\x06"
ETHERTYPE_IPV6: Final = b"\x86\xdd"

BROADCAST: Final = MacAddress(b"\xff" * ETH_ALEN)
NO_MAC: Final = MacAddress(bytes(ETH_ALEN))

MIN_FRAME_BYTES: Final = 60
"""Shortest Ethernet frame without its check sequence (IEEE 802.3); what is shorter gets padded."""

ARP_HEADER: Final = b"\x00\x01\x08\x00\x06\x04"
"""Ethernet, IPv4, addresses of 6 and 4 bytes (RFC 826; IANA: hardware type 1)."""
ARP_REQUEST: Final = 1
ARP_REPLY: Final = 2
NO_ADDRESS: Final = bytes(4)
"""0.0.0.0, the sender IP address of an ARP probe (RFC 5227 section 1.1)."""

NEXT_HEADER_ICMPV6: Final = 58
HOP_LIMIT: Final = 255
"""The hop limit of NDP messages; it proves that they crossed no router (RFC 4861 section 7.1)."""

NEIGHBOR_SOLICITATION: Final = 135
NEIGHBOR_ADVERTISEMENT: Final = 136
"""The ICMPv6 type of a Neighbor Advertisement (RFC 4861 section 4.4)."""

FLAG_SOLICITED: Final = 0x40
FLAG_OVERRIDE: Final = 0x20

OPTION_SOURCE_LINK_LAYER: Final = 1
OPTION_TARGET_LINK_LAYER: Final = 2
"""The type of the Target Link-Layer Address option (RFC 4861 section 4.6.1)."""

UNSPECIFIED: Final = bytes(16)
ALL_NODES: Final = bytes.fromhex("ff020000000000000000000000000001")
ALL_NODES_MAC: Final = MacAddress(bytes.fromhex("333300000001"))
SOLICITED_NODE_PREFIX: Final = bytes.fromhex("ff0200000000000000000001ff")
"""ff02::1:ff00:0/104 (RFC 4291 section 2.7.1); the last 24 bits are those of the address."""
SOLICITED_NODE_MAC_PREFIX: Final = bytes.fromhex("3333ff")
"""Start of a solicited-node group's MAC; the address's last 24 bits follow (RFC 2464 section 7)."""


def is_answerable(mac: bytes) -> bool:
    """Return whether a request may name this sender; firewall clusters name a multicast one."""
    return mac not in (NO_MAC, BROADCAST)


def is_unicast(mac: bytes) -> bool:
    """Return whether a MAC address is neither multicast nor all zeros."""
    return not mac[0] & 1 and mac != NO_MAC
