"""Asks other nodes whether they live, and whether those without a speaker are shutting down."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from ipaddress import ip_address
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.platform.clock import Timer, now
from ferrolb.platform.net import KUBELET_PORT, Echoes, answering_loop, is_listening
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.failover import Echo, Ownership
    from ferrolb.model import IPAddress, NodeName
    from ferrolb.speaker.members.membership import Members
    from ferrolb.speaker.shared import Shared

CHECK_S: Final = 0.4
"""Between two looks for signs of a shutdown."""

MAX_UNANSWERED: Final = 1024
"""Addresses whose reply is awaited; the oldest is forgotten first."""

MAX_CONNECTING: Final = 64
"""Connections under way to nodes that answer no echo."""


class NodeChecks:
    """Sends the machine's echoes, checks its `absent_owners`, and gives it the results.

    A kubelet that shuts its node down gracefully marks the Node as not ready before it stops any
    Pod. Otherwise the kubelet stops before the Pods do, and its port closes. A cordoned node is
    usually about to be rebooted.
    """

    def __init__(
        self, shared: Shared, members: Members, machine: Ownership, *, act: Callable[[], None]
    ) -> None:
        """`act` is called when the machine has news."""
        self._nodes = shared.watches.nodes
        self._members = members
        self._machine = machine
        self._act = act
        self._echoes = Echoes(lambda sock: answering_loop().answer(sock, self._on_readable))
        self._unanswered: dict[IPAddress, set[tuple[NodeName, IPAddress | None]]] = {}
        self._connecting: set[asyncio.Task[None]] = set()
        self._is_touched = asyncio.Event()
        self._timer = Timer(self._on_timer)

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

    def touch(self) -> None:
        """The absent owners may have changed."""
        self._is_touched.set()

    async def run(self) -> None:
        """Work until cancelled."""
        try:
            while await self._is_touched.wait():
                while absent := self._machine.absent_owners():
                    checks = (self._check(name, has_ended=absent[name]) for name in absent)
                    await asyncio.gather(*checks, asyncio.sleep(CHECK_S))
                self._is_touched.clear()
        finally:
            self._timer.cancel()
            for task in self._connecting:
                task.cancel()
            for sock in self._echoes.sockets.values():
                answering_loop().ignore(sock)
            self._echoes.close()

    def _read(self) -> None:
        for ip in self._echoes.take_replies():
            for node, address in self._unanswered.pop(ip, ()):
                self._machine.on_echo_reply(node, address, by_kernel=True, now=now())

    def _on_readable(self) -> bool:
        self._read()
        if has_news := self._machine.has_news:
            self._act()
        return has_news

    def _address_of(self, name: NodeName) -> IPAddress | None:
        if (address := self._members.address_of(name)) is not None:
            return address.ip
        node = self._nodes.get(("", name))
        for text in () if node is None else node.addresses:
            with suppress(ValueError):
                return ip_address(text)
        return None

    async def _connect(self, name: NodeName, ip: IPAddress) -> None:
        """No speaker would answer a ping, but its kernel accepts or refuses a connection."""
        if await is_listening(ip, self._members.port) is not None:
            self._machine.on_echo_reply(name, None, by_kernel=False, now=now())
            self._act()

    async def _check(self, name: NodeName, *, has_ended: bool) -> None:
        ip = self._address_of(name)
        if not has_ended:
            if ip is None or await is_listening(ip, self._members.port) is not False:
                return
            self._machine.on_ended(name, now=now())
        if sign := await self._sign_of_shutdown(name, ip):
            get_logger().info("a node gets no restart grace", node=name, reason=sign)
            self._machine.on_going_down(name)
        self._act()

    async def _sign_of_shutdown(self, name: NodeName, ip: IPAddress | None) -> str:
        node = self._nodes.get(("", name))
        if node is None or not node.is_ready:
            return "its Node is not ready"
        if self._members.is_present(name):
            return ""  # its next speaker is starting
        if node.is_cordoned:
            return "its Node is cordoned"
        if ip and self._members.had_kubelet(name) and await is_listening(ip, KUBELET_PORT) is False:
            return "its kubelet has stopped"
        return ""
