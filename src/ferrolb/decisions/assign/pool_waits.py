"""Lets a Service wait for the rest of a file, so that the order of its objects decides nothing.

The controller sees a file's objects one by one. The first pool that could serve a waiting Service
may be a public one, and the one that is meant for it may follow.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ferrolb.model import PoolName, ServiceKey

REST_OF_FILE_S: Final = 2.0
"""Seconds for which a Service waits for a pool that the same `kubectl apply` may still create."""


class PoolWaits:
    """Knows how long each Service still waits for further pools."""

    def __init__(self) -> None:
        self._missing: dict[ServiceKey, tuple[PoolName, float]] = {}
        self._arrivals = 0
        self._arrived_at = -inf
        # for each Service without an address, how many pools had arrived when it began to wait
        self._pending: dict[ServiceKey, int] = {}
        # the latest arrival that each has seen, and when: Services end their waits in their order
        self._seen: dict[ServiceKey, tuple[int, float]] = {}

    def on_new_pool(self, *, now: float) -> None:
        """Note that a pool has appeared."""
        self._arrivals += 1
        self._arrived_at = now

    def set_pending(self, key: ServiceKey, *, is_pending: bool, is_adopted: bool = False) -> None:
        """Note whether a Service waits for an address. An adopted one may have waited for long."""
        if is_pending:
            self._pending.setdefault(key, -1 if is_adopted else self._arrivals)
        else:
            self._pending.pop(key, None)
            self._seen.pop(key, None)

    def for_more_pools_s(self, key: ServiceKey, *, now: float) -> float | None:
        """Return the seconds left to wait if a pool has just appeared while the Service waited."""
        has_waited = self._pending.get(key, self._arrivals) < self._arrivals
        arrival, since = self._seen.get(key, (-1, -inf))
        if has_waited and arrival < self._arrivals and _left_s(self._arrived_at, now):
            since = now
            self._seen[key] = self._arrivals, since
        return _left_s(since, now)

    def for_named_pool_s(
        self, key: ServiceKey, missing: PoolName | None, *, now: float
    ) -> float | None:
        """Return the seconds left to wait for the missing pool that a Service names, if any."""
        named, since = self._missing.pop(key, (missing, now))
        if missing is None:
            return None
        since = since if named == missing else now
        self._missing[key] = missing, since
        return _left_s(since, now)

    def forget(self, key: ServiceKey) -> None:
        """Forget a Service."""
        self._missing.pop(key, None)
        self.set_pending(key, is_pending=False)


def _left_s(since: float, now: float) -> float | None:
    left_s = since + REST_OF_FILE_S - now
    return left_s if left_s > 0 else None
