"""Sockets: packet sockets with filters, group memberships, rtnetlink, gossip transport, BGP, BFD.

Everything that touches the network besides HTTP is here. What the bytes mean is not: the machines
of `l2`, `gossip`, `bgp` and `bfd` decide that.
"""

from __future__ import annotations

from ferrolb.net.address import source_address
from ferrolb.net.answering import AnsweringLoop
from ferrolb.net.bfd.messages import MAX_BFD_SESSIONS, BfdPath, BfdReport, BfdStatus
from ferrolb.net.bfd.process import BfdProcess
from ferrolb.net.bgp import BgpNews, BgpSession, ConnectFailed
from ferrolb.net.bgp_listener import BgpListener
from ferrolb.net.bgp_socket import BgpEndpoint, BgpSocketError
from ferrolb.net.cipher import aes_gcm
from ferrolb.net.errors import (
    InterfaceGoneError,
    MissingCapabilityError,
    NetError,
    NetlinkError,
    PacketSocketError,
)
from ferrolb.net.frames import FrameDriver, FrameHealth, FrameObserver, SocketFailure
from ferrolb.net.gossip import GossipBindError, GossipDriver
from ferrolb.net.groups import GroupMemberships, GroupReport
from ferrolb.net.links import Link, interface_names, interfaces_down, interfaces_for
from ferrolb.net.monitor import LinkMonitor
from ferrolb.net.neighbours import addresses_of
from ferrolb.net.node_settings import is_wireless, read_rp_filter
from ferrolb.net.own_addresses import answered_by_kernel, answers_for_other_links, read_arp_ignore
from ferrolb.net.packet import (
    FrameKind,
    PacketSocket,
    PacketStatistics,
    SendResult,
    require_packet_sockets,
)
from ferrolb.net.rejoin import REJOIN_S, Rejoin
from ferrolb.net.router_discovery import DiscoverySocket
from ferrolb.net.service_proxy import HEALTH_PORT, find_proxy, is_proxy_healthy
from ferrolb.net.socket_table import ForeignSocket, foreign_sockets
from ferrolb.net.status_socket import NoStatusError, read_status, serve_status

__all__ = [
    "HEALTH_PORT",
    "MAX_BFD_SESSIONS",
    "REJOIN_S",
    "AnsweringLoop",
    "BfdPath",
    "BfdProcess",
    "BfdReport",
    "BfdStatus",
    "BgpEndpoint",
    "BgpListener",
    "BgpNews",
    "BgpSession",
    "BgpSocketError",
    "ConnectFailed",
    "DiscoverySocket",
    "ForeignSocket",
    "FrameDriver",
    "FrameHealth",
    "FrameKind",
    "FrameObserver",
    "GossipBindError",
    "GossipDriver",
    "GroupMemberships",
    "GroupReport",
    "InterfaceGoneError",
    "Link",
    "LinkMonitor",
    "MissingCapabilityError",
    "NetError",
    "NetlinkError",
    "NoStatusError",
    "PacketSocket",
    "PacketSocketError",
    "PacketStatistics",
    "Rejoin",
    "SendResult",
    "SocketFailure",
    "addresses_of",
    "aes_gcm",
    "answered_by_kernel",
    "answers_for_other_links",
    "find_proxy",
    "foreign_sockets",
    "interface_names",
    "interfaces_down",
    "interfaces_for",
    "is_proxy_healthy",
    "is_wireless",
    "read_arp_ignore",
    "read_rp_filter",
    "read_status",
    "require_packet_sockets",
    "serve_status",
    "source_address",
]
