"""Keeps a Service that has a pool of its own out of the pools for everybody.

A pool for everybody is often a public one. So a team's Service waits while the team's pools are
full, closed or invalid, unless those have `ferrolb.io/overflow`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.ipam.pools import is_compatible, precedence
from ferrolb.model import Annotation, IPFamilyPolicy, PoolRule, PoolVerdict, Reason

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.ipam.claim import Claim
    from ferrolb.model import Pool, PoolName

_WAYS_OUT: Final = (
    f"make room in its own pool, name this one in {Annotation.ADDRESS_POOL.stable}, or annotate "
    f"its own with {PoolRule.OVERFLOW}=true"
)


def is_own(pool: Pool, claim: Claim) -> bool:
    """Return whether a pool selects the Service in particular, and could give it a first address.

    It does not matter whether the pool is full or closed. An invalid pool without a readable range
    may be meant to have any IP family.
    """
    if pool.allocation is None or pool.allocation.is_for_everybody or not pool.auto_assign:
        return False
    if not (is_compatible(pool, claim) and pool.rules.admits_class(claim.load_balancer_class)):
        return False
    versions = {prefix.version for prefix in pool.prefixes} or {4, 6}
    covers = any if claim.policy == IPFamilyPolicy.PREFER_DUAL_STACK else all
    return covers(version in versions for version in claim.versions)


class OwnPools:
    """A Service's own pools, and which others it may get an address from without a request."""

    def __init__(self, claim: Claim, pools: Iterable[Pool]) -> None:
        own = [pool for pool in pools if is_own(pool, claim)]
        self.names: Final = frozenset(pool.name for pool in own)
        self._former = claim.own_pool
        self._first = min(
            (precedence(pool) for pool in own if not pool.rules.overflows), default=None
        )

    def allow(self, pool: Pool) -> bool:
        """Return whether the Service may get one of this pool's addresses.

        A pool that the administrator has ranked before its own ones is no overflow, and stays open
        to it until it has had an address from one of those.
        """
        if pool.name in self.names or pool.name == self._former:
            return True
        return self._former is None and (self._first is None or precedence(pool) < self._first)


def not_own(pools: Sequence[PoolName]) -> list[PoolVerdict]:
    """Return the verdicts of the pools that `OwnPools` rules out; the first has the remedy."""
    text = "not for a Service with a pool of its own"
    return [
        PoolVerdict(name, Reason.NOT_OWN_POOL, text, "" if place else _WAYS_OUT)
        for place, name in enumerate(pools)
    ]
