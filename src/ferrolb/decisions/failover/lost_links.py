"""Decides when an interface that has lost its carrier counts as failed.

Like a silent node, it gets the failover time: a cable that is replugged should break no connection.
An interface that is deleted or set down gets none, because somebody has meant that.

A carrier that returns does not end the wait, since the switch may still block the port. The wait
ends when the interface is no longer muted; see `own_interfaces`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Set


class LostLinks[Link]:
    """Follows this node's interfaces by name. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._lost_at: dict[str, float] = {}
        self.working: Mapping[str, Link] = {}
        """The interfaces that have not failed; those without a carrier as they last were."""
        self.deadline: float | None = None
        """When `follow` must be called again."""

    @property
    def is_waiting(self) -> bool:
        """Whether a change of the muted interfaces or of the failover time matters."""
        return bool(self._lost_at)

    def follow(
        self,
        usable: Mapping[str, Link],
        *,
        unplugged: Set[str],
        muted: Set[str],
        wait_s: float,
        now: float,
    ) -> None:
        """Update `working`. The `unplugged` interfaces are up, but have no carrier."""
        before = self.working
        lost_at = dict.fromkeys(unplugged & before.keys(), now) | self._lost_at
        out = unplugged | (muted & usable.keys())
        awaited = {name: at for name, at in lost_at.items() if name in out and now < at + wait_s}
        blocked = {name: at for name, at in lost_at.items() if name in usable and name in muted}
        self._lost_at = blocked | awaited
        self.working = {name: link for name, link in usable.items() if name not in blocked} | {
            name: usable[name] if name in usable else before[name]
            for name in awaited
            if name in before
        }
        self.deadline = min(awaited.values()) + wait_s if awaited else None
