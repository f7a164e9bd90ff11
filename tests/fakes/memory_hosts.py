"""Hosts in memory: their interfaces, ports and kernel settings, and the cables between them."""

import asyncio
from collections import Counter, defaultdict
from contextvars import Context, ContextVar
from ipaddress import ip_address, ip_interface

from tests.fakes.memory_clients import Access

from ferrolb.platform import clock
from ferrolb.platform.net import KUBELET_PORT, KernelInterface
from ferrolb.platform.netlink import AddressMessage
from ferrolb.protocols.arp_ndp import ArpPacket, NdMessage, decode_nd, encode_arp, encode_nd
from ferrolb.protocols.arp_ndp.constants import FLAG_SOLICITED

DELAY_S = 0.0002
GATEWAY = ip_address("10.0.255.254")
GATEWAY_MAC = bytes.fromhex("02ee00000001")
ARP = b"\x08\x06"
REQUEST, REPLY = 1, 2

HOST: ContextVar[Host] = ContextVar("host")
"""Where the calling program runs."""


def read_arp(frame):
    """Return an ARP frame's operation, the sender's MAC and address, and the target's address."""
    return frame[21], frame[22:28], ip_address(frame[28:32]), ip_address(frame[38:42])


def _advertisement(asked, mac):
    """Return a kernel's answer to a neighbour solicitation."""
    return encode_nd(
        NdMessage(
            destination_mac=asked.source_mac,
            source_mac=mac,
            source=asked.target,
            destination=asked.source,
            is_solicitation=False,
            flags=FLAG_SOLICITED,
            target=asked.target,
            link_layer=mac,
        )
    )


class Host:
    def __init__(self, network, name):  # noqa: PLR0915 - one for each setting
        self.network = network
        self.name = name
        self.number = int(name[1:])
        self.api = Access(network.server)
        self.calls = defaultdict(list)
        """When its program has asked the kernel or another host, by question."""
        self.packets = Counter()
        """The pings, connections, probes and datagrams that it has sent, by destination."""
        # What a test may change
        self.is_cut = False
        """No packet passes, although the interfaces have a carrier."""
        self.blocked_ports = set()
        """The same for the interfaces with these names."""
        self.blocked_hosts = set()
        """Its firewall drops the IP packets from and to these hosts, but no ARP or NDP."""
        self.is_killed = False
        """Its program reaches nobody, but the kernel answers."""
        self.awaits_arp = False
        """Its kernel holds back what it sends, until another node asks for its MAC address."""
        self.drops_gossip = False
        self.gossip_delay_s = DELAY_S
        """How long the gossip of the others takes to reach it."""
        self.forwards = True
        self.passes_probes = True
        self.unserved = set()
        """The Service addresses for which its proxy reaches no Pod."""
        self.has_pod_routes = True
        self.has_proxy = True
        self.has_healthy_proxy = True
        self.has_net_admin = True
        self.rp_filter = 0
        self.proxy_mode = "nftables"
        self.drops_tunnel = False
        self.ports = {KUBELET_PORT}
        self.refused_sockets = set()
        """The names of interfaces on which no packet socket can be opened."""
        self.foreign_sockets = frozenset()
        self.connections = Counter()
        # What its program has opened or written
        self.sockets = []
        self.rules = {}
        self.monitor = self.gossip = self.streams = self.bfd = None
        self.health = self.registry = self.webhooks = self.bgp_status = self.bgp_listener = None
        self.interfaces = {}
        self.segments = {}
        self._indexes = {}

    def note(self, question):
        self.calls[question].append(clock.now())

    def set_interfaces(self, by_name):
        """Each may have `addresses`, a `segment` other than its name, and `KernelInterface`'s."""
        made = [self._interface(name, **fields) for name, fields in by_name.items()]
        self.interfaces = {interface.index: interface for interface in made}
        if self.monitor:
            self.monitor.report()

    def _interface(self, name, addresses=(), segment="", *, has_link_local=True, **fields):
        index = self._indexes.setdefault(name, len(self._indexes) + 1)
        self.segments[index] = segment or name
        own = [ip_interface(text) for text in addresses]
        return KernelInterface(
            index=index,
            name=name,
            mac=fields.pop("mac", bytes([2, 0, 0, 0, index, self.number])),
            link_local=ip_address(f"fe80::{index}:{self.number}") if has_link_local else None,
            addresses=tuple(one.ip for one in own),
            subnets=frozenset(one.network for one in own if one.network.num_addresses > 1),
            assigned=tuple(
                AddressMessage(index=index, address=one.ip, prefix_length=one.network.prefixlen)
                for one in own
            ),
            **{"is_up": True, "has_carrier": True, "is_broadcast": True, **fields},
        )

    def plugged(self):
        linked = (one for one in self.interfaces.values() if one.has_carrier and not self.is_cut)
        return [one for one in linked if one.name not in self.blocked_ports]

    def reach_router(self, ip):
        """Return the router that gets this host's packets to an address, if any."""
        is_reached = ip in self.network.strangers and self.plugged()
        return self.network.routers.get(ip) if is_reached else None

    def tunnel_to(self, end):
        """Return the host whose rules get this one's packets to an end of the tunnel, if any."""
        own, other = self.rules.get("connections"), self._reach_by_kernel(end.ip)
        if not (own and other) or end not in own.ends or self.drops_tunnel or other.drops_tunnel:
            return None
        theirs = other.rules.get("connections")
        return other if theirs and theirs.own == end else None

    def reach(self, ip):
        """Return the host that gets its program's packets to an address, if any."""
        return None if self.is_killed else self._reach_by_kernel(ip)

    def _reach_by_kernel(self, ip):
        if self.awaits_arp or not self.plugged():
            return None
        for one in self.interfaces.values() if self.blocked_ports else ():
            if one.name in self.blocked_ports and any(ip in subnet for subnet in one.subnets):
                return None
        for host in self.network.hosts.values():
            if any(ip in interface.addresses for interface in host.plugged()):
                return None if host in self.blocked_hosts else host
        return None


