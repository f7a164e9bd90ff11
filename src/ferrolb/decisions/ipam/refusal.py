"""The value that the allocator returns when it cannot assign an address."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.model import PoolRule, PoolVerdict, Reason, describe_classes, quote, quote_list

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import Family, IPAddress, Pool, PoolName


@dataclass(frozen=True, slots=True)
class Refused:
    """Why no address was assigned; `text` is the error message, MetalLB's where it has one."""

    reason: Reason
    text: str
    pools: tuple[PoolVerdict, ...] = ()
    cause: str = ""
    """The details and remedy that are appended to the short error message `text`; may be empty."""

    @property
    def explanation(self) -> str:
        """The full message about the refused address: `text`, then the details in `cause`."""
        return f"{self.text}: {self.cause}" if self.cause else self.text


def refuse(reason: Reason, text: str, pool: PoolName | None = None, *, cause: str = "") -> Refused:
    """Build a refusal to assign an address; if `pool` is given, record it as the refusing pool."""
    verdicts = () if pool is None else (PoolVerdict(pool, reason, text, cause),)
    return Refused(reason, text, verdicts, cause)


def not_in_config(
    ips: Sequence[IPAddress], pools: tuple[PoolVerdict, ...], *, cause: str = ""
) -> Refused:
    """Build the error "... is not allowed in config": no single pool contains all of `ips`."""
    named = quote(ips[0]) if len(ips) == 1 else quote_list(ips)
    return Refused(Reason.NOT_IN_POOL, f"{named} is not allowed in config", pools, cause)


def none_available(verdict: PoolVerdict, family: Family | None) -> Refused:
    """Build the allocation error "no available IPs in pool ..." from one pool's `verdict`.

    The message names `family` unless that is None. If the Service's namespace has reached its limit
    of addresses, the verdict's own message is used instead.
    """
    if verdict.reason is Reason.NAMESPACE_LIMIT:
        return Refused(verdict.reason, verdict.text, (verdict,), verdict.cause)
    cause = verdict.cause
    if verdict.reason is Reason.NO_ADDRESS_OF_FAMILY:
        cause = "the pool needs a range for each of the Service's ipFamilies; add the missing one"
    text = f"no available IPs in pool {verdict.pool}"
    text += "" if family is None else f" for {family} IPFamily"
    return refuse(verdict.reason, text, verdict.pool, cause=cause)


def closed_to(pool: Pool, load_balancer_class: str) -> Refused | None:
    """Return why a pool assigns no address to Services of this loadBalancerClass, or None."""
    rules = pool.rules
    name = pool.name
    if rules.unreadable_bans:
        text = f"pool {name} assigns nothing while an annotation cannot be read"
        cause = f"correct {' and '.join(sorted(rules.unreadable_bans))}; the pool's events say how"
        return refuse(Reason.RULE_UNREADABLE, text, name, cause=cause)
    if rules.is_retired:
        cause = f"use another pool, or remove its annotation {PoolRule.RETIRED}"
        return refuse(Reason.POOL_RETIRED, f"pool {name} is retired", name, cause=cause)
    if not rules.admits_class(load_balancer_class):
        text = f"pool {name} is only for Services {describe_classes(rules.classes or ())}"
        cause = f"use another pool, or add this Service's class to {PoolRule.CLASSES}"
        return refuse(Reason.CLASS_NOT_ADMITTED, text, name, cause=cause)
    return None
