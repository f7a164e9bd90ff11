"""Detects this node's interfaces that share a network segment, by running `arp_ndp.TwinWatch`.

Only one interface of each such group answers ARP and NDP for an address.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from itertools import islice
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import same_subnet

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from ferrolb.model import IPAddress, ServiceKey
    from ferrolb.platform.reconcile import EventSubject
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.shared import Shared

    _User = tuple[IPAddress, ServiceKey, EventSubject]

REPORT_S: Final = 1.0
"""Seconds between two updates of the Services' events about NICs on one segment."""

MAX_REPORTED: Final = 16
"""The most Services that get an event about the same two NICs sharing a segment."""


class TwinInterfaces:
    """Finds interfaces that share a segment; on a node with one interface it does nothing."""

    def __init__(
        self,
        shared: Shared,
        interfaces: Interfaces,
        *,
        users: Callable[[Collection[IPAddress]], Iterable[_User]],
        twins_changed: Callable[[], None],
    ) -> None:
        """Create the detector of this node's interfaces that share a segment.

        `users` returns the Services for which the given addresses are announced here.
        `twins_changed` is called when the groups of such interfaces, or their ranking, change.
        """
        self._shared = shared
        self._interfaces = interfaces
        self._users = users
        self._twins_changed = twins_changed
        self._twins = interfaces.announcer.twins
        self._wakes = asyncio.Event()
        interfaces.announcer.seek_twins(self._wake)

    def rank(self) -> None:
        """Prefer interfaces with one of the Node's addresses for answering ARP and NDP.

        This matters where several share a segment. Call it when the Node or the interfaces change.
        """
        interfaces = self._interfaces
        node = self._shared.watches.nodes.get(("", self._shared.node))
        own = frozenset(() if node is None else node.addresses)
        usable = (interfaces.by_index[index] for index in interfaces.usable)
        preferred = {
            interface.index
            for interface in usable
            if own.intersection(map(str, interface.addresses))
        }
        interfaces.announcer.prefer(preferred, now=self._shared.now())
        self._wakes.set()

    async def run(self) -> None:
        """Probe which interfaces share a segment, and report the results, until cancelled."""
        twins = self._twins
        known = None
        while True:
            self._wakes.clear()
            self._interfaces.frames.greet(now=self._shared.now())
            if known != (twins.groups, twins.places):
                known = (twins.groups, twins.places)
                self._twins_changed()
            wait_s = twins.next_deadline() - self._shared.now()
            if wait_s == inf:  # no check is under way
                self._report()
                wait_s = REPORT_S if twins.pairs else inf
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_s if wait_s < inf else None):
                    await self._wakes.wait()

    def _wake(self) -> None:
        """Wake `run`, in a way that also interrupts the event loop's wait for I/O.

        ARP and NDP frames are handled inside that wait, where merely setting an event goes
        unnoticed.
        """
        asyncio.get_running_loop().call_soon_threadsafe(self._wakes.set)

    def _report(self) -> None:
        """Keep an event on some of the Services that two NICs of one subnet could answer for."""
        events = []
        for pair, is_joined in self._twins.pairs.items():
            note = same_subnet(pair, node=self._shared.node, is_silenced=is_joined)
            allowed = self._interfaces.announcer.choice.allowed_on(pair)
            ips = set(islice(allowed, MAX_REPORTED))
            if ips:
                users = islice(self._users(ips), MAX_REPORTED)
                events += [(subject, note) for _, _, subject in users]
        self._shared.recorder.keep_all(self, events)
