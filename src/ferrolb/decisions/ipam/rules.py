"""Enforces a pool's exclusions, namespace quota, allowed classes and retirement.

They apply when an address is given, never to one that is held.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.decisions.ipam.refusal import Refused, closed_to, refuse
from ferrolb.model import PoolRule, Reason, quote, quote_some

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ferrolb.decisions.ipam.allocation import Allocation
    from ferrolb.decisions.ipam.claim import Claim
    from ferrolb.decisions.ipam.pools import PoolState
    from ferrolb.model import IPAddress, Pool, PoolName, ServiceKey


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleViolation:
    """Services that keep addresses against a pool restriction, such as an exclusion or a quota."""

    pool: PoolName
    rule: PoolRule
    services: tuple[ServiceKey, ...]
    """The Services that keep addresses which the pool would no longer give them, sorted.

    For a reservation, they are followed by those that it names.
    """
    detail: str = ""
    """The whole message, for a reservation: each is reported by itself."""

    @property
    def text(self) -> str:
        """A message that names the broken pool restriction and some of the Services."""
        if self.detail:
            return self.detail
        kept = {
            PoolRule.EXCLUDE: "excluded addresses",
            PoolRule.RETIRED: "addresses of this retired pool",
            PoolRule.CLASSES: "addresses, although their loadBalancerClass is not listed",
            PoolRule.MAX_PER_NAMESPACE: "more addresses than their namespace may have",
        }[self.rule]
        return (
            f"these Services keep {kept}, and may not get them back if they are created again: "
            f"{quote_some(self.services)}"
        )


def rule_against(state: PoolState, claim: Claim, ips: Sequence[IPAddress]) -> Refused | None:
    """Return a refusal if the pool's exclusions, quota, classes or retirement forbid the IPs.

    `ips` has at most one address of each family.
    """
    if ips and (closed := closed_to(state.pool, claim.load_balancer_class)) is not None:
        return closed
    for ip in ips:
        if state.is_excluded(ip):
            text = f"{quote(ip)} is excluded from pool {state.name}"
            cause = f"request another address, or remove it from {PoolRule.EXCLUDE} of the pool"
            return refuse(Reason.EXCLUDED, text, state.name, cause=cause)
        held = state.at_limit(claim, ip.version)
        if held is not None and ip not in held:
            return limit_reached(state.pool, claim)
    return None


def limit_reached(pool: Pool, claim: Claim) -> Refused:
    """Refuse because the namespace has as many addresses of the pool as it may."""
    text = (
        f"the namespace {quote(claim.key.namespace)} has reached its limit of "
        f"{pool.rules.max_per_namespace} in pool {pool.name}"
    )
    cause = f"free or share one of its addresses, or raise {PoolRule.MAX_PER_NAMESPACE} of the pool"
    return refuse(Reason.NAMESPACE_LIMIT, text, pool.name, cause=cause)


def violations_of(
    state: PoolState, held: Mapping[ServiceKey, Allocation]
) -> Iterator[RuleViolation]:
    """Yield each pool restriction, such as a quota, with the Services in `held` that break it."""
    rules = state.pool.rules
    broken = {
        PoolRule.EXCLUDE: [
            key for key, allocation in held.items() if any(map(state.is_excluded, allocation.ips))
        ],
        PoolRule.MAX_PER_NAMESPACE: [
            key
            for key, allocation in held.items()
            if state.is_over_limit(key.namespace, allocation.ips)
        ],
        PoolRule.RETIRED: list(held) if rules.is_retired else [],
        PoolRule.CLASSES: [
            key
            for key, allocation in held.items()
            if not rules.admits_class(allocation.load_balancer_class)
        ],
    }
    for rule, keys in broken.items():
        if keys:
            yield RuleViolation(pool=state.name, rule=rule, services=tuple(sorted(keys)))
