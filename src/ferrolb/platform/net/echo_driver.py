"""Sends the echoes of the failover machine, and gives it the replies."""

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

    from ferrolb.decisions.failover import Echo, Ownership
    from ferrolb.model import IPAddress, NodeName

MAX_UNANSWERED: Final = 1024
"""Addresses whose reply is awaited; the oldest is forgotten first."""

MAX_CONNECTING: Final = 64
"""Connections under way to nodes that answer no echo."""


class Gossip(Protocol):
    """The way to a node that answers no echo."""

    @property
    def port(self) -> int:
        """That of every member."""

    def is_present(self, name: NodeName) -> bool:
        """Return whether a node is a member, and not suspected."""

    def ping(self, name: NodeName) -> None:
        """Ping a member once."""


class EchoDriver:
    """Runs in an `AnsweringLoop`. Call `set_timer` after the machine's `take_actions`."""

    def __init__(
        self,
        machine: Ownership,
        members: Gossip,
        *,
        address_of: Callable[[NodeName], IPAddress | None],
        act: Callable[[], None],
    ) -> None:
        """`act` is called when the machine has news."""
        self._machine = machine
        self._members = members
        self._address_of = address_of
        self._act = act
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
        """Send the machine's next echoes when they are due."""
        if (due := self._machine.next_echo()) < inf:
            self._timer.set_no_later_than(due)

    def _on_timer(self) -> None:
        if self._unanswered:  # before their echoes count as lost
            self._read()
        for echo in self._machine.take_echoes(now=now()):
            self._echo(echo)
        if self._machine.has_news:
            self._act()
        self.set_timer()

    def _echo(self, echo: Echo) -> None:
        """Send an echo. A node with no known address stays silent."""
        ip = echo.address or self._address_of(echo.node)
        if ip is None:
            return
        if len(self._unanswered) >= MAX_UNANSWERED:
            del self._unanswered[next(iter(self._unanswered))]
        self._unanswered.setdefault(ip, set()).add((echo.node, echo.address))
        self._echoes.send(ip)
        if echo.with_ping and self._members.is_present(echo.node):
            self._members.ping(echo.node)
        elif echo.with_ping and len(self._connecting) < MAX_CONNECTING:
            task = asyncio.create_task(self._connect(echo.node, ip))
            self._connecting.add(task)
            task.add_done_callback(self._connecting.discard)

    def _read(self) -> None:
        for ip in self._echoes.take_replies():
            for node, address in self._unanswered.pop(ip, ()):
                self._machine.on_echo_reply(node, address, by_kernel=True, now=now())

    def _on_readable(self) -> bool:
        self._read()
        if has_news := self._machine.has_news:
            self._act()
        return has_news

    async def _connect(self, name: NodeName, ip: IPAddress) -> None:
        """No speaker would answer a ping, but its kernel accepts or refuses a connection."""
        if await is_listening(ip, self._members.port) is not None:
            self._machine.on_echo_reply(name, None, by_kernel=False, now=now())
            self._act()
