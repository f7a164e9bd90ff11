"""Undoes the service proxy's choice of some Pods for new connections. Needs `NET_ADMIN`.

A rule drops a connection's first packet before conntrack has confirmed the choice, after the
firewall has admitted it. A copy with the original destination enters the node again on the same
interface. So it meets the same source ranges, firewall and policies, and the proxy chooses anew.

The copy crosses a veth pair, which clears its conntrack state. If the kernel lacks a part of that
way, the packet is only dropped, and the client's retransmission gets the new choice.
"""

from __future__ import annotations

import socket
import struct
import threading
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.connections import HOP_NETWORKS
from ferrolb.model import MacAddress
from ferrolb.platform.net import links
from ferrolb.platform.net import nftables as nft
from ferrolb.platform.net.nfnetlink import attribute
from ferrolb.platform.net.nftables import Base, Header, Hook, Is
from ferrolb.platform.net.owned_tables import OwnedTables

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ferrolb.model import IPAddress

LEASE_S: Final = 4
"""Seconds until the rules of a speaker that has ended or hangs expire."""

MAX_INTERFACES: Final = 8

_HOP_LIMITS: Final = range(8, 32)
"""A copy's hop limit is at most the last and above the first, so it enters at most 24 times."""

_PRIORITY: Final = 300
"""After the firewalls and the network policies."""

_MAC: Final = MacAddress(b"\x02\0\0\0\x97\x47")
_IPS_CONFIRMED: Final = 0x8
_VETH_INFO_PEER: Final = 1


class Steering(NamedTuple):
    """Which Pods get no new connections."""

    pairs: frozenset[tuple[IPAddress, IPAddress]]
    """Each has a Service's address, and that of one of its Pods."""
    interfaces: Mapping[int, str]
    """By index, where clients' packets arrive."""


class SteeringRules:
    """Writes the tables `ferrolb-steering`. It raises what `OwnedTables` raises."""

    def __init__(self) -> None:
        self._tables = OwnedTables("ferrolb-steering")
        self._lock = threading.Lock()  # a cancelled write goes on in its thread
        self._versions: set[int] = set()
        self._entrances: list[int] | None = None
        self._devices: list[int] = []  # for each entrance; 0 if it has no veth pair
        self.redirected = 0
        """How often the proxy's choice has been undone, up to the latest write."""

    def write(self, wanted: Steering) -> None:
        """Install the rules for `LEASE_S`; without pairs, remove them and the veths. May block."""
        with self._lock:
            versions = {ip.version for ip, _ in wanted.pairs}
            entrances = sorted(wanted.interfaces)[:MAX_INTERFACES] if versions else []
            rules = (nft.read_rules(*self._tables.locate(each)) for each in self._versions)
            self.redirected += sum(nft.counted(rule) for own in rules for rule in own)
            for version in nft.FAMILIES.keys() if self._entrances is None else self._versions:
                if version not in versions:
                    self._tables.remove(version)
            self._versions = versions
            if entrances != self._entrances:
                self._devices = [*_connect(entrances)]
                self._entrances = entrances
            for version in versions:
                fill = partial(self._fill, wanted, version)
                self._tables.write(version, *(partial(fill, copy) for copy in (_dup, _tee, None)))

    def _fill(
        self,
        wanted: Steering,
        version: int,
        copy: Callable[[bytes, int, int], bytes] | None,
        table: nft.Transaction,
    ) -> None:
        family = nft.FAMILIES[version]
        pairs = {ip.packed + pod.packed: b"" for ip, pod in wanted.pairs if ip.version == version}
        key = nft.concatenation(family.address, family.address)
        table.set("dead", pairs, key=key, timeout_s=LEASE_S)
        hop_limit = nft.payload(Header.NETWORK, family.hop_limit_at, 1)
        is_high = hop_limit + nft.compare(Is.ABOVE, bytes([_HOP_LIMITS.stop]))
        restore = nft.original_destination(family) + nft.set_destination(family)
        ports = (
            nft.has_protocol(protocol) + nft.original_port() + nft.set_port(protocol) + restore
            for protocol in (socket.IPPROTO_TCP, socket.IPPROTO_UDP)
        )
        may_hop = hop_limit + nft.compare(Is.ABOVE, bytes([_HOP_LIMITS.start]))
        is_restored = nft.destination(family) + nft.member("addresses")
        addresses = {ip.packed: b"" for ip, _ in wanted.pairs if ip.version == version}
        table.set("addresses", addresses, key=family.address, timeout_s=LEASE_S)
        rules = [nft.counter(0), is_high + nft.set_hop_limit(family, _HOP_LIMITS.stop), *ports]
        arrivals = [
            nft.arrives_on_name(wanted.interfaces[index]) for index in self._entrances or ()
        ]
        for slot, (arrives, device) in enumerate(zip(arrivals, self._devices, strict=True)):
            if copy and device:
                send = copy(HOP_NETWORKS[version][1].packed, slot, device)
                rules.append(arrives + is_restored + may_hop + send)
        table.chain("again", [*rules, nft.drop()])
        is_first = nft.conntrack_status() + nft.mask(struct.pack("=I", _IPS_CONFIRMED))
        is_first += nft.compare(Is.EQUAL, bytes(4))
        pod = nft.destination(family, register=nft.register_at(family.address.size))
        is_dead = is_first + nft.original_destination(family) + pod + nft.member("dead")
        base = Base("filter", Hook.FORWARD, _PRIORITY)
        table.chain("forward", [each + is_dead + nft.goto("again") for each in arrivals], base=base)


def _dup(hop: bytes, _slot: int, device: int) -> bytes:
    return nft.constant(hop) + nft.load_interface(device) + nft.duplicate()


def _tee(hop: bytes, slot: int, _device: int) -> bytes:
    return nft.tee(hop, _names(slot)[0])


def _names(slot: int) -> tuple[str, str]:
    return f"ferrolb-o{slot}", f"ferrolb-i{slot}"


def _connect(entrances: list[int]) -> Iterator[int]:
    """Replace the veth pairs, and yield the interface that leads to each entrance; 0 if none."""
    for slot in range(MAX_INTERFACES):
        links.delete_link(_names(slot)[0])
    for slot, entrance in enumerate(entrances):
        try:
            yield _add_pair(slot, entrance)
        except OSError:
            yield 0


def _add_pair(slot: int, entrance: int) -> int:
    own, peer = (links.describe_link(name, _MAC) for name in _names(slot))
    links.add_link(own, "veth", attribute(_VETH_INFO_PEER, peer))
    out, back = (links.read_link(name).index for name in _names(slot))
    links.redirect(back, macs=_MAC + _MAC, versions=nft.FAMILIES, to=entrance)
    links.bring_up(back)
    links.bring_up(out)
    with suppress(OSError):  # the node has no IPv6
        links.add_route(out, HOP_NETWORKS[6])
    return out
