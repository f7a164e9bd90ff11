"""Keeps trying to join the known speakers that are not members of the gossip."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.platform.net.gossip import GossipDriver
    from ferrolb.protocols.gossip import SocketAddress

REJOIN_S: Final = 60.0
"""Seconds between attempts to contact speakers that are missing from the gossip, as in MetalLB.

The gossip does not ping members that it considers dead, so only these attempts reunite the speakers
after a network partition.
"""


class Rejoin:
    """Joins the speakers missing from the gossip: at the start, on demand and at intervals."""

    def __init__(
        self,
        driver: GossipDriver,
        *,
        peers: Callable[[], Iterable[SocketAddress]],
        interval_s: float = REJOIN_S,
    ) -> None:
        """Create the loop that joins missing speakers to the gossip; `run` starts it.

        Args:
            driver: runs this speaker's side of the gossip.
            peers: returns the speakers' current addresses, which may include this speaker's.
            interval_s: the pause between two attempts, and so the longest that the gossip stays
                split after a network partition has ended.
        """
        self._driver = driver
        self._peers = peers
        self._interval_s = interval_s
        self._poked = asyncio.Event()

    def poke(self) -> None:
        """Try to join the missing peers soon; several calls until then cause one try."""
        self._poked.set()

    async def run(self) -> None:
        """Try to join missing speakers now, at each interval and on `poke`, until cancelled."""
        while True:
            self._poked.clear()
            self._round()
            try:
                async with asyncio.timeout(self._interval_s):
                    await self._poked.wait()
            except TimeoutError:
                continue

    def _round(self) -> None:
        """Start a gossip join with every known speaker whose IP address has no live member.

        Ports are not compared, since only a Pod's IP address is known. A dead member is contacted
        only if `peers` still returns it; otherwise one whose Pod is gone would be retried for ever.
        """
        present = {member.address.ip for member in self._driver.membership.members}
        missing = [peer for peer in self._peers() if peer.ip not in present]
        if missing:
            self._driver.join(missing)
