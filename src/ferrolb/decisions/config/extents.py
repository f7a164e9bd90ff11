"""Lets last valid versions only prolong announcements.

A last valid version meets newer objects: an advertisement a new pool or peer, a pool a new
advertisement. Together they could announce what no file has ever asked for. So an advertisement
gives a range to a router or interface only if the written objects say so, or if it did so before.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.config.errors import Issue
from ferrolb.model import EVERY_EXIT, NO_RANGES, AddressRanges, Extent, PoolSet, quote_some

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.model import IPNetwork, PoolName

_SELECTING_FIELDS: Final = ("spec.ipAddressPool", "spec.peers", "spec.interfaces")


class Selected(NamedTuple):
    """The pools and exits that one version of an advertisement selects."""

    pools: frozenset[PoolName] = frozenset()
    exits: frozenset[str] = frozenset()


def is_selection_readable(issues: Iterable[Issue]) -> bool:
    """Return whether an advertisement with these issues still says which pools go where."""
    paths = (issue.path for issue in issues)
    return not any(path == "spec" or path.startswith(_SELECTING_FIELDS) for path in paths)


class PoolRanges:
    """The addresses of each pool: in force, and as written."""

    def __init__(self, pools: PoolSet | None = None) -> None:
        pools = pools or PoolSet()
        self.in_force = {
            name: AddressRanges.of_prefixes(pool.prefixes) for name, pool in pools.pools.items()
        }
        listed: dict[PoolName, list[IPNetwork]] = {name: [] for name in pools.invalid}
        for entry in pools.withheld:
            if entry.pool in listed:
                listed[entry.pool].append(entry.prefix)
        self.invalid = {name: AddressRanges.of_prefixes(own) for name, own in listed.items()}
        """What the invalid pools list."""
        self._sums: dict[frozenset[PoolName], AddressRanges] = {}

    def confine(self, before: Extent, *, in_force: Selected, written: Selected) -> Extent:
        """Return what an advertisement announces from now on."""
        ranges = self._sum_in_force(in_force.pools)
        if before.by_exit is None:
            return Extent(dict.fromkeys(in_force.exits, ranges))
        listed = self._sum_written(written.pools, announced=before.by_exit.values())
        frozen = self.frozen_among(before.limited)  # deleting their pool must not release them
        if ranges == listed and in_force.exits <= written.exits:
            return Extent(dict.fromkeys(in_force.exits, ranges), frozen)
        asked = dict.fromkeys(written.exits, listed)
        exits = {*in_force.exits}
        if EVERY_EXIT in exits:  # a range may be left with some interfaces
            exits.update(asked, before.by_exit)
        grounds = {name: _ranges_at(name, asked, before.by_exit) for name in exits}
        # most exits are alike, and a cluster can have hundreds
        allowed = {parts: ranges & AddressRanges.union(parts) for parts in set(grounds.values())}
        limited = AddressRanges.union(ranges - each for each in allowed.values())
        return Extent({name: allowed[grounds[name]] for name in exits}, limited | frozen)

    def frozen_among(self, ranges: AddressRanges) -> AddressRanges:
        """Return the addresses in no pool that Services may keep, because a pool is invalid."""
        if not (ranges and self.invalid):
            return NO_RANGES
        return ranges - self._sum_in_force(frozenset(self.in_force))

    def _sum_in_force(self, names: frozenset[PoolName]) -> AddressRanges:
        if names not in self._sums:  # many advertisements select all pools
            parts = (self.in_force.get(name, NO_RANGES) for name in names)
            self._sums[names] = AddressRanges.union(parts)
        return self._sums[names]

    def _sum_written(
        self, names: frozenset[PoolName], *, announced: Iterable[AddressRanges]
    ) -> AddressRanges:
        """Return what these pools list; of another pool's ranges, only those `announced` so far."""
        own = self._sum_in_force(names)
        if names.isdisjoint(self.invalid):
            return own
        valid = self._sum_in_force(names.difference(self.invalid))
        invalid = AddressRanges.union(self.invalid.get(name, NO_RANGES) for name in names)
        return valid | (invalid & AddressRanges.union({own, *announced}))


def _ranges_at(exit_name: str, *tables: Mapping[str, AddressRanges]) -> tuple[AddressRanges, ...]:
    return tuple(table.get(name, NO_RANGES) for table in tables for name in (exit_name, EVERY_EXIT))


def limit_issues(limited: AddressRanges) -> list[Issue]:
    """Return an issue if an advertisement is kept from announcing some of its pools' ranges."""
    if not limited:
        return []
    ranges = quote_some(limited.texts())
    message = f"it holds back {ranges}, since a last valid version adds no announcement"
    cause = "correct the invalid advertisement, pool or BGPPeer"
    return [Issue("spec", message, transient=True, cause=cause)]
