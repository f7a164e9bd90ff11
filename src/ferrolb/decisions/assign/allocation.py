"""Allocates addresses for a Service that has none, or returns why that fails."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.decisions.assign import events
from ferrolb.decisions.ipam import Assigned, Refused
from ferrolb.model import Annotation, Family, PoolVerdict, Reason, families_of, quote_list

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.decisions.assign.request import Request
    from ferrolb.decisions.assign.situation import Situation
    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, PoolSet


@dataclass(frozen=True, slots=True)
class RequestAllocator:
    """Allocates for one Service, by the addresses or the pool that it requests."""

    request: Request
    allocator: Allocator
    pools: PoolSet
    situation: Situation

    def allocate(self) -> Assigned | Refused:
        """Allocate at most one address of each family; a refusal changes nothing."""
        claim, requested = self.request.claim, self.request.requested
        if claim.family == Family.UNKNOWN:
            text = events.family_error(self.request.service.cluster_ips)
            return Refused(Reason.FAMILY_MISMATCH, text)
        if requested.error:
            return Refused(Reason.BAD_REQUEST, requested.error)
        if requested.ips:
            first = self._first_requested()
            return first if isinstance(first, Refused) else self.allocator.assign(claim, first)
        if (former := self._allocate_former()) is not None:
            return former
        if requested.pool is None or not self.pools.exists(requested.pool):
            return self.allocator.allocate(claim, room_for=requested.count)
        if requested.pool in self.pools.pools:
            return self.allocator.allocate_from_pool(claim, requested.pool)
        text = f"the configuration of address pool {requested.pool} is invalid"
        verdict = PoolVerdict(requested.pool, Reason.POOL_INVALID, text)
        cause = events.where_pools_are_explained(self.situation.namespace)
        return Refused(Reason.POOL_INVALID, text, (verdict,), cause)

    def would_give(self, ip: IPAddress) -> bool:
        """Return whether the Service requests this address and would be assigned it."""
        if ip not in self.request.requested.ips or self.refusal_of([ip]):
            return False
        first = self._first_requested()
        pool_of = self.allocator.pool_covering
        return not isinstance(first, Refused) and pool_of(first[0]) is pool_of(ip)

    def wrong_families(self) -> Refused | None:
        """Return a refusal if the requested addresses' IP families differ from the Service's.

        A PreferDualStack Service is exempt.
        """
        request, ips = self.request, self.request.requested.ips
        is_right = not ips or request.is_prefer_dual or families_of(ips) == request.claim.family
        return None if is_right else self.family_mismatch(ips)

    def _first_requested(self) -> tuple[IPAddress, ...] | Refused:
        """Pick at most one requested address of each family to allocate first, or refuse.

        Assignable addresses are preferred, and among them those already in the Service's status.
        """
        ips, status = self.request.requested.ips, self.request.status
        if self.request.requested.is_several:
            ips = _first_of_each(
                sorted(ips, key=lambda ip: (self.refusal_of([ip]) is not None, ip not in status))
            )
        return self.wrong_families() or self.refusal_of(ips) or ips

    def family_mismatch(self, ips: Sequence[IPAddress]) -> Refused:
        """Refuse requested addresses whose families are not the Service's."""
        text = f"{_asked(ips)} does not match the ipFamily of the service"
        return Refused(Reason.FAMILY_MISMATCH, text, cause=self._explain_family())

    def refusal_of(self, ips: Sequence[IPAddress]) -> Refused | None:
        """Return why these addresses, at most one per family, cannot be assigned; else None."""
        claim, requested = self.request.claim, self.request.requested
        pool = self.allocator.check(claim, ips)
        if isinstance(pool, Refused):
            return pool
        if (
            requested.pool is not None
            and requested.pool != pool
            and self.pools.exists(requested.pool)
        ):
            text = f"{_asked(ips)} is not compatible with requested address pool {requested.pool}"
            return Refused(
                Reason.NOT_REQUESTED, text, (PoolVerdict(pool, Reason.NOT_REQUESTED, text),)
            )
        new = [ip for ip in ips if ip not in self.request.status]
        return self.allocator.rule_conflict(claim, new) or self.allocator.foreign_conflict(
            claim, ips
        )

    def is_unused(self, ip: IPAddress) -> bool:
        """Return whether the address is free of uses that we did not assign, like a Node's IP."""
        return not self.allocator.foreign(self.request.claim.key, ip)

    def _explain_family(self) -> str:
        if self.request.claim.family == Family.DUAL:
            name = self.request.requested.source or self.request.service.annotation_name(
                Annotation.LOAD_BALANCER_IPS
            )
            return (
                f"the Service is dual-stack; request one IPv4 and one IPv6 address in {name}, "
                "or set spec.ipFamilyPolicy to PreferDualStack"
            )
        family = "IPv4" if self.request.claim.family == Family.IPV4 else "IPv6"
        return (
            f"the Service has only an {family} cluster IP; request one {family} address, "
            "or change spec.ipFamilies and spec.ipFamilyPolicy"
        )

    def _allocate_former(self) -> Assigned | None:
        """Give a deleted and recreated Service its former addresses, if still free and allowed."""
        claim, requested, former = self.request.claim, self.request.requested, self.situation.former
        if former:
            wanted = self.request.still_wanted(former)
            former = _first_of_each([ip for ip in wanted if self.refusal_of([ip]) is None])
        if not self.request.may_hold_family_of(former):
            return None
        pool = self.allocator.check(claim, former)
        if isinstance(pool, Refused):
            return None
        is_named = requested.pool is not None and self.pools.exists(requested.pool)
        is_suitable = requested.pool == pool if is_named else self.pools.pools[pool].auto_assign
        if not is_suitable or not all(map(self.is_unused, former)) or self.refusal_of(former):
            return None
        given = self.allocator.assign(claim, former)
        return given if isinstance(given, Assigned) else None


def _asked(ips: Sequence[IPAddress]) -> str:
    return f"requested loadBalancer IP(s) {quote_list(ips)}"


def _first_of_each(ips: Sequence[IPAddress]) -> tuple[IPAddress, ...]:
    return tuple({ip.version: ip for ip in reversed(ips)}.values())
