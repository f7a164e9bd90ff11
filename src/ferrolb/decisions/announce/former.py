"""The previous configuration, which still applies where the current one selects no node.

`kubectl replace --force` deletes an object and creates it again, and one `kubectl apply` writes
its objects one after the other. In between it looks as if no node were to announce an address.

Where the current configuration names a node, that node announces, at once. Only advertisements
that were deleted count beside the current ones, as long as every speaker knows of them: a
speaker that has just started, and MetalLB's, know nothing of the past, and would be a second
announcer.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from ferrolb.model import TAKEAWAY_DELAY_S

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.announce.pool_index import PoolIndex
    from ferrolb.decisions.config import AdvertisementConfig
    from ferrolb.model import Node, NodeName, PoolSet

HOLD_S: Final = TAKEAWAY_DELAY_S + 1.0
"""Seconds for which a node still announces an address whose pool is gone. The controller removes
it from the status a second earlier, so an address in a status is always answered."""

ADVERTISEMENT_HOLD_S: Final = 2.5
"""Seconds for which a node still announces an address that has lost its L2Advertisement. A
forced replace takes about a second; MetalLB's own test expects silence after five."""

TOGETHER_S: Final = 1.0
"""Configurations replaced within so many seconds of each other are forgotten together: an address
that several objects gave to different nodes does not move while it is being held."""

MAX_FORMER: Final = 16
"""Most former configurations remembered; the shortest-lived is dropped first. Equal ones count
once, so only many different changes within `HOLD_S` reach the limit."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Former:
    """Pools and L2Advertisements that were just replaced, kept so that announcing has no gap."""

    index: PoolIndex
    """The pools of this former configuration, indexed by address."""
    advertisements: AdvertisementConfig
    """This former configuration's L2Advertisements, resolved against the current node labels."""
    lasted_s: float
    """Seconds for which this configuration was in force before it was replaced."""
    replaced_at: float
    is_common: bool = True
    """All speakers know this configuration, because none has joined since it was replaced."""
    deleted: frozenset[str] = frozenset()
    """The names of this former configuration's L2Advertisements that no longer exist."""
    gone: frozenset[str] = frozenset()
    """The deleted L2Advertisements that still count; empty unless all speakers have seen them."""

    @property
    def ends_at(self) -> float:
        """The time at which this former configuration is forgotten."""
        return self.replaced_at + HOLD_S + TOGETHER_S

    def for_nodes(self, nodes: Mapping[NodeName, Node]) -> Former:
        """Return a copy whose node selectors are resolved against these nodes."""
        return replace(self, advertisements=self.advertisements.for_nodes(nodes))

    def beside(self, advertisements: AdvertisementConfig) -> Former:
        """Return a copy that records which of its advertisements the current ones lack."""
        present = advertisements.accepted.l2
        deleted = frozenset(
            ref.name for ref in self.advertisements.accepted.l2 if ref not in present
        )
        return replace(self, deleted=deleted, gone=deleted if self.is_common else frozenset())

    def kept_private(self) -> Former:
        """Return a copy marked as not known to all speakers, because a new one has joined."""
        return replace(self, is_common=False, gone=frozenset())

    def says(self, pools: PoolSet, advertisements: AdvertisementConfig) -> bool:
        """Return whether this former configuration has exactly these pools and advertisements."""
        mine = self.advertisements
        return (
            self.index.pools == pools
            and mine.drafts_by_pool == advertisements.drafts_by_pool
            and mine.default_drafts == advertisements.default_drafts
        )


def remember(known: Iterable[Former], latest: Former) -> tuple[Former, ...]:
    """Append `latest` to the former configurations; drop expired, equal and surplus ones."""
    kept = [
        former
        for former in known
        if latest.replaced_at < former.ends_at
        and not former.says(latest.index.pools, latest.advertisements)
    ]
    if len(kept) >= MAX_FORMER:
        kept.remove(min(kept, key=lambda former: former.lasted_s))
    return (*kept, latest)
