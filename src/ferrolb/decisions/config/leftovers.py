"""Keeps a pool advertised while the pool that is to replace it cannot come into force.

`kubectl apply` deletes nothing. If a file renames, splits or merges pools, the old pool is left
over. The new one overlaps it, so it is invalid, or the webhook refuses it. But the file's
advertisements are valid, and select only the new pool. They therefore keep the leftover pool, as
part of their version in force. Advertisements of both kinds follow this one rule.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, TypeVar

from ferrolb.decisions.config.advertisement_drafts import AdvertisementDraft
from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.pools import POOL_KIND
from ferrolb.model import BgpAdvertisement, PoolName, quote_some

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ferrolb.decisions.config.pool_selection import PoolSelection
    from ferrolb.model import IPNetwork, PoolSet

_Advertisement = TypeVar("_Advertisement", AdvertisementDraft, BgpAdvertisement)


@dataclass(frozen=True, slots=True, kw_only=True)
class Leftovers:
    """The pools in force that stand in the way of invalid pools."""

    in_force: frozenset[PoolName] = frozenset()
    overlapped: Mapping[PoolName, frozenset[PoolName]] = field(default_factory=dict)
    """For each invalid pool, the other pools in force that have some of its addresses."""
    superseded: frozenset[PoolName] = frozenset()
    """The pools in force whose addresses are all listed by other, invalid pools."""
    orphaned: frozenset[PoolName] = frozenset()
    """The superseded pools that no advertisement of either kind selects as it is written."""

    def keep(
        self, written: _Advertisement, before: _Advertisement, selection: PoolSelection
    ) -> tuple[_Advertisement, list[Issue]]:
        """Return an advertisement with the leftover pools that it keeps, and an issue about them.

        `before` is its version in force so far. A pool that merely overlaps another by mistake
        does not extend its advertisements to that one.
        """
        if written == before and not (self.overlapped or before.dropped_pools):
            return written, []
        selected = selection.of(written)
        leaving = (selection.of(before) - selected) & self.in_force
        dropped = (before.dropped_pools - selected) & self.in_force
        # an earlier edit's withdrawal stands, unless all of the pool is now to be announced again
        elsewhere = (olds for name, olds in self.overlapped.items() if name not in selected)
        returning = (dropped & self.superseded).difference(*elsewhere)
        eligible = leaving | returning | self.orphaned
        blocked = {name for name in selected if eligible & self.overlapped.get(name, frozenset())}
        kept = {old for name in blocked for old in eligible & self.overlapped[name]}
        # nothing is known of a pool that the webhook has refused: it may replace any dropped name
        missing = set(written.pools).difference(before.pools, self.in_force, self.overlapped)
        if missing:
            kept |= leaving.intersection(before.pools)
        version = replace(written, dropped_pools=leaving | dropped)
        if not kept:
            return version, []
        # the missing names are left out, so that the next load finds them new again
        names = kept.union(written.pools) - missing
        return version.with_pools(names), [_kept_issue(kept, awaited=blocked | missing)]


def find_leftovers(pools: PoolSet) -> Leftovers:
    """Find which pools in force the invalid ones overlap; `orphaned` is left to the caller."""
    listed = [(one.pool, _span(one.prefix)) for one in pools.withheld if one.pool in pools.invalid]
    overlapped: dict[PoolName, frozenset[PoolName]] = {}
    superseded: set[PoolName] = set()
    for pool in pools.pools.values() if listed else ():
        own = _joined(map(_span, pool.prefixes))
        rivals = [(name, span) for name, span in listed if name != pool.name and _meets(span, own)]
        for name in {name for name, _ in rivals}:
            overlapped[name] = overlapped.get(name, frozenset()) | {pool.name}
        theirs = _joined(span for _, span in rivals)
        if theirs and _joined([*own, *theirs]) == theirs:
            superseded.add(pool.name)
    return Leftovers(
        in_force=frozenset(pools.pools), overlapped=overlapped, superseded=frozenset(superseded)
    )


def _span(prefix: IPNetwork) -> range:
    """Return a prefix's addresses as numbers, which differ between the IP versions."""
    start = prefix.version << 128 | int(prefix.network_address)
    return range(start, start + prefix.num_addresses)


def _joined(spans: Iterable[range]) -> list[range]:
    """Return the spans in order, with those that touch or overlap made one."""
    joined: list[range] = []
    for span in sorted(spans, key=lambda span: span.start):
        if joined and span.start <= joined[-1].stop:
            joined[-1] = range(joined[-1].start, max(joined[-1].stop, span.stop))
        else:
            joined.append(span)
    return joined


def _meets(span: range, joined: list[range]) -> bool:
    at = bisect_right(joined, span.start, key=lambda other: other.stop)
    return at < len(joined) and joined[at].start < span.stop


def _kept_issue(kept: Collection[PoolName], *, awaited: Collection[PoolName]) -> Issue:
    old = quote_some(sorted(kept))
    return Issue(
        "spec.ipAddressPools",
        f"pool {quote_some(sorted(awaited))} is missing or invalid, so {old} stays advertised",
        transient=True,
        cause=f"if it is being replaced, delete the {POOL_KIND} {old} and apply the new pool",
    )
