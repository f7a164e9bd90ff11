"""An ordered set whose members have a rank: lower ranks come out first, of equals the first in."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Hashable

type Rank[K: Hashable] = Callable[[K], int]


class RankedKeys[K: Hashable]:
    """A priority queue of unique keys. A key's rank is computed each time it is added."""

    def __init__(self, rank: Rank[K]) -> None:
        self._rank = rank
        # ordered sets, of which a plain dict cannot take the first in constant time; none is empty
        self._by_rank: dict[int, OrderedDict[K, None]] = {}
        # each key is in the set of its rank here, and in no other
        self._ranks: dict[K, int] = {}

    def __len__(self) -> int:
        return len(self._ranks)

    def __contains__(self, key: K) -> bool:
        return key in self._ranks

    def add(self, key: K) -> None:
        """Put a key behind those of its rank; a key already present stays in its place."""
        rank = self._rank(key)
        known = self._ranks.get(key)
        if rank == known:
            return
        if known is not None:
            self._take_out(key, known)
        self._ranks[key] = rank
        self._by_rank.setdefault(rank, OrderedDict())[key] = None

    def would_lead(self, key: K) -> bool:
        """Return whether the key would be popped first: its rank is below that of all queued."""
        rank = self._rank(key)
        return all(rank < other for other in self._by_rank)

    def has_below(self, rank: int) -> bool:
        """Return whether a key of a lower rank is queued."""
        return any(other < rank for other in self._by_rank)

    def pop(self) -> K:
        """Remove and return the oldest key of the lowest rank.

        Raises:
            KeyError: there is none.
        """
        if not self._ranks:
            raise KeyError("no key waits")
        rank = min(self._by_rank)
        key = next(iter(self._by_rank[rank]))
        self._take_out(key, rank)
        del self._ranks[key]
        return key

    def _take_out(self, key: K, rank: int) -> None:
        keys = self._by_rank[rank]
        del keys[key]
        if not keys:
            del self._by_rank[rank]
