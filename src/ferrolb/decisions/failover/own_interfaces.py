"""Tracks this node's interfaces, and whether those that have lost their carrier work again.

A link that regains its carrier may not work yet: with spanning tree or LACP, the switch forwards
only many seconds later. And other nodes may have taken over its addresses meanwhile. So an
interface that has lost its carrier is *muted*: it sends no ARP or NDP replies or announcements
until it is connected again and this speaker has learned which node now owns each address.

Interfaces that are stacked on each other count as connected, and are muted, together.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.model import is_virtual_router
from ferrolb.protocols.records import answering_interfaces

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.failover.dependencies import ProbeTarget
    from ferrolb.decisions.failover.known_hosts import KnownHosts
    from ferrolb.decisions.liveness import EchoTarget
    from ferrolb.model import InterfaceRule, IPAddress, MacAddress
    from ferrolb.protocols.records import NodeInterface

RETURN_S: Final = 60.0
"""An interface whose carrier has returned counts as connected after so long, even if no host has
answered. Classic spanning tree takes up to 50 s."""

CATCH_UP_S: Final = 2.0
"""Longest time that a reconnected interface stays muted to learn who owns each address now.

The other speakers, which would tell it, may be gone.
"""

MAX_LOST: Final = 64
"""The most interfaces that are remembered after losing carrier; those of Pods never return."""


class OwnInterfaces:
    """Tracks this node's interfaces, and keeps ARP and NDP off those that lost their carrier.

    `now` is monotonic seconds.
    """

    def __init__(self, hosts: KnownHosts) -> None:
        self._hosts = hosts
        self.by_name: dict[str, NodeInterface] = {}
        # An interface passes through these three in order: no carrier, under test, catching up.
        self._lost: dict[str, MacAddress] = {}
        self._returned_at: dict[str, float] = {}
        self._muted_until: dict[str, float] = {}
        self._heard: set[str] = set()  # those under test through which a host was heard

    def set_interfaces(
        self, interfaces: Iterable[NodeInterface], gateways: Mapping[str, IPAddress], *, now: float
    ) -> None:
        """Update the interfaces that have a carrier, and note which have lost or regained it.

        `gateways` maps interface names to the addresses of their gateways.
        """
        connected = self.by_name.keys() - self.muted
        before = self.published()
        self.by_name = {interface.name: interface for interface in interfaces}
        self._hosts.gateways = gateways
        replaced = set()
        for name in self._lost.keys() & self.by_name:
            if self._lost[name] != self.by_name[name].mac:  # a new one, which may lead elsewhere
                replaced.add(name)
            if not any(twin.name in connected for twin in self._twins(name)):
                self._returned_at[name] = now
        lost = self._lost | {interface.name: interface.mac for interface in before}
        still_lost = [(name, mac) for name, mac in lost.items() if name not in self.by_name]
        self._lost = dict(still_lost[-MAX_LOST:])
        self._returned_at = {
            name: at for name, at in sorted(self._returned_at.items()) if name in self.by_name
        }
        self._hosts.keep_clients({*self.by_name, *lost} - replaced)

    def on_client(self, interface: str, ip: IPAddress, *, now: float) -> bool:
        """Remember the sender of an ARP or NDP request as a host to probe on this interface.

        Return True if it is the interface's first known client, or if the request proves that the
        interface is connected after regaining its carrier.
        """
        is_first = not self._hosts.has_client(interface)
        self._hosts.on_client(interface, ip, now=now)
        if interface in self._returned_at:
            self._heard.add(interface)
        return is_first or interface in self._heard

    def on_echo_reply(self, ip: IPAddress) -> bool:
        """Note a node's reply; return whether it proves that a returned interface is connected."""
        self._heard |= {name for name in self._returned_at if self.by_name[name].address_beside(ip)}
        return bool(self._heard)

    def published(self) -> tuple[NodeInterface, ...]:
        """Return the interfaces that this speaker describes to the other speakers.

        Each has an IP address, has received a client's ARP or NDP request, or shares its segment
        with another interface of this node.
        """
        interfaces = self.by_name.values()
        return tuple(
            interface
            for interface in interfaces
            if interface.addresses or interface.group or self._hosts.has_client(interface.name)
        )

    def admitted(self, rule: InterfaceRule, *ips: IPAddress) -> list[NodeInterface]:
        """Return the interfaces through which this node would answer for any of these addresses."""
        interfaces = (
            interface
            for ip in ips
            for interface in answering_interfaces(self.by_name.values(), rule, ip)
        )
        distinct = {interface.name: interface for interface in interfaces}
        return list(distinct.values())

    def pending_probes(self, *, now: float) -> list[ProbeTarget | EchoTarget]:
        """Return the probes that test whether interfaces are connected after regaining carrier."""
        targets: dict[str, list[ProbeTarget | EchoTarget]] = {}
        for name, since in self._returned_at.items():
            if name in self._heard or name != self._asker(name):
                continue
            inquiry = self._hosts.ask_gateway(self.by_name[name], since=since)
            if inquiry.probes and not inquiry.is_answered and now < since + RETURN_S:
                targets[name] = inquiry.probes
        self._heard.clear()
        self._muted_until = {name: at for name, at in self._muted_until.items() if now < at}
        connected = self._returned_at.keys() - targets
        self._muted_until |= dict.fromkeys(connected, now + CATCH_UP_S)
        self._returned_at = {name: self._returned_at[name] for name in targets}
        return [target for asked in targets.values() for target in asked]

    @property
    def muted(self) -> frozenset[str]:
        """The interfaces that must send no ARP or NDP replies or announcements.

        They have lost their carrier. After it returns, they stay muted while their connectivity is
        tested, and while this speaker learns which node now owns each address.
        """
        waiting = (*self._returned_at, *self._muted_until)
        twins = (twin.name for name in waiting for twin in self._twins(name))
        return frozenset((*self._lost, *waiting, *twins))

    @property
    def is_catching_up(self) -> bool:
        """Whether a reconnected interface is muted until the current address owners are known."""
        return bool(self._muted_until)

    def on_caught_up(self) -> None:
        """Unmute reconnected interfaces, since another speaker has sent the current owners."""
        self._muted_until.clear()

    def next_deadline(self) -> float:
        """Return when a reconnected interface's connectivity test or wait for owners times out."""
        unanswered = min(self._returned_at.values(), default=inf) + RETURN_S
        return min((unanswered, *self._muted_until.values()))

    def _twins(self, name: str) -> list[NodeInterface]:
        """Return the working interfaces on the segment of this one, the preferred one first."""
        group = self.by_name[name].group if name in self.by_name else 0
        return [
            interface
            for interface in self.by_name.values()
            if interface.name == name or (group and interface.group == group)
        ]

    def _asker(self, name: str) -> str | None:
        """Return which of several stacked interfaces tests connectivity after carrier returns."""
        twins = (twin for twin in self._twins(name) if twin.name in self._returned_at)
        return next((twin.name for twin in twins if not is_virtual_router(twin.mac)), None)
