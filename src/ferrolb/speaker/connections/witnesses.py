"""Finds out whether this node is still connected while other nodes are silent."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.connections import ForwardingInterface, Offer
    from ferrolb.model import IPAddress
    from ferrolb.speaker.bgp.component import Bgp
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.members.failover import Failover

MAX_HOSTS: Final = 3
"""The most hosts that one round asks on an interface. They share its ARP rate limit."""


class Witnesses:
    """Asks the gateway, the latest client and the BGP routers by ARP or NDP.

    Unlike ping, no firewall drops these requests.
    """

    def __init__(self, interfaces: Interfaces, failover: Failover, bgp: Bgp) -> None:
        self._interfaces = interfaces
        self._known_hosts = failover.machine.known_hosts
        self._routers = bgp.routers
        self._answers: dict[tuple[str, IPAddress], bool] = {}
        failover.report_replies(self._on_reply)

    @property
    def answers(self) -> list[bool]:
        """For each host of the latest round, whether it has answered."""
        return list(self._answers.values())

    def ask(
        self, through: Iterable[ForwardingInterface], *, nodes: Iterable[Offer], now: float
    ) -> None:
        """Begin a round of requests. It leaves out the `nodes`, which the caller asks itself."""
        of_nodes = {ip for node in nodes for interface in node.interfaces for ip in interface.ips}
        routers = [ip for router in self._routers() if (ip := router.peer.address)]
        budget = self._interfaces.budget
        self._answers = {}
        for interface in through:
            name = self._interfaces.by_index[interface.index].name
            known = dict.fromkeys((*self._known_hosts(name), *filter(interface.is_beside, routers)))
            for ip in [ip for ip in known if ip not in of_nodes][:MAX_HOSTS]:
                self._answers[name, ip] = False
                if ip.version == 6 or budget.take(name, frames=1, is_probe=False, now=now) is None:
                    self._interfaces.frames.probe_through(name, ip, None, is_ordinary=True)

    def _on_reply(self, interface: str, ip: IPAddress) -> None:
        if (interface, ip) in self._answers:
            self._answers[interface, ip] = True
