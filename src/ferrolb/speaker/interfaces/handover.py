"""The end of a speaker: the others are notified, and it answers until its successors do."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.model import IPAddress, ServiceKey
    from ferrolb.protocols.arp_ndp import Announcer

HANDOVER_S: Final = 1.0
"""Longest time that a speaker which leaves goes on answering until its successors do. MetalLB's
manifests grant 2 s in all (C-12)."""


class Handover:
    """At shutdown, stops answering for each address as soon as its next owner announces it.

    That frame is the one proof that the next owner answers; events and ServiceL2Status come by the
    API server, which may be away.
    """

    def __init__(self, announcer: Announcer) -> None:
        self._announcer = announcer
        self._silent = asyncio.Event()

    async def run(self, leave: Callable[[], Awaitable[bool]]) -> None:
        """Answer until the successors do, or for a second; `leave` returns whether any exist."""
        # a successor speaks once within the time that there is
        self._announcer.report_anew()
        self._silent.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(HANDOVER_S):
                if await leave() and self._announcer.addresses:
                    await self._silent.wait()

    def on_claim(self, ip: IPAddress) -> None:
        """Another node has begun to announce the address."""
        for key in self._announcer.holders(ip):
            self.release(key)

    def release(self, key: ServiceKey) -> None:
        """Stop answering for a Service that another node has taken."""
        self._announcer.withdraw(key, now=asyncio.get_running_loop().time())
        if not self._announcer.addresses:
            self._silent.set()
