"""Answers the question "does a known host answer on this interface?".

A host that does is a *witness*: it shows that this node is connected. A node needs one before a
takeover, after a carrier has returned, and in the forwarding check. The known hosts are the
gateway, the latest client, BGP routers and other nodes. `witnesses` weighs their answers.

An interface without an IPv4 address can only send ARP probes from 0.0.0.0. A host that is starting
takes a probe for its own address as a conflict, and gives the address up (RFC 5227 section 2.1.1).
So such probes never last.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.failover.dependencies import ProbeTarget
from ferrolb.decisions.liveness import Witness, Witnesses

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Set

    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.decisions.liveness import EchoTarget
    from ferrolb.model import IPAddress
    from ferrolb.protocols.records import NodeInterface

BRIEF_S: Final = 2.5
"""How long ARP probes from 0.0.0.0 go on after their cause, or after the host's own request."""


class Inquiry(NamedTuple):
    """The requests for some known hosts. They are sent while a decision depends on `probes`."""

    probes: list[ProbeTarget | EchoTarget]
    is_answered: bool
    is_pending: bool
    """Whether some host has not had its time to answer."""


class _Client(NamedTuple):
    ip: IPAddress
    asked_at: float


class KnownHosts:
    """Knows the hosts on this node's segments, and asks them. `now` is monotonic seconds."""

    def __init__(
        self, prober: Prober, *, neighbours: Callable[[NodeInterface], Iterable[EchoTarget]]
    ) -> None:
        """Create an empty list. `neighbours` yields the other nodes on an interface's segment."""
        self._prober = prober
        self._neighbours = neighbours
        self._clients: dict[str, _Client] = {}  # the last that has asked through each interface
        self.witnesses: Final = Witnesses()
        self.gateways: Mapping[str, IPAddress] = {}
        """The gateways, by interface name."""

    def on_client(self, interface: str, ip: IPAddress, *, now: float) -> None:
        """Remember the sender of an ARP or NDP request. The gateway displaces no other client."""
        known = self._clients.get(interface)
        if known is None or ip == known.ip or ip != self.gateways.get(interface):
            self._clients[interface] = _Client(ip, now)

    def has_client(self, interface: str) -> bool:
        """Return whether a client has asked through an interface."""
        return interface in self._clients

    def keep_clients(self, interfaces: Set[str]) -> None:
        """Forget the clients of all other interfaces."""
        self._clients = {name: each for name, each in self._clients.items() if name in interfaces}

    def on_segment(self, interface: NodeInterface, *, nodes: int) -> list[IPAddress]:
        """Return up to so many nodes, the gateway and the latest client of an interface."""
        hosts = [each.address for each in islice(self._neighbours(interface), nodes)]
        hosts.append(self.gateways.get(interface.name))
        if client := self._clients.get(interface.name):
            hosts.append(client.ip)
        return [ip for ip in dict.fromkeys(hosts) if ip is not None]

    def witnesses_on(self, interfaces: Iterable[NodeInterface]) -> list[Witness]:
        """Return the gateway, the latest client and a BGP router of each interface."""
        found = (
            Witness(host, interface.name)
            for interface in interfaces
            for host in (
                *self.on_segment(interface, nodes=0),
                *self.witnesses.routers_on(interface)[:1],
            )
        )
        return [*dict.fromkeys(found)]

    def towards_routers(self, interfaces: Collection[NodeInterface]) -> list[Witness]:
        """Return the BGP routers on these interfaces or, if there are none, the gateways."""
        on = self.witnesses.routers_on
        return [Witness(ip, each.name) for each in interfaces for ip in on(each)] or [
            Witness(ip, each.name)
            for each in interfaces
            if (ip := self.gateways.get(each.name)) and each.has_sender_for(ip)
        ]

    def ask_any(self, interfaces: Iterable[NodeInterface], *, since: float) -> Inquiry:
        """Return whether one of `witnesses_on` has answered since that time."""
        asked = self.witnesses_on(interfaces)
        inquiry = self._inquiry([ProbeTarget(name, host, since) for host, name in asked])
        return inquiry._replace(is_answered=self.witnesses.has_reply(asked, since=since))

    def ask_gateway(self, interface: NodeInterface, *, since: float) -> Inquiry:
        """Return whether the gateway has answered: a nearer host may do so while an uplink blocks.

        Without a gateway, the client and one node are asked. That node gets echoes too, because
        isolated ports pass no ARP between nodes.
        """
        name = interface.name
        if name in self.gateways:
            return self._inquiry([ProbeTarget(name, self.gateways[name], since)])
        probes = [ProbeTarget(name, host, since) for host in self.on_segment(interface, nodes=1)]
        return self._inquiry(probes, islice(self._neighbours(interface), 1))

    def _inquiry(self, probes: list[ProbeTarget], echoes: Iterable[EchoTarget] = ()) -> Inquiry:
        results = [self._prober[target] for target in probes]
        return Inquiry(
            [*probes, *echoes],
            is_answered=any(result.answer for result in results),
            is_pending=any(result.is_pending for result in results),
        )

    def may_repeat(self, interface: NodeInterface, target: ProbeTarget, *, now: float) -> bool:
        """Return whether an unanswered request may be sent again."""
        host = target.about
        if isinstance(host, bytes) or target.since is None:
            return True  # it asks for a Service's address, not for a known host
        if interface.has_sender_for(host) or now < target.since + BRIEF_S:
            return True
        client = self._clients.get(interface.name)
        return client is not None and client.ip == host and now < client.asked_at + BRIEF_S
