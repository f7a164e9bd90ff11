"""What is done when speakers meet again that had considered each other gone.

Meanwhile several of them may have announced the same addresses, each the only one it knew of.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.speaker.lifecycle import Input

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.speaker.lifecycle import Lifecycle

SETTLED_S: Final = 2.0
"""Seconds after a partition has healed until the `nodeAssigned` events are sent again.

By then a node that has lost an address has withdrawn it. The new events also sort after the old
ones, although their timestamps have only whole seconds.
"""


class PartitionRecovery:
    """After a partition, repeats the gratuitous frames at once, and the events soon after."""

    def __init__(
        self,
        life: Lifecycle,
        *,
        decided: asyncio.Event,
        reassert: Callable[[], None],
    ) -> None:
        """Create the handler for healed gossip partitions; `run` does its work.

        Args:
            life: the speaker's lifecycle state, which is told when a recovery begins and ends.
            decided: set while no Service awaits reconciling, which means that addresses lost to
                other nodes have been withdrawn.
            reassert: repeats the gratuitous ARP and NDP frames for the addresses announced here.
        """
        self._life = life
        self._decided = decided
        self._reassert = reassert
        self._has_met = asyncio.Event()

    def on_merged(self) -> None:
        """Start a recovery, because a speaker that this one considered dead is back."""
        self._life.on(Input.HALVES_MERGED)
        self._has_met.set()

    def on_revived(self) -> None:
        """Start a recovery, because the other speakers had wrongly declared this one dead."""
        self._life.on(Input.DECLARED_DEAD)
        self._has_met.set()

    async def run(
        self,
        *,
        name_successors: Callable[[], Awaitable[None]],
        reclaim: Callable[[], Awaitable[None]],
    ) -> None:
        """Repeat gratuitous frames and events after each healed partition, until cancelled.

        Args:
            name_successors: sends `nodeAssigned` events for the Services lost to other nodes.
            reclaim: sends `nodeAssigned` events again for the Services announced here.
        """
        while True:
            await self._has_met.wait()
            self._has_met.clear()
            if not self._life.must_reassert:
                continue  # they met before anything was announced
            await self._decided.wait()
            self._reassert()
            if await self._meets_again():
                continue
            await name_successors()
            if self._life.must_name_itself:
                await reclaim()
            self._life.on(Input.SETTLED)

    async def _meets_again(self) -> bool:
        """Return whether another partition heals within `SETTLED_S`."""
        try:
            async with asyncio.timeout(SETTLED_S):
                await self._has_met.wait()
        except TimeoutError:
            return False
        return True
