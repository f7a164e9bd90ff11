"""The nftables table that guards the tunnel, and passes packets through it.

| base chain | job |
|---|---|
| `input` | hands the tunnel's datagrams from the gossip's port to the interface |
| `gate` | admits from the tunnel only what belongs to an open connection; sends replies on |
| `bounce` | sends probes back |
| `marking`, `unmarking` | let IPv6 packets from the tunnel pass firewalld's reverse path filter |
| `prerouting` | passes on the packets of unknown connections |
| `output`, `postrouting` | send this node's replies to the node that announces the address |

Nothing here can open a connection, or reach a program on the node. No rule names an interface by
its index, so a firewall's saved rule set also loads at boot. Every set expires, and then the rules
affect no packet outside the tunnel.
"""

from __future__ import annotations

import socket
import struct
from ipaddress import ip_address
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.connections import LEASE_S
from ferrolb.platform.net import nftables as nft
from ferrolb.platform.net.nftables import Base, Family, Header, Hook, Is, Meta
from ferrolb.platform.net.tunnel import (
    PROBE_PROTOCOL,
    REVERSE_RULE,
    TUNNEL,
    TUNNEL_PORT,
    UNDERLAY,
    vxlan_header,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.connections import Hops, Passing
    from ferrolb.model import IPAddress

_GATE_PRIORITY: Final = -450
"""Before reassembly and conntrack, which must not see the replies of other nodes' connections."""

_PRIORITY: Final = -140
"""After conntrack (-200), before the proxy's filters (-110) and NAT (-100)."""

_LATE_PRIORITY: Final = 300
"""After NAT and the firewalls, so that probes meet their reverse path filters too."""

_AROUND_FIREWALLD: Final = {"marking": 9, "unmarking": 11}

_LOOPBACK: Final = {4: ip_address("127.0.0.1"), 6: ip_address("::1")}
_TCP_LOOSE: Final = Path("/proc/sys/net/netfilter/nf_conntrack_tcp_loose")

_FIN, _SYN, _RST = 0x01, 0x02, 0x04
_CT_STATE_INVALID, _CT_STATE_NEW, _CT_STATE_UNTRACKED = 0x1, 0x8, 0x40
_IPS_DST_NAT: Final = 0x20
_TCP_FLAGS_AT: Final = 13
_UDP_HEADER_BYTES: Final = 8


class Means(NamedTuple):
    """Which optional nftables features a kernel has."""

    has_dup: bool
    """Whether it has `dup`, which copies a packet to another host.

    Talos has only iptables' TEE target. That cannot look up the destination in a map, and so needs
    one rule for each destination node.
    """
    has_reset: bool
    """Whether nftables can send a TCP reset (`reject`) in prerouting, as from Linux 5.9 on."""


MEANS: Final = tuple(Means(dup, reset) for dup in (True, False) for reset in (True, False))


class PassingTable(NamedTuple):
    """The contents of one IP version's table."""

    passing: Passing
    version: int
    device: int
    """The index of the tunnel's interface."""
    has_seen_traffic: bool

    def fill(self, means: Means, table: nft.Transaction) -> None:
        """Add the sets and chains."""
        chains = _Chains(self, means, table)
        chains.add_set("addresses", self.passing.addresses)
        chains.add_set("carried", self.passing.carried)
        chains.add_requests()
        chains.add_probes()
        chains.add_input()
        if self.version == REVERSE_RULE.version:
            chains.add_marks()
        chains.add_gate(chains.add_replies())


class _Chains:
    """Builds the chains, each before those that lead to it."""

    def __init__(self, contents: PassingTable, means: Means, table: nft.Transaction) -> None:
        self._passing, self._version, self._device, self._has_seen_traffic = contents
        self._means = means
        self._table = table
        self._family = family = nft.FAMILIES[self._version]
        self._to = nft.destination(family)
        self._is_tcp = nft.has_protocol(socket.IPPROTO_TCP)
        self._is_running = self._is_tcp + tcp_flags(_SYN, Is.EQUAL)
        self._is_ours = self._to + nft.member("addresses")
        self._is_from_node = nft.arrives_on_name(TUNNEL)
        self._is_probe = nft.has_protocol(PROBE_PROTOCOL) + nft.may_hop(family)
        # every node gets a flooded frame, and each would pass it on
        is_host = bytes([socket.PACKET_HOST])
        self._is_flooded = nft.meta(Meta.PACKET_TYPE) + nft.compare(Is.UNEQUAL, is_host)

    def add_set(self, name: str, ips: Iterable[IPAddress]) -> None:
        own = {ip.packed: b"" for ip in ips if ip.version == self._version}
        self._table.set(name, own, key=self._family.address, timeout_s=LEASE_S)

    def add_requests(self) -> None:
        table, passing = self._table, self._passing
        # without a reset, the proxy takes the packet to a Pod, which sends one
        refusal = nft.reset() if self._means.has_reset else _state(_CT_STATE_NEW) + nft.accept()
        onward = self._sends("onward", passing.onward, self._to)
        table.chain("passed", [*onward, self._is_tcp + refusal, nft.drop()])
        first = self._sends("first", passing.first, self._to)
        is_passed = self._is_from_node + nft.goto("passed")
        table.chain("unknown", [self._is_flooded + nft.accept(), is_passed, *first])
        table.chain("seen", [nft.counter(int(self._has_seen_traffic))])
        is_unknown = _unknown_packets(self._family)
        rules = [match + self._is_ours + nft.goto("unknown") for match in is_unknown]
        if not self._has_seen_traffic:
            is_translated = nft.conntrack_status() + _match_bit(_IPS_DST_NAT)
            rules.append(is_translated + self._is_ours + nft.goto("seen"))
        table.chain("prerouting", rules, base=Base("filter", Hook.PREROUTING, _PRIORITY))

    def add_probes(self) -> None:
        senders = {end.hop(self._version): end for end in self._passing.ends}
        self._table.chain("probe", [*self._sends("probe", senders, self._to), nft.drop()])
        rule = self._is_from_node + self._is_probe + nft.goto("probe")
        self._table.chain("bounce", [rule], base=Base("filter", Hook.PREROUTING, _LATE_PRIORITY))

    def add_marks(self) -> None:
        flip = self._is_from_node + nft.set_packet_mark(REVERSE_RULE.mark, 0)
        for name, priority in _AROUND_FIREWALLD.items():
            self._table.chain(name, [flip], base=Base("filter", Hook.PREROUTING, priority))

    def add_input(self) -> None:
        own = self._passing.own
        self.add_set("own", (own.ip, own.ipv4))
        header = vxlan_header(own)
        is_tunnel = (
            nft.has_protocol(socket.IPPROTO_UDP)
            + nft.has(Header.TRANSPORT, nft.PORT.size, self._passing.port.to_bytes(2))
            + nft.has(Header.TRANSPORT, _UDP_HEADER_BYTES, header)
            + self._to
            + nft.member("own")
        )
        port = nft.constant(TUNNEL_PORT.to_bytes(2)) + nft.set_port(socket.IPPROTO_UDP)
        rules = [is_tunnel + port + nft.accept(), nft.arrives_on_name(UNDERLAY) + nft.drop()]
        self._table.chain("input", rules, base=Base("filter", Hook.INPUT, _LATE_PRIORITY))

    def add_replies(self) -> list[bytes]:
        """Add the chains that only a node with former addresses needs; return the gate's rule.

        A SYN-ACK leaves directly, since the network has just delivered its SYN to this node.
        Dropping the reply of a program on this node would fail its sends. So such a reply is first
        routed to the loopback address, and gets its destination back when it arrives there.
        """
        table, family, back = self._table, self._family, self._passing.back
        if not any(ip.version == self._version for ip in back):
            return []
        self.add_set("former", back)
        table.chain("back", self._sends("back", back, nft.source(family)))
        loopback = nft.constant(_LOOPBACK[self._version].packed)
        is_reply = nft.has_direction(is_reply=True) + nft.original_destination(family)
        detour = nft.member("former") + loopback + nft.set_destination(family)
        self.add_set("node", self._passing.own_ips)
        is_for_node = self._to + nft.member("node") + nft.accept()
        table.chain("local", [is_for_node, self._is_running + is_reply + detour])
        is_tracked = nft.conntrack_state() + _match_bit(_CT_STATE_UNTRACKED, Is.EQUAL)
        is_former = self._is_running + nft.source(family) + nft.member("former")
        table.chain("leaving", [is_tracked + is_former + nft.goto("back")])
        exits = [*map(nft.leaves_on_name, sorted(self._passing.exits))]
        # a reply whose destination NAT has just changed still shows its first interface
        rules = [each + nft.goto("local") for each in (*exits, nft.leaves_on_name("lo"))]
        table.chain("output", rules, base=Base("route", Hook.OUTPUT, _LATE_PRIORITY))
        rules = [each + nft.goto("leaving") for each in exits]
        table.chain("postrouting", rules, base=Base("filter", Hook.POSTROUTING, _LATE_PRIORITY))
        is_looped = self._to + nft.compare(Is.EQUAL, _LOOPBACK[self._version].packed)
        restore = nft.original_source(family) + nft.set_destination(family)
        return [nft.arrives_on_name("lo") + is_looped + is_former + restore + nft.goto("back")]

    def add_gate(self, further: list[bytes]) -> None:
        family = self._family
        # a copy does not depend on the firewall's rules for forwarding
        copied = self._to + nft.duplicate_by_route() + nft.drop()
        relay = copied if self._means.has_dup else nft.untracked() + nft.accept()
        is_reply = nft.source(family) + nft.member("addresses") + nft.may_hop(family)
        admitted = [
            self._is_flooded + nft.drop(),
            self._is_running + self._is_ours + nft.accept(),
            nft.is_icmp(family, family.too_big) + self._is_ours + nft.accept(),
            self._is_running + is_reply + relay,
            self._is_probe + nft.accept(),
            nft.drop(),
        ]
        self._table.chain("tunnel", admitted)
        self._table.chain("underlay", [self._to + nft.member("own") + nft.accept(), nft.drop()])
        rules = [self._is_from_node + nft.goto("tunnel"), *further]
        if self._passing.own.ip.version == 6:
            rules.append(nft.arrives_on_name(UNDERLAY) + nft.goto("underlay"))
        self._table.chain("gate", rules, base=Base("filter", Hook.PREROUTING, _GATE_PRIORITY))

    def _sends(self, name: str, ends: Hops, key: bytes) -> list[bytes]:
        """Add sets, and return the rules that send a packet to the hop of the address `key`."""
        version, address = self._version, self._family.address
        may_hop = nft.may_hop(self._family) + key
        hops = {end: end.hop(version).packed for end in set(ends.values())}
        own = {ip: hops[end] for ip, end in ends.items() if ip.version == version}
        if self._means.has_dup:
            elements = {ip.packed: hop for ip, hop in own.items()}
            self._table.set(f"{name}-node", elements, key=address, value=address, timeout_s=LEASE_S)
            hop = nft.mapped(f"{name}-node", register=1) + nft.load_interface(self._device)
            return [may_hop + hop + nft.duplicate() + nft.drop()]
        # without a hop, a rule that matches nothing shows whether the kernel has TEE
        by_hop: dict[bytes, list[IPAddress]] = {} if own else {b"\xff": []}
        for ip, hop in own.items():
            by_hop.setdefault(hop, []).append(ip)
        rules = []
        for number, (hop, ips) in enumerate(by_hop.items()):
            self.add_set(f"{name}-hop{number}", ips)
            copy = nft.member(f"{name}-hop{number}") + nft.tee(hop, TUNNEL)
            rules.append(may_hop + copy + nft.drop())
        return rules


def _unknown_packets(family: Family) -> list[bytes]:
    """Return the nftables matches for packets of connections that conntrack does not know.

    Conntrack classifies such a packet as NEW, or as INVALID if it is a FIN, a reset or an ICMP
    error. Other INVALID packets are not matched: they may be out-of-window packets of a known
    connection, which another node would answer with a reset. The exception is
    `nf_conntrack_tcp_loose=0`: then all unknown mid-connection packets are INVALID, and must match.
    """
    tcp = nft.has_protocol(socket.IPPROTO_TCP)
    is_running = tcp + tcp_flags(_SYN, Is.EQUAL)
    is_last = tcp + tcp_flags(_FIN | _RST, Is.UNEQUAL)
    return [
        _state(_CT_STATE_NEW) + is_running,
        _state(_CT_STATE_INVALID) + (is_last if _adopts_connections() else is_running),
        _state(_CT_STATE_INVALID) + nft.is_icmp(family, family.too_big),
    ]


def _adopts_connections() -> bool:
    try:
        return _TCP_LOOSE.read_text().strip() != "0"
    except OSError:  # conntrack is not loaded yet, and will have its default
        return True


def _state(bit: int) -> bytes:
    return nft.conntrack_state() + _match_bit(bit)


def _match_bit(bit: int, to_zero: Is = Is.UNEQUAL) -> bytes:
    return nft.mask(struct.pack("=I", bit)) + nft.compare(to_zero, bytes(4))


def tcp_flags(flags: int, to_zero: Is) -> bytes:
    """Match by whether a TCP segment has any of these flags."""
    loaded = nft.payload(Header.TRANSPORT, _TCP_FLAGS_AT, 1) + nft.mask(bytes([flags]))
    return loaded + nft.compare(to_zero, b"\0")
