"""Sends the ICMP echoes by which the failover state machine monitors nodes, and reports replies."""

from __future__ import annotations

import asyncio
from math import inf
from typing import TYPE_CHECKING, Final, Protocol

from ferrolb.platform.clock import Timer, now
from ferrolb.platform.net.answering import answering_loop
from ferrolb.platform.net.echo import Echoes
from ferrolb.platform.net.ports import is_listening

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.failover import Ownership
    from ferrolb.decisions.liveness import Echo
    from ferrolb.model import IPAddress, NodeName

MAX_UNANSWERED: Final = 1024
"""Most addresses tracked as awaiting an ICMP echo reply; the oldest is forgotten first."""

MAX_CONNECTING: Final = 256
"""Most concurrent TCP connection attempts. A node that has just died takes up to 50."""


class Gossip(Protocol):
    """The gossip operations used to test whether a node is alive if it ignores ICMP echoes."""

    @property
    def port(self) -> int:
        """The gossip port, which is the same on every node."""

    def is_present(self, name: NodeName) -> bool:
        """Return whether a node's speaker is a gossip member that is not suspected to be dead."""

    def ping(self, name: NodeName) -> None:
        """Send one gossip ping to a node's speaker."""


class EchoDriver:
    """Pings nodes for the failover state machine, and passes the replies to it.

    It needs a running `AnsweringLoop`. Call `set_timer` after the state machine's `take_actions`.
    """

    def __init__(
        self,
        machine: Ownership,
        members: Gossip,
        *,
        address_of: Callable[[NodeName], IPAddress | None],
        act: Callable[[], None],
        is_own: Callable[[IPAddress], bool] = lambda _: False,
    ) -> None:
        """Create the sender of ICMP echoes for the failover state machine `machine`.

        `act` is called when the state machine may have new actions to perform. `is_own` tells
        whether another node's address has moved to this node's kernel, which would answer for it.
        """
        self._machine = machine
        self._members = members
        self._address_of = address_of
        self._act = act
        self._is_own = is_own
        self._echoes = Echoes(lambda sock: answering_loop().answer(sock, self._on_readable))
        self._unanswered: dict[IPAddress, set[tuple[NodeName, IPAddress | None]]] = {}
        self._connecting: set[asyncio.Task[None]] = set()
        self._timer = Timer(self._on_timer)

    def close(self) -> None:
        """Send and read no more."""
        self._timer.cancel()
        for task in self._connecting:
            task.cancel()
        for sock in self._echoes.sockets.values():
            answering_loop().ignore(sock)
        self._echoes.close()

    def set_timer(self) -> None:
        """Set the timer for the next ICMP echoes that the failover state machine wants sent."""
        if (due := self._machine.liveness.echoes.next_deadline()) < inf:
            self._timer.set_no_later_than(due)

    def _on_timer(self) -> None:
        if self._unanswered:  # before their echoes count as lost
            self._read()
        for echo in self._machine.liveness.echoes.echoes_to_send(now=now()):
            self._echo(echo)
        if self._machine.has_news:
            self._act()
        self.set_timer()

    def _echo(self, echo: Echo) -> None:
        """Send an ICMP echo to a node; with `echo.tests_gossip_port`, also test its gossip port.

        Nothing is sent if the node's address is unknown, so the node appears not to answer.
        """
        ip = echo.address or self._address_of(echo.node)
        if ip is None:
            return
        if len(self._unanswered) >= MAX_UNANSWERED:
            del self._unanswered[next(iter(self._unanswered))]
        self._unanswered.setdefault(ip, set()).add((echo.node, echo.address))
        self._echoes.send(ip)
        if echo.tests_gossip_port and echo.address is None and self._members.is_present(echo.node):
            self._members.ping(echo.node)
        if echo.tests_gossip_port and len(self._connecting) < MAX_CONNECTING:
            task = asyncio.create_task(self._connect(echo, ip))
            self._connecting.add(task)
            task.add_done_callback(self._connecting.discard)

    def _read(self) -> None:
        for ip in self._echoes.take_replies():
            for node, address in self._unanswered.pop(ip, ()):
                self._machine.nodes.on_echo_reply(node, address, is_echo=True, now=now())

    def _on_readable(self) -> bool:
        self._read()
        if has_news := self._machine.has_news:
            self._act()
        return has_news

    async def _connect(self, echo: Echo, ip: IPAddress) -> None:
        """Test by a TCP connection to the gossip's port whether a node's kernel answers."""
        if self._is_own(ip):  # since the echo
            return
        if (is_open := await is_listening(ip, self._members.port)) is not None:
            self._machine.nodes.on_gossip_port(echo.node, echo.address, is_open=is_open, now=now())
            if self._machine.has_news:
                self._act()
