"""This node's own interfaces, and the hosts that can show that they are connected.

A carrier proves little: with spanning tree or LACP, the switch forwards only many seconds later.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.ownership.needs import Question

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ferrolb.model import InterfaceRule, IPAddress
    from ferrolb.protocols.records import Port

RETURN_S: Final = 60.0
"""An interface whose carrier has returned counts as connected after so long, even if no host has
answered. Classic spanning tree takes up to 50 s."""

MAX_LOST: Final = 64
"""Interfaces that are remembered as lost; those of Pods never return."""


class Links:
    """The working interfaces by name. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self.ports: dict[str, Port] = {}
        self.gateways: Mapping[str, IPAddress] = {}
        self._clients: dict[str, IPAddress] = {}  # the last that has asked through each
        self._lost: dict[str, None] = {}
        self._returned_at: dict[str, float] = {}

    def set_ports(
        self, ports: Iterable[Port], gateways: Mapping[str, IPAddress], *, now: float
    ) -> None:
        """Take the interfaces that have a carrier, and the gateway of those that have one."""
        before, self.ports = self.published(), {port.name: port for port in ports}
        self.gateways = gateways
        self._returned_at |= {name: now for name in self.ports if name in self._lost}
        lost = [*self._lost, *(port.name for port in before)]
        self._lost = dict.fromkeys([name for name in lost if name not in self.ports][-MAX_LOST:])
        self._returned_at = {n: at for n, at in self._returned_at.items() if n in self.ports}
        self._clients = {n: ip for n, ip in self._clients.items() if n in self.ports or n in lost}

    def on_client(self, interface: str, ip: IPAddress) -> bool:
        """A client has asked for a Service's address; return whether it is the first one there."""
        is_first = interface not in self._clients
        self._clients[interface] = ip
        return is_first

    def published(self) -> tuple[Port, ...]:
        """Return the interfaces with an address or a client. The others may be those of Pods."""
        ports = self.ports.values()
        return tuple(port for port in ports if port.addresses or port.name in self._clients)

    def admitted(self, rule: InterfaceRule) -> list[Port]:
        """Return the interfaces that a rule admits."""
        return [port for port in self.ports.values() if rule.admits(port.name)]

    def witness(self, interface: str) -> IPAddress | None:
        """Return a host that should answer through an interface: its gateway, or a client."""
        return self.gateways.get(interface) or self._clients.get(interface)

    def open_questions(
        self,
        *,
        is_answered: Callable[[Question], bool],
        neighbour: Callable[[Port], IPAddress | None],
        now: float,
    ) -> list[Question]:
        """Return a question for each interface that has returned and is not yet connected.

        `neighbour` returns the address of another node on the segment of an interface.
        """
        questions = {}
        for name, since in self._returned_at.items():
            host = self.witness(name) or neighbour(self.ports[name])
            if host is not None and now < since + RETURN_S:
                questions[name] = Question(name, host, since)
        questions = {name: one for name, one in questions.items() if not is_answered(one)}
        self._returned_at = {name: self._returned_at[name] for name in questions}
        return [*questions.values()]

    def next_deadline(self) -> float:
        """Return when `open_questions` gives one up."""
        return min(self._returned_at.values(), default=inf) + RETURN_S
