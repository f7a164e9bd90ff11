"""Tracks Services that wait for an address, to requeue only those that a freed one may help."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.model import Reason

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.assign.request import Request
    from ferrolb.decisions.ipam import AddressChange, Refused
    from ferrolb.model import IPAddress, PoolName, ServiceKey


_OCCUPIED: Final = (Reason.NO_FREE_ADDRESS, Reason.SHARING_REFUSED, Reason.PORT_IN_USE)
"""The reasons for a failed assignment that may end when one of the pool's addresses is freed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Waits:
    """What one Service waits for: any of these addresses, or one of any of these pools."""

    addresses: frozenset[IPAddress] = frozenset()
    pools: frozenset[PoolName] = frozenset()
    sharing: str = ""
    """The Service's sharing key; it can join a used address only if that has the same key."""
    is_limited: bool = False
    """Whether the Service waits because its namespace has reached its address limit in a pool.

    It is then requeued even if a released address stays in use by other Services.
    """


NOTHING: Final = Waits()


def waits_after(request: Request, refusals: Sequence[Refused], *, also: Waits = NOTHING) -> Waits:
    """Return what a refused Service waits for: the addresses it asks for, or room in a pool."""
    verdicts = [verdict for refused in refusals for verdict in refused.pools]
    limited = {verdict.pool for verdict in verdicts if verdict.reason is Reason.NAMESPACE_LIMIT}
    chooses = request.requested.count > 1 or not request.requested.ips
    full = {verdict.pool for verdict in verdicts if verdict.reason in _OCCUPIED and chooses}
    addresses = frozenset((*request.requested.ips, *request.requested.reserved))
    if not (addresses or full or limited):
        return also
    return Waits(
        addresses=addresses,
        pools=also.pools | full | limited,
        sharing=request.claim.terms.sharing,
        is_limited=bool(limited) or also.is_limited,
    )


class WaitingServices:
    """An index of Services that lack an address, by the addresses and pools they wait for.

    When an address is freed, all Services that wait for it are requeued, because which of them can
    use it depends on families, ports and pools.
    """

    def __init__(self) -> None:
        self._waits: dict[ServiceKey, Waits] = {}
        # every key of these is a key of _waits, and the other way round
        self._by_address: dict[IPAddress, set[ServiceKey]] = {}
        self._by_pool: dict[PoolName, set[ServiceKey]] = {}

    def put(self, key: ServiceKey, waits: Waits) -> None:
        """Set the addresses and pools that the Service waits for; `NOTHING` ends its wait."""
        before = self._waits.pop(key, NOTHING)
        if before == waits:
            if waits != NOTHING:
                self._waits[key] = waits
            return
        for address in before.addresses:
            _discard(self._by_address, address, key)
        for pool in before.pools:
            _discard(self._by_pool, pool, key)
        for address in waits.addresses:
            self._by_address.setdefault(address, set()).add(key)
        for pool in waits.pools:
            self._by_pool.setdefault(pool, set()).add(key)
        if waits != NOTHING:
            self._waits[key] = waits

    def woken_by(self, changes: Iterable[AddressChange]) -> set[ServiceKey]:
        """Return the waiting Services that could use these freed or newly shareable addresses."""
        woken: set[ServiceKey] = set()
        for change in changes:
            keys = set(self._by_address.get(change.address, ()))
            if change.pool is not None:
                keys.update(
                    key
                    for key in self._by_pool.get(change.pool, ())
                    if change.is_free
                    or self._waits[key].is_limited
                    or (change.sharing and change.sharing == self._waits[key].sharing)
                )
            if change.only_for is not None:
                keys &= {change.only_for}
            woken |= keys
        return woken


def _discard[T](index: dict[T, set[ServiceKey]], at: T, key: ServiceKey) -> None:
    index[at].discard(key)
    if not index[at]:
        del index[at]
