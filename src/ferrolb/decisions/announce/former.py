"""Remembers replaced layer-2 configurations for some seconds, so that announcing has no gap.

`kubectl replace --force` deletes an object and creates it again, and one `kubectl apply` writes its
objects one after the other. In between, no node may be selected for an address; the previous
configuration applies then.

If the current configuration selects a node, it applies at once. Just-deleted L2Advertisements are
still added to it, but only if every speaker has seen them. A newly started speaker, or MetalLB's,
has not: it could elect another node, and two would announce the address.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from ferrolb.model import HOLD_S, TOGETHER_S

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.announce.pool_index import PoolIndex
    from ferrolb.decisions.config import AdvertisementConfig
    from ferrolb.model import Node, NodeName, PoolSet

MAX_FORMER: Final = 16
"""Most former configurations remembered; the shortest-lived is dropped first. Equal ones count
once, so only many different changes within `HOLD_S` reach the limit."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplacedConfig:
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
    """The names of the deleted L2Advertisements that are still used to elect a node.

    Empty unless all speakers have seen them, because all must elect the same node.
    """

    @property
    def ends_at(self) -> float:
        """The time at which this former configuration is forgotten."""
        return self.replaced_at + HOLD_S + TOGETHER_S

    def for_nodes(self, nodes: Mapping[NodeName, Node]) -> ReplacedConfig:
        """Return a copy whose node selectors are resolved against these nodes."""
        return replace(self, advertisements=self.advertisements.for_nodes(nodes))

    def with_deletions(self, advertisements: AdvertisementConfig) -> ReplacedConfig:
        """Return a copy that records which of its L2Advertisements `advertisements` lacks."""
        present = advertisements.accepted.l2
        deleted = frozenset(
            ref.name for ref in self.advertisements.accepted.l2 if ref not in present
        )
        return replace(self, deleted=deleted, gone=deleted if self.is_common else frozenset())

    def kept_private(self) -> ReplacedConfig:
        """Return a copy marked as not known to all speakers, because a new one has joined."""
        return replace(self, is_common=False, gone=frozenset())

    def matches(self, pools: PoolSet, advertisements: AdvertisementConfig) -> bool:
        """Return whether this former configuration has exactly these pools and advertisements."""
        mine = self.advertisements
        return (
            self.index.pools == pools
            and mine.drafts_by_pool == advertisements.drafts_by_pool
            and mine.default_drafts == advertisements.default_drafts
        )


def remember(known: Iterable[ReplacedConfig], latest: ReplacedConfig) -> tuple[ReplacedConfig, ...]:
    """Append `latest` to the former configurations; drop expired, equal and surplus ones."""
    kept = [
        former
        for former in known
        if latest.replaced_at < former.ends_at
        and not former.matches(latest.index.pools, latest.advertisements)
    ]
    if len(kept) >= MAX_FORMER:
        kept.remove(min(kept, key=lambda former: former.lasted_s))
    return (*kept, latest)