class Network:
    def __init__(self, server):
        self.server = server
        self.hosts = {}
        self.routers = {}
        self.strangers = {GATEWAY: GATEWAY_MAC}
        """Other machines on the segment eth0, which answer ARP and NDP."""
        self.strangers_on = defaultdict(dict, eth0=self.strangers)
        """The same for each segment."""
        self.closed_pods = set()
        self.pod_delay_s = lambda _ip, _port: 0.0
        """How long a Pod takes to accept a connection that begins now."""
        self.frames = []
        """When each was sent, the host's name, and the frame."""

    def host(self, name):
        if name not in self.hosts:
            self.hosts[name] = Host(self, name)
        return self.hosts[name]

    def interfaces(self):
        return [(host, one) for host in self.hosts.values() for one in host.plugged()]

    def carry(self, segment, frame, *, sender=None):
        """The frame belongs to no host, and so arrives even if its sender is paused."""
        loop = asyncio.get_running_loop()
        loop.call_later(DELAY_S, self._deliver, segment, frame, sender, context=Context())

    def _deliver(self, segment, frame, sender):
        kernels = dict(self.strangers_on[segment])
        for host, interface in self.interfaces():
            is_addressed = frame[0] & 1 or frame[:6] == interface.mac
            if is_addressed and host.segments[interface.index] == segment and interface != sender:
                kernels |= dict.fromkeys(interface.addresses, interface.mac)
                kernels[interface.link_local] = interface.mac
                for sock in host.sockets:
                    if sock.index == interface.index and sock.is_arp == (frame[12:14] == ARP):
                        sock.deliver(frame)
        if frame[12:14] == ARP:
            operation, asker, source, target = read_arp(frame)
            if operation == REQUEST and source != target and (mac := kernels.get(target)):
                reply = ArpPacket(asker, mac, REPLY, mac, target.packed, asker, source.packed)
                self.carry(segment, encode_arp(reply))
                for host, interface in self.interfaces():
                    host.awaits_arp &= interface.mac != mac or source.is_unspecified
        elif (asked := decode_nd(frame)).is_solicitation and (
            mac := kernels.get(ip_address(asked.target))
        ):
            self.carry(segment, _advertisement(asked, mac))
