"""Finds the routers of BGPPeers that name an interface instead of an address."""

from __future__ import annotations

import asyncio
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Final

from ferrolb.model import quote_short
from ferrolb.platform.net import DiscoverySocket
from ferrolb.protocols.bgp import other_end

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from ipaddress import IPv6Address

    from ferrolb.model import IPAddress
    from ferrolb.platform.net import KernelInterface

INTERVAL_S: Final = 4.0
"""Seconds between router advertisements, and between solicitations while there is no connection.
It is the shortest interval that RFC 4861 allows for both (sections 6.2.1 and 10)."""

SILENT_ROUNDS: Final = 3
"""Intervals before a silent link is reported. FRR advertises every 10 s unasked."""


class RouterDiscovery:
    """Finds the router's address on each interface that an unnumbered BGPPeer names."""

    def __init__(
        self,
        *,
        is_connected: Callable[[str], bool],
        changed: Callable[[], None],
        open_socket: Callable[[KernelInterface], DiscoverySocket] = DiscoverySocket,
    ) -> None:
        """Create the router discovery; it searches no interface until `follow` is called.

        `is_connected` returns whether there is a BGP connection on an interface. While there is, no
        other router replaces the known one. `changed` is called when `addresses` or `problem` may
        return something new.
        """
        self._is_connected = is_connected
        self._changed = changed
        self._open_socket = open_socket
        self._interfaces: Mapping[str, KernelInterface | None] = {}
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._addresses: dict[str, IPv6Address] = {}
        self._problems: dict[str, str] = {}
        # interfaces whose router was chosen in this interval: a flood causes one change in each
        self._chosen: set[str] = set()
        # interfaces on which the first solicitation may still be answered
        self._waiting: set[str] = set()

    def address(self, name: str) -> IPv6Address | None:
        """Return the link-local address of the BGP router on an interface; None if unknown."""
        return self._addresses.get(name)

    def addresses(self, name: str) -> tuple[IPAddress, ...]:
        """Return the addresses to try: the link-local one, then the other end of a /30 or /31.

        FRR on such a subnet sends router advertisements, but accepts only the IPv4 connection.
        """
        interface = self._interfaces.get(name)
        six = self.address(name)
        if interface is None or not interface.has_carrier:
            return ()
        if six is None and name in self._waiting and not self._is_connected(name):
            return ()
        return tuple(ip for ip in (six, other_end(interface.preferred())) if ip is not None)

    def problem(self, name: str) -> str:
        """Return why no router was found on an interface; empty while one may still answer."""
        cause = _obstacle(self._interfaces.get(name)) or self._problems.get(name, "")
        return cause and f"interface {quote_short(name)} {cause}"

    def follow(
        self, interfaces: Mapping[str, KernelInterface | None], group: asyncio.TaskGroup
    ) -> None:
        """Search for BGP routers on exactly these interfaces; a missing one maps to None."""
        before = self._interfaces
        self._interfaces = interfaces
        for name in list(self._tasks):
            if _identity(interfaces.get(name)) != _identity(before[name]):
                self._tasks.pop(name).cancel()
                self._addresses.pop(name, None)
                self._problems.pop(name, None)
                self._waiting.discard(name)
        for name, interface in interfaces.items():
            if interface is not None and not _obstacle(interface) and name not in self._tasks:
                self._waiting.add(name)
                self._tasks[name] = group.create_task(
                    self._run(interface), name=f"router on {name}"
                )

    async def _run(self, interface: KernelInterface) -> None:
        while True:
            try:
                with closing(self._open_socket(interface)) as sock:
                    await self._search(interface.name, sock)
            except OSError as error:
                self._report(interface.name, f"cannot send router advertisements: {error.strerror}")
                self._stop_waiting(interface.name)
            await asyncio.sleep(INTERVAL_S)

    async def _search(self, name: str, sock: DiscoverySocket) -> None:
        loop = asyncio.get_running_loop()
        loop.add_reader(sock, self._read, name, sock)
        try:
            while True:
                for _ in range(SILENT_ROUNDS):
                    self._chosen.discard(name)
                    sock.advertise()
                    if not self._is_connected(name):
                        sock.solicit()
                    await asyncio.sleep(INTERVAL_S)
                    self._stop_waiting(name)
                if name not in self._addresses:
                    self._report(name, "receives no router advertisement: enable it on the router")
        finally:
            loop.remove_reader(sock)

    def _read(self, name: str, sock: DiscoverySocket) -> None:
        with suppress(OSError):  # a wrong checksum, or the link has just gone
            address = sock.read()
            if address is None or address == self.address(name) or name not in self._tasks:
                return
            if name not in self._chosen and not self._is_connected(name):
                self._chosen.add(name)
                self._addresses[name] = address
                self._changed()

    def _stop_waiting(self, name: str) -> None:
        if name in self._waiting:
            self._waiting.remove(name)
            self._changed()

    def _report(self, name: str, problem: str) -> None:
        self._problems[name] = problem
        self._changed()


def _obstacle(interface: KernelInterface | None) -> str:
    if interface is None:
        return "does not exist"
    if not interface.has_carrier:
        return "is down"
    return "" if interface.link_local else "has no IPv6 link-local address"


def _identity(interface: KernelInterface | None) -> object:
    """Return the properties of an interface whose change ends its unnumbered BGP session."""
    return interface and (
        interface.index,
        interface.incarnation,
        interface.has_carrier,
        interface.link_local,
        interface.mac,
    )
