"""Delays the reuse of freed addresses, as a pool's annotation `ferrolb.io/reuse-after` asks.

Until that time has passed, another Service is given a freed address only as a last choice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import Freed
from ferrolb.model.deadlines import DueQueue

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, ServiceKey

MAX_DELAYED: Final = 10_000
"""The most freed addresses whose reuse is delayed; beyond it, the oldest are forgotten.

Each takes about 1 KB of memory.
"""


class ReuseDelay:
    """Tracks recently freed addresses and their last holders; the allocator reuses them last."""

    def __init__(self, allocator: Allocator) -> None:
        self._allocator = allocator
        self._freed: dict[IPAddress, Freed] = {}
        # the same addresses, by the Service that had them
        self._by_service: dict[ServiceKey, list[IPAddress]] = {}
        self._ends: DueQueue[IPAddress] = DueQueue()
        self.changes = 0
        """A counter that rises with each freed address, so callers can detect new ones."""

    def add(self, key: ServiceKey, ips: Iterable[IPAddress], *, now: float) -> None:
        """Note addresses that a Service has lost, unless others still hold them."""
        for ip in ips:
            if self._duration_s(ip) and not self._allocator.holders(ip):
                self._put(Freed(ip=ip, service=key, at=now))

    def restore(self, freed: Iterable[Freed]) -> None:
        """Load the recently freed addresses that a previous leading controller recorded.

        If an address was freed more than once, the latest time is kept.
        """
        for entry in sorted(freed, key=lambda entry: entry.at):
            known = self._freed.get(entry.ip)
            if self._duration_s(entry.ip) and (known is None or known.at < entry.at):
                self._put(entry)

    def expire(self, now: float) -> None:
        """Forget the freed addresses whose `reuse-after` time has passed."""
        while (due := self._ends.pop(now)) is not None:
            self._drop(due[0])

    def on_pools(self) -> None:
        """Recompute the expiry times after the pools have changed.

        An address in no pool keeps its time, because the pool may come back.
        """
        for ip, entry in list(self._freed.items()):
            if (duration_s := self._duration_s(ip)) == 0:
                self._drop(ip)
            elif duration_s is not None:
                self._ends.set(ip, entry.at + duration_s)

    def of(self, key: ServiceKey) -> tuple[IPAddress, ...]:
        """Return the recently freed addresses whose last holder was this Service."""
        return tuple(self._by_service.get(key, ()))

    def is_against(self, key: ServiceKey, ip: IPAddress) -> bool:
        """Return whether an address is free, and its reuse is delayed for another Service."""
        entry = self._freed.get(ip)
        return entry is not None and entry.service != key and not self._allocator.holders(ip)

    def entries(self) -> tuple[Freed, ...]:
        """Return all recently freed addresses, the oldest first."""
        return tuple(self._freed.values())

    def _duration_s(self, ip: IPAddress) -> float | None:
        pool = self._allocator.pool_covering(ip)
        return None if pool is None else pool.rules.reuse_after_s

    def _put(self, entry: Freed) -> None:
        self._drop(entry.ip)
        self._freed[entry.ip] = entry
        self._by_service.setdefault(entry.service, []).append(entry.ip)
        self._ends.set(entry.ip, entry.at + (self._duration_s(entry.ip) or 0.0))
        self._allocator.set_freed_at(entry.ip, entry.at)
        self.changes += 1
        if len(self._freed) > MAX_DELAYED:
            self._drop(next(iter(self._freed)))

    def _drop(self, ip: IPAddress) -> None:
        if (entry := self._freed.pop(ip, None)) is None:
            return
        self._by_service[entry.service].remove(ip)
        if not self._by_service[entry.service]:
            del self._by_service[entry.service]
        self._ends.discard(ip)
        self._allocator.set_freed_at(ip, None)
