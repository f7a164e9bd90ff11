"""Matches advertisements of either kind with the pools that they select, by index."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from ferrolb.decisions.config.reading import label_map, object_name
from ferrolb.decisions.config.references import LabelIndex
from ferrolb.model import PoolName

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ferrolb.model import Json, LabelSelector


class SelectsPools(Protocol):
    """An advertisement. With neither names nor selectors, it is for every pool."""

    @property
    def pools(self) -> Collection[PoolName]:
        """`spec.ipAddressPools`."""

    @property
    def pool_selectors(self) -> tuple[LabelSelector, ...]:
        """`spec.ipAddressPoolSelectors`."""


class PoolSelection:
    """The names and labels of IPAddressPools, valid or not."""

    def __init__(self, pools: Iterable[Json]) -> None:
        labels = {PoolName(object_name(raw)[1]): label_map(raw) for raw in pools}
        self.index = LabelIndex("IPAddressPool", labels)

    def of(self, advertisement: SelectsPools) -> frozenset[PoolName]:
        """Return the pools that it selects, including those that it names and that are missing."""
        if advertisement.pool_selectors:
            return self.index.select(advertisement.pool_selectors).union(advertisement.pools)
        return frozenset(advertisement.pools) or self.index.names

    def group[Advertisement: SelectsPools](
        self, advertisements: Sequence[Advertisement]
    ) -> dict[PoolName, tuple[Advertisement, ...]]:
        """Return the advertisements of each pool that exists or is named, in their order.

        A frozen address belongs to a pool of which only the name is known.
        """
        everywhere: list[int] = []
        places: dict[PoolName, list[int]] = {name: [] for name in self.index.names}
        for place, advertisement in enumerate(advertisements):
            if advertisement.pools or advertisement.pool_selectors:
                for name in self.of(advertisement):
                    places.setdefault(name, []).append(place)
            else:
                everywhere.append(place)
        shared = {
            own: tuple(advertisements[place] for place in sorted((*own, *everywhere)))
            for own in set(map(tuple, places.values()))
        }
        return {name: shared[tuple(places[name])] for name in sorted(places)}
