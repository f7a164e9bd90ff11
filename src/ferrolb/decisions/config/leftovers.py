"""Keeps a pool advertised while the pool that is to replace it cannot come into force.

`kubectl apply` deletes nothing. If a file renames, splits or merges pools, the old pool is left
over, and the new one is invalid because it overlaps. An advertisement that is pointed from the old
pool to the new one then keeps the old pool, and with it all its former settings. Nothing is kept
while all pools are valid. Advertisements of both kinds follow this one rule.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.advertisement_drafts import AdvertisementDraft
from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.pools import POOL_KIND
from ferrolb.model import (
    ADVERTISEMENT_HOLD_S,
    EVERY_EXIT,
    AddressRanges,
    BgpAdvertisement,
    Extent,
    PoolName,
    quote_some,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ferrolb.decisions.config.extents import PoolRanges
    from ferrolb.decisions.config.pool_selection import PoolSelection


_MAX_REPLACED: Final = 4
"""The most versions of one advertisement that are remembered for `ADVERTISEMENT_HOLD_S`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Leftovers:
    """The pools in force that stand in the way of invalid pools."""

    overlapped: Mapping[PoolName, frozenset[PoolName]] = field(default_factory=dict)
    """For each invalid pool, the other pools in force that have some of its addresses."""
    listed: Mapping[PoolName, AddressRanges] = field(default_factory=dict)
    """The addresses of each invalid pool."""

    def keep[Advertisement: (AdvertisementDraft, BgpAdvertisement)](
        self,
        written: Advertisement,
        before: Advertisement,
        *,
        selection: PoolSelection,
        now: float,
    ) -> tuple[Advertisement, list[Issue]]:
        """Return the version of a valid advertisement that applies, and an issue if it is another.

        `before` is its version in force so far. The file's new pool may arrive after the
        advertisement, so a replaced version counts for as long as its announcements are held.
        """
        selected = selection.of(written)
        blocked = selected.intersection(self.overlapped)
        in_the_way = {old for new in blocked for old in self.overlapped[new]} - selected
        former = before
        kept = in_the_way & selection.of(before)
        for held, until in before.replaced:
            kept_by_held = in_the_way & selection.of(held)
            if now < until and kept < kept_by_held:
                former = held
                kept = kept_by_held
        loses_pool = bool(selection.of(before) - selected - kept)
        replaced = _remember(before, loses_pool=loses_pool, now=now)
        if not kept:
            return replace(written, extent=before.extent, replaced=replaced), []
        version = replace(
            former.with_pools(kept.union(written.pools)),
            pool_selectors=written.pool_selectors,
            replaced=replaced,
        )
        awaited = [new for new in blocked if kept & self.overlapped[new]]
        if version.extent.by_exit is None:
            # FerroLB 0.8 saved no extent, and also kept ranges that had never been announced
            listed = AddressRanges.union(self.listed[new] for new in awaited)
            version = replace(version, extent=Extent({EVERY_EXIT: listed}))
        return version, [_kept_issue(kept, awaited=awaited)]


def _remember[Advertisement: (AdvertisementDraft, BgpAdvertisement)](
    before: Advertisement, *, loses_pool: bool, now: float
) -> tuple[tuple[Advertisement, float], ...]:
    """Return the replaced versions whose announcements are still held, the newest first."""
    held = [(version, until) for version, until in before.replaced if now < until]
    if loses_pool:
        held.insert(0, (replace(before, replaced=()), now + ADVERTISEMENT_HOLD_S))
    return tuple(held[:_MAX_REPLACED])


def find_leftovers(ranges: PoolRanges) -> Leftovers:
    """Find which pools in force the invalid ones overlap."""
    listed = AddressRanges.union(ranges.invalid.values())
    contested = {name: own for name, own in ranges.in_force.items() if own.overlaps(listed)}
    overlapped = {
        new: frozenset(old for old, own in contested.items() if old != new and own.overlaps(wanted))
        for new, wanted in ranges.invalid.items()
    }
    return Leftovers(
        overlapped={new: olds for new, olds in overlapped.items() if olds}, listed=ranges.invalid
    )


def _kept_issue(kept: Collection[PoolName], *, awaited: Collection[PoolName]) -> Issue:
    old = quote_some(sorted(kept))
    return Issue(
        "spec.ipAddressPools",
        f"pool {quote_some(sorted(awaited))} is invalid, so {old} stays advertised as before",
        transient=True,
        cause=f"if it is being replaced, delete the {POOL_KIND} {old}",
    )
