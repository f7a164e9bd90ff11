"""What is done when speakers meet again that had considered each other gone.

Meanwhile several of them may have announced the same addresses, each the only one it knew of.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.speaker.life import Input

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.speaker.life import Life

SETTLED_S: Final = 2.0
"""Seconds after the last healed partition until events name each Service's node again.

By then a node that has lost an address has withdrawn it, and the times of events, which have whole
seconds, show which of two is newer.
"""


class PartitionRecovery:
    """After a partition, repeats the gratuitous frames at once, and the events soon after."""

    def __init__(
        self,
        life: Life,
        *,
        decided: asyncio.Event,
        reassert: Callable[[], None],
    ) -> None:
        """Store the collaborators.

        Args:
            life: is notified of each recovery, and that users have been informed.
            decided: set while no pass waits: what is others' now has been withdrawn.
            reassert: announces on the wire once more what is announced here.
        """
        self._life = life
        self._decided = decided
        self._reassert = reassert
        self._has_met = asyncio.Event()

    def on_merged(self) -> None:
        """A member that was considered dead is back."""
        self._life.on(Input.HALVES_MERGED)
        self._has_met.set()

    def on_revived(self) -> None:
        """The others had considered this node dead."""
        self._life.on(Input.DECLARED_DEAD)
        self._has_met.set()

    async def run(
        self,
        *,
        name_successors: Callable[[], Awaitable[None]],
        reclaim: Callable[[], Awaitable[None]],
    ) -> None:
        """Repeat frames and events after each partition that ends, until cancelled.

        Args:
            name_successors: names in events those that this node has given way to.
            reclaim: names this node in events once more for what is announced here.
        """
        while True:
            await self._has_met.wait()
            self._has_met.clear()
            if not self._life.must_reassert:
                continue  # they met before anything was announced
            await self._decided.wait()
            self._reassert()
            with suppress(TimeoutError):
                async with asyncio.timeout(SETTLED_S):
                    await self._has_met.wait()
                continue
            await name_successors()
            if self._life.must_name_itself:
                await reclaim()
            self._life.on(Input.SETTLED)
