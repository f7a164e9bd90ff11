"""The results of handling a received frame, and the type of an unsolicited frame."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from ipaddress import IPv6Address
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, MacAddress


class DropReason(StrEnum):
    """Why a frame that came in was not answered; the values are labels of a metric."""

    UNKNOWN_INTERFACE = "unknownInterface"
    """The frame arrived on an interface on which this node does not, or no longer, answer."""
    NO_RESPONDER = "noResponder"
    """The frame's protocol, ARP or NDP, is not answered on the interface that received it."""
    ETHERTYPE = "etherType"
    """Neither ARP nor IPv6."""
    TRUNCATED = "truncated"
    """The frame ends before a required field."""
    ARP_HEADER = "arpHeader"
    """Not ARP for IPv4 over Ethernet, or neither request nor reply."""
    IPV6_HEADER = "ipv6Header"
    """Not IPv6 with ICMPv6 as its direct payload, or from or to an impossible address."""
    HOP_LIMIT = "hopLimit"
    """The hop limit is below 255, so the packet has crossed a router."""
    MESSAGE_TYPE = "messageType"
    """ICMPv6, but no Neighbor Solicitation or Advertisement."""
    ICMP_CODE = "icmpCode"
    """The ICMPv6 code is not 0."""
    CHECKSUM = "checksum"
    """The ICMPv6 checksum is wrong."""
    TARGET = "target"
    """The target is a multicast address."""
    OPTION = "option"
    """An option of length 0, a truncated option, or a link-layer address that is invalid."""
    SENDER_MAC = "senderMac"
    """The sender's link-layer address is multicast or zero."""
    DUPLICATE_ADDRESS_PROBE = "duplicateAddressProbe"
    """A solicitation from `::` with a source address option, or not to the target's group."""
    SOLICITED_FLAG = "solicitedFlag"
    """A multicast Neighbor Advertisement with the Solicited flag, which requires unicast."""
    NO_SOURCE_LINK_LAYER = "noSourceLinkLayer"
    """A multicast Neighbor Solicitation without the source link-layer address option."""
    OWN_FRAME = "ownFrame"
    """Sent by this node itself."""
    ETHERNET_DESTINATION = "ethernetDestination"
    """Meant for another host."""
    NOT_ANNOUNCED = "notAnnounced"
    """The ARP or NDP request is for an address that this node does not announce."""
    NOT_MATCHING_INTERFACE = "notMatchingInterface"
    """This node announces the requested address, but not on the interface that was asked."""
    NOT_A_QUESTION = "notAQuestion"
    """An ARP reply or Neighbor Advertisement that is not about an address announced here."""
    STALE = "stale"
    """The frame may be outdated, and another node may already have answered it.

    It was queued while this process was paused, or while another node had the requested address.
    """
    REPEATED_CLAIM = "repeatedClaim"
    """Another host claims an address of ours, but such a claim has just been reported."""
    REPEATED_PROBE = "repeatedProbe"
    """An ARP probe from a host that has just had a reply, while the rate limit is near."""


class Reply(NamedTuple):
    """A frame to send through the interface on which the request arrived.

    It is a tuple because one is made for each request, and a frozen dataclass takes twice as long.
    """

    ip: IPAddress
    """The address that was asked for."""
    frame: bytes
    is_probe: bool = False
    """The request was a probe for the address's owner, not a client's address resolution."""


@dataclass(frozen=True, slots=True)
class Drop:
    """The frame gets no reply; the caller only counts the reason."""

    reason: DropReason


@dataclass(frozen=True, slots=True)
class Claimed:
    """Another host says by ARP or NDP that it has an address which this node announces.

    This applies only on interfaces where we announce the address, since another segment may use it
    too. The claim is reported, but the address is not defended: during a normal move, the old node
    answers until it sees the new node's first frame. If the frame is also an ARP request, it still
    gets a reply, unless this node is giving up the address.
    """

    ip: IPAddress
    mac: MacAddress
    reply: Reply | None = None
    """The ARP reply to send, if the frame that claims our address was also an ARP request."""
    is_answer: bool = False
    """The frame is only a reply to a request. A switch may send one even for a dead host (ARP
    suppression, RFC 9161), but it neither announces nor defends that host's address."""


type Outcome = Reply | Drop | Claimed

type Group = tuple[int, IPv6Address]
"""An NDP multicast membership: the interface's index and the solicited-node group."""


@dataclass(frozen=True, slots=True)
class Gratuitous:
    """An unsolicited frame about an address, and the index of the interface to send it on."""

    index: int
    ip: IPAddress
    frame: bytes
