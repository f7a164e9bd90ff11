"""Ends the connections of the virtual IP's clients when it moves, so that they connect again."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ferrolb.platform.clock import Timer, now
from ferrolb.platform.net import (
    connections_of,
    reset_connections_of,
    reset_connections_to,
    send_tickles,
)
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.tickles import TURN_S, OwnList, TickleQueue

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.model import IPAddress
    from ferrolb.vip.holder import Holder
    from ferrolb.vip.peers import Peers


class Clients:
    """Tells the other nodes this one's connections, resets them, and tickles those of others."""

    def __init__(self, addresses: Sequence[IPAddress], holder: Holder, peers: Peers) -> None:
        self._addresses = addresses
        self._holder = holder
        self._peers = peers
        self._own = OwnList()
        self._queue = TickleQueue()
        self._timer = Timer(self.tickle)
        self.warning = ""
        """Why this node cannot tell its connections; empty if it can."""

    def close(self) -> None:
        """Send no more tickles."""
        self._timer.cancel()

    async def run(self) -> None:
        """Tell the connections whenever this node has the address, until cancelled."""
        while True:
            await asyncio.sleep(TURN_S)
            if self._holder.held:
                self._tell()

    def tickle(self) -> None:
        """Send the due tickles to the clients of the nodes that this one has replaced."""
        self._queue.add(self._peers.connections.take(self._holder.replaces), now=now())
        send_tickles(self._queue.tickles_to_send(now=now()))
        self._timer.set_no_later_than(self._queue.next_deadline())

    def reset(self) -> None:
        """Reset all connections of the address. They are told first, since a reset can be lost."""
        self._tell()
        self._for_each_address(reset_connections_of)

    def on_taken(self) -> None:
        """Reset this node's own connections to the address's former node.

        A tickle would not do: an IPv6 socket keeps its route, so its answer would leave the node.
        """
        self._for_each_address(reset_connections_to)

    def _for_each_address(self, reset: Callable[[IPAddress], None]) -> None:
        try:
            for ip in self._addresses:
                reset(ip)
        except OSError as error:
            get_logger().warning(
                "cannot reset connections, so this node's own clients learn of a move late: "
                "use a kernel with INET_DIAG_DESTROY",
                error=error.strerror,
            )

    def _tell(self) -> None:
        try:
            connections = [found for ip in self._addresses for found in connections_of(ip)]
        except OSError as error:
            self.warning = (
                f"cannot list connections ({error.strerror}), so clients will learn of a move "
                "late: load the kernel's module tcp_diag"
            )
            return
        self.warning = ""
        remote = (found for found in connections if found.remote != found.local)
        for data in self._own.datagrams_to_send(remote):
            self._peers.tell_all(data)
