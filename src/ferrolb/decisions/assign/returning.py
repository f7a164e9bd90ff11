"""Keeps free addresses for the Services that may return to them, by handing out others first.

An address stays in DNS records and firewall rules after its Service has lost it. So for an hour,
other namespaces take it last. And while a Service waits with an address in its record, as after a
restore, all others take that one last.

This only orders the free addresses of one pool, and so leaves no Service pending. Anybody can write
a record; it therefore does not count for an address that another namespace has freed.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, deque
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import Freed
from ferrolb.decisions.ipam import AWAITED, SetAside

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, ServiceKey

SET_ASIDE_S: Final = 3600.0
"""Seconds for which other namespaces take a freed address last. It outlasts usual DNS records."""

MAX_SET_ASIDE: Final = 10_000
"""The most losses of an address that are remembered; each takes about 1 KB. The oldest go first."""

MAX_TAKEN: Final = 600
"""The most losses that are remembered of addresses which were assigned anew; no more are stored."""


class Returning:
    """Knows who has recently lost each address and who waits for it, and tells the allocator."""

    def __init__(self, allocator: Allocator) -> None:
        self._allocator = allocator
        # when each Service lost an address, the oldest first; the next two index these
        self._lost: OrderedDict[tuple[IPAddress, ServiceKey], float] = OrderedDict()
        self._losers: dict[IPAddress, tuple[ServiceKey, ...]] = {}
        self._lost_by: dict[ServiceKey, tuple[IPAddress, ...]] = {}
        # addresses that other Services still shared at the latest loss
        self._shared: set[IPAddress] = set()
        # the losses of addresses that other Services have taken since, for `ferrolb explain`
        self.taken: deque[Freed] = deque(maxlen=MAX_TAKEN)
        self._records: dict[ServiceKey, tuple[IPAddress, ...]] = {}
        self._waiting: dict[IPAddress, Counter[str]] = {}  # how many Services, by namespace
        self.changes = 0
        """A counter that rises with each loss, so callers can detect new ones."""

    def add(self, key: ServiceKey, ips: Iterable[IPAddress], *, now: float) -> None:
        """Note that a Service has lost these addresses. Only those that shared one still count."""
        for ip in ips:
            self.on_taken(ip)
            self._put(ip, key, at=now)
            others = self._allocator.holders(ip) | self._allocator.leavers(ip)
            if others.difference(self._losers.get(ip, ())) or self._allocator.holders(ip) - {key}:
                self._shared.add(ip)
            else:
                self._shared.discard(ip)

    def on_taken(self, ip: IPAddress) -> None:
        """Forget who has lost an address that was free afterwards, as it has been assigned anew."""
        for earlier in () if ip in self._shared else self._losers.get(ip, ()):
            if self._allocator.holders(ip) - {earlier}:
                at = self._lost[ip, earlier]
                self.taken.append(Freed(ip=ip, service=earlier, at=at, is_taken=True))
            self._drop(ip, earlier)
            self.changes += 1

    def inherit(self, other: Returning) -> None:
        """Take over the losses that another instance remembers."""
        self.restore(other.entries())
        self._shared = set(other._shared)

    def restore(self, freed: Iterable[Freed]) -> None:
        """Load the losses that a previous controller has recorded, after adopting the Services."""
        for entry in freed:
            if entry.at > self._lost.get((entry.ip, entry.service), -inf):
                self._put(entry.ip, entry.service, at=entry.at)
                if self._allocator.holders(entry.ip):
                    self._shared.add(entry.ip)
        self._lost = OrderedDict(sorted(self._lost.items(), key=lambda loss: loss[1]))

    def restore_taken(self, taken: Iterable[Freed]) -> None:
        """Load those of a previous controller's losses whose addresses were assigned anew."""
        known = {(entry.ip, entry.service) for entry in self.taken}
        self.taken.extend(entry for entry in taken if (entry.ip, entry.service) not in known)

    def expire(self, now: float) -> None:
        """Forget the losses that are an hour old."""
        while self.taken and self.taken[0].at + SET_ASIDE_S <= now:
            self.taken.popleft()
        while self._lost and next(iter(self._lost.values())) + SET_ASIDE_S <= now:
            self._drop(*next(iter(self._lost)))

    def lost_by(self, key: ServiceKey) -> tuple[IPAddress, ...]:
        """Return the addresses that a Service of this name has lost last, all at one time."""
        ips = self._lost_by.get(key, ())
        last = max((self._lost[ip, key] for ip in ips), default=None)
        return tuple(ip for ip in ips if self._lost[ip, key] == last)

    def is_for_others(self, key: ServiceKey, ip: IPAddress) -> bool:
        """Return whether an address is free, and only other namespaces have recently had it."""
        namespaces = self._namespaces_of(ip)
        is_theirs = bool(namespaces) and key.namespace not in namespaces
        return is_theirs and not self._allocator.holders(ip)

    def may_return(self, key: ServiceKey) -> bool:
        """Return whether a Service waits, and its record has an address that seems open to it."""
        return any(
            self._allocator.pool_covering(ip)
            and not (self._allocator.holders(ip) or self.is_for_others(key, ip))
            for ip in self._records.get(key, ())
        )

    def entries(self) -> list[Freed]:
        """Return the remembered losses, the oldest first."""
        return [Freed(ip=ip, service=key, at=at) for (ip, key), at in self._lost.items()]

    def set_waiting(self, key: ServiceKey, recorded: tuple[IPAddress, ...]) -> None:
        """Set the recorded addresses of a Service that waits for one; none if it does not wait."""
        before = self._records.pop(key, ())
        if recorded:
            self._records[key] = recorded
        for ip in set(before) ^ set(recorded) if before != recorded else ():
            waiting = self._waiting.setdefault(ip, Counter())
            waiting[key.namespace] += 1 if ip in recorded else -1
            if not waiting[key.namespace]:
                del waiting[key.namespace]
            if not waiting:
                del self._waiting[ip]
            self._tell(ip)

    def _put(self, ip: IPAddress, key: ServiceKey, *, at: float) -> None:
        if self._lost.pop((ip, key), None) is None:
            self._losers[ip] = (*self._losers.get(ip, ()), key)
            self._lost_by[key] = (*self._lost_by.get(key, ()), ip)
        self._lost[ip, key] = at
        self._tell(ip)
        self.changes += 1
        if len(self._lost) > MAX_SET_ASIDE:
            self._drop(*next(iter(self._lost)))

    def _drop(self, ip: IPAddress, key: ServiceKey) -> None:
        del self._lost[ip, key]
        _remove(self._losers, ip, key)
        _remove(self._lost_by, key, ip)
        if ip not in self._losers:
            self._shared.discard(ip)
        self._tell(ip)

    def _namespaces_of(self, ip: IPAddress) -> frozenset[str]:
        return frozenset(key.namespace for key in self._losers.get(ip, ()))

    def _tell(self, ip: IPAddress) -> None:
        namespaces = self._namespaces_of(ip)
        waiting = self._waiting.get(ip)
        aside = None
        if waiting and (not namespaces or any(name in waiting for name in namespaces)):
            aside = AWAITED
        elif namespaces:
            aside = SetAside(namespaces, max(self._lost[ip, key] for key in self._losers[ip]))
        self._allocator.set_aside(ip, aside)


def _remove[K, V](index: dict[K, tuple[V, ...]], at: K, value: V) -> None:
    if left := tuple(other for other in index[at] if other != value):
        index[at] = left
    else:
        del index[at]
