"""Reports Service addresses that are configured on an interface of this node.

The kernel answers for them too. Another load balancer may have left them there, or kube-proxy keeps
them in IPVS mode. Each speaker reports its own node, because only it knows the interface.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Election, address_kept, addresses_of
from ferrolb.platform import clock
from ferrolb.platform.kube import announced_service_from, subject_of
from ferrolb.platform.net import answered_by_kernel, read_arp_ignore
from ferrolb.platform.runtime import in_pieces
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.decisions.announce import Sharers, View
    from ferrolb.model import EventNote, IPAddress, NodeName, Service
    from ferrolb.platform.kube import AnnouncedServiceObject, Cache, Change
    from ferrolb.platform.net import KernelInterface
    from ferrolb.platform.reconcile import EventSubject, Recorder
    from ferrolb.protocols.arp_ndp import Interface

PACE_S: Final = 1.0
"""The fewest seconds between two searches for Service addresses on this node's interfaces.

kube-proxy in IPVS mode adds addresses one by one, and each would otherwise cause a search.
"""

LOOK_S: Final = 10.0
"""The most seconds between two searches for Service addresses on this node's interfaces.

Polling is needed, because the kernel does not report changes of the sysctl `arp_ignore`.
"""

MAX_REPORTED: Final = 16
"""The most Services that get an event because one interface has their addresses configured.

The cause is the same for all, and with kube-proxy on a thousand nodes the events would fill the API
server.
"""


class LeftoverAddresses:
    """Warns when a Service's address is configured on an interface of this node.

    The kernel then answers ARP or NDP for the address, whichever node announces it. A Warning event
    that says so is repeated on the Service for as long as this lasts.
    """

    def __init__(
        self,
        *,
        node: NodeName,
        services: Cache[AnnouncedServiceObject],
        sharers: Sharers,
        recorder: Recorder,
        arp_ignore: Callable[[str], int] = read_arp_ignore,
    ) -> None:
        """Create the check for Service addresses that are configured on this node's interfaces.

        It reports nothing until `set_interfaces` and `set_view` have been called.
        """
        self._arp_ignore = arp_ignore
        self._node = node
        self._services = services
        self._sharers = sharers
        self._recorder = recorder
        self._interfaces: Mapping[int, KernelInterface] = {}
        self._usable: Mapping[int, Interface] = {}
        self._view: View | None = None
        self._own: frozenset[str] = frozenset()
        self._logged: set[tuple[IPAddress, str]] = set()
        self._changed = asyncio.Event()
        self.reported: dict[IPAddress, str] = {}
        """Each Service address reported as configured on this node, with its interface."""

    def set_interfaces(
        self, interfaces: Mapping[int, KernelInterface], usable: Mapping[int, Interface]
    ) -> None:
        """Set this node's network interfaces, and schedule a search for Service addresses on them.

        `interfaces` are all of them; `usable` are those on which clients' ARP or NDP requests are
        answered.
        """
        self._interfaces = interfaces
        self._usable = usable
        self._changed.set()

    def set_view(self, view: View, *, own: frozenset[str]) -> None:
        """Set the pools whose addresses to look for on this node's interfaces.

        `own` are the Node's own IPs, which are ignored. A Service gets a Node's IP only by
        requesting it, and the controller already warns about that.
        """
        self._view = view
        self._own = own
        self._changed.set()

    def on_service(self, _: Change[AnnouncedServiceObject]) -> None:
        """Schedule a search for Service addresses on local interfaces, after a Service changed."""
        self._changed.set()

    async def run(self) -> None:
        """Check the node's addresses after each change and periodically, until cancelled."""
        while True:
            self._changed.clear()
            await self.look()
            await asyncio.sleep(PACE_S)
            with suppress(TimeoutError):
                async with asyncio.timeout(LOOK_S - PACE_S):
                    await self._changed.wait()

    async def look(self) -> None:
        """Start or end the events on Services whose address is configured on a local interface."""
        found = {} if self._view is None else self._pool_addresses_in_kernel(self._view)
        wanted: list[tuple[EventSubject, EventNote]] = []
        reported: Counter[str] = Counter()
        named: dict[IPAddress, str] = {}
        async for key in in_pieces(sorted(self._services.keys()) if found else ()):
            obj = self._services.get(key)
            if obj is None or self._view is None:
                continue
            service = announced_service_from(obj)
            kept = [ip for ip in addresses_of(service) if ip in found]
            is_full = all(reported[found[ip]] >= MAX_REPORTED for ip in kept)
            if is_full or not self._is_announced(service, self._view):
                continue
            for ip in kept:
                reported[found[ip]] += 1
                if reported[found[ip]] <= MAX_REPORTED:
                    note = address_kept(ip, interface=found[ip], node=self._node)
                    wanted.append((subject_of(obj), note))
                    named[ip] = found[ip]
                    self._log(ip, found[ip])
        self.reported = named
        self._recorder.keep_all(self, wanted)

    def _pool_addresses_in_kernel(self, view: View) -> dict[IPAddress, str]:
        """Return the pool addresses that this node's kernel answers for, with their interfaces."""
        answered = answered_by_kernel(self._interfaces, self._usable, arp_ignore=self._arp_ignore)
        return {
            ip: name
            for ip, name in answered.items()
            if str(ip) not in self._own
            and (view.pools.is_frozen or view.index.pool_of((ip,)) is not None)
        }

    def _is_announced(self, service: Service, view: View) -> bool:
        """Return whether some node is elected to announce the Service on layer 2.

        With BGP alone, nobody asks for its address by ARP, so the kernel's answers do no harm.
        """
        elections = Election(view, self._sharers).layer2(service)
        return any(election.verdict(now=clock.now()).leader for election in elections)

    def _log(self, ip: IPAddress, interface: str) -> None:
        if (ip, interface) not in self._logged and len(self._logged) < MAX_REPORTED:
            self._logged.add((ip, interface))
            get_logger().warning(
                "this node's kernel answers for an address of a Service",
                ip=str(ip),
                interface=interface,
            )
