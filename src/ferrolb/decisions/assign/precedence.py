"""Decides who leaves when an edit makes a Service conflict with those that share its address.

Usually the edited Service leaves. But one that requests the address and had it first keeps it
against those that came unasked.
"""

from __future__ import annotations

from itertools import count
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.assign.address_request import address_request_of
from ferrolb.decisions.assign.request import request_of
from ferrolb.decisions.ipam import Refused
from ferrolb.model import Annotation, Reason

if TYPE_CHECKING:
    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, PoolSet, Service, ServiceKey

_CONFLICTS = (Reason.ADDRESS_IN_USE, Reason.SHARING_REFUSED, Reason.PORT_IN_USE)


class _Sharer(NamedTuple):
    service: Service
    arrivals: dict[IPAddress, int]
    """The order in which this controller has assigned each address; 0 if it was adopted."""

    def seniority(self, ip: IPAddress) -> tuple[int, float]:
        """Return a key that sorts earlier holders first. After a restart, only the age is known."""
        created = self.service.created
        return self.arrivals.get(ip, 0), inf if created is None else created.timestamp()


class Precedence:
    """Knows in which order Services came to a shared address, and which of them request it."""

    def __init__(self, allocator: Allocator) -> None:
        self._allocator = allocator
        self._sharers: dict[ServiceKey, _Sharer] = {}
        self._arrivals = count(1)

    def note(self, service: Service) -> None:
        """Record a Service after its addresses were adopted or decided."""
        key = service.key
        allocator = self._allocator
        before = self._sharers.pop(key, None)
        held = allocator.allocations.get(key)
        if held is None or not (before or service.annotation(Annotation.ALLOW_SHARED_IP)):
            return
        known = before.arrivals if before else {}
        arrivals = {
            ip: known.get(ip, 0 if ip in service.addresses_in_status else next(self._arrivals))
            for ip in held.ips
        }
        self._sharers[key] = _Sharer(service, arrivals)

    def forget(self, key: ServiceKey) -> None:
        """Forget a deleted Service."""
        self._sharers.pop(key, None)

    def sharer(self, key: ServiceKey) -> Service | None:
        """Return a Service that holds an address and has a sharing key."""
        return self._sharers[key].service if key in self._sharers else None

    def displace_for(self, service: Service, pools: PoolSet) -> frozenset[ServiceKey]:
        """Make the addresses of those provisional that must yield to a Service; return them."""
        key = service.key
        allocator = self._allocator
        held = allocator.allocations.get(key)
        if held is None or key not in self._sharers or not service.is_load_balancer:
            return frozenset()
        request = request_of(service, pools)
        if request.requested.pool in pools.pools and request.requested.pool != held.pool:
            return frozenset()
        yielding: set[ServiceKey] = set()
        for ip in request.still_wanted(held.ips):
            checked = allocator.check(request.claim, [ip])
            is_conflict = isinstance(checked, Refused) and checked.reason in _CONFLICTS
            if not (is_conflict and _requests_address(service, ip, pools)):
                continue
            conflicting = {
                other
                for other in allocator.holders(ip) - allocator.doubtful([ip]) - {key}
                if request.claim.terms.conflicts_with(allocator.allocations[other].terms)
            }
            if all(self._must_yield(other, to=key, ip=ip, pools=pools) for other in conflicting):
                yielding |= conflicting
        for other in sorted(yielding):
            allocator.put_in_doubt(other)
        return frozenset(yielding)

    def _must_yield(
        self, key: ServiceKey, *, to: ServiceKey, ip: IPAddress, pools: PoolSet
    ) -> bool:
        sharer = self._sharers.get(key)
        return (
            sharer is not None
            and self._sharers[to].seniority(ip) <= sharer.seniority(ip)
            and not _requests_address(sharer.service, ip, pools)
        )


def _requests_address(service: Service, ip: IPAddress, pools: PoolSet) -> bool:
    requested = address_request_of(service, pools)
    return ip in requested.ips or ip in requested.reserved
