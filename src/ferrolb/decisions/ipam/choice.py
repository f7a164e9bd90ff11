"""Chooses a pool and its addresses, by the Service's IP families and family policy."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.ipam.pools import is_compatible
from ferrolb.decisions.ipam.refusal import closed_to
from ferrolb.decisions.ipam.rules import limit_reached
from ferrolb.model import Family, IPFamilyPolicy, PoolVerdict, Reason

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.ipam.claim import Claim
    from ferrolb.decisions.ipam.pools import Candidates, PoolState
    from ferrolb.model import IPAddress, Pool, PoolName

_VERSIONS: Final = {Family.IPV4: 4, Family.IPV6: 6}


@dataclass(frozen=True, slots=True)
class Choice:
    """A pool and the addresses to take of it, IPv4 first."""

    pool: PoolName
    ips: tuple[IPAddress, ...]


def pick(claim: Claim, found: Candidates) -> tuple[IPAddress, ...]:
    """Return those of a pool's candidate addresses that the Service's IP families call for.

    The result is empty if the candidates cannot satisfy the Service's `ipFamilyPolicy`.
    """
    has_both = found.ipv4 is not None and found.ipv6 is not None
    match claim.family:
        case Family.IPV4:
            wanted = [found.ipv4]
        case Family.IPV6:
            wanted = [found.ipv6]
        case Family.DUAL if claim.policy == IPFamilyPolicy.REQUIRE_DUAL_STACK:
            wanted = [found.ipv4, found.ipv6] if has_both else []
        case Family.DUAL if claim.policy == IPFamilyPolicy.PREFER_DUAL_STACK:
            wanted = [found.ipv4, found.ipv6]
        case _:
            wanted = []
    return tuple(ip for ip in wanted if ip is not None)


def choose(
    claim: Claim,
    states: Iterable[PoolState],
    verdicts: list[PoolVerdict],
    *,
    at_last: bool = False,
) -> Choice | None:
    """Return the first pool that best covers the Service's IP families, with its addresses.

    The first pool with every requested family wins. Failing that, if one family is enough, the
    first pool with the primary family wins, then the first with the other family.

    For each pool examined, why it was or was not chosen is appended to `verdicts`. With `at_last`,
    a pool that has no free address offers those that it holds back as a last resort.
    """
    by_family: dict[Family, Choice] = {}
    considered: list[PoolVerdict] = []
    chosen: Choice | None = None
    for state in states:
        found = state.find(claim, at_last=at_last)
        ips = pick(claim, found)
        if len(ips) == 2 or (ips and claim.family != Family.DUAL):
            chosen = Choice(state.name, ips)
            break
        if ips:
            family = Family.IPV4 if ips[0].version == 4 else Family.IPV6
            by_family.setdefault(family, Choice(state.name, ips))
        considered.append(why_not(claim, state, found))
    if chosen is None:
        secondary = Family.IPV4 if claim.primary == Family.IPV6 else Family.IPV6
        chosen = by_family.get(claim.primary) or by_family.get(secondary)
    if chosen is None:
        verdicts.extend(considered)
        return None
    verdicts.extend(verdict for verdict in considered if verdict.pool != chosen.pool)
    verdicts.append(PoolVerdict(chosen.pool, Reason.CHOSEN, "first pool that can serve it"))
    return chosen


def why_not(claim: Claim, state: PoolState, found: Candidates) -> PoolVerdict:
    """Return why a pool has no address for the Service.

    The text has no usage counts, so that it stays the same and repeated events can be merged.
    """
    have = {Family.IPV4: found.ipv4, Family.IPV6: found.ipv6}
    wanted = [claim.family] if claim.family in have else list(have)
    absent = [family for family in wanted if _VERSIONS[family] not in state.spaces]
    missing = [family for family in wanted if have[family] is None and family not in absent]
    # where one family is enough, a free address would help, so the Service must wait for it
    if absent and not (missing and claim.policy == IPFamilyPolicy.PREFER_DUAL_STACK):
        text = f"has no {_format_families(absent)} addresses"
        return PoolVerdict(state.name, Reason.NO_ADDRESS_OF_FAMILY, text)
    if any(state.at_limit(claim, _VERSIONS[family]) is not None for family in missing):
        return limit_reached(state.pool, claim).pools[0]
    if missing:
        text = f"no free {_format_families(missing)} address"
        return PoolVerdict(state.name, Reason.NO_FREE_ADDRESS, text)
    return PoolVerdict(state.name, Reason.FAMILY_MISMATCH, "ipFamilyPolicy asks for one family")


def why_skipped(pool: Pool, claim: Claim) -> PoolVerdict | None:
    """Return why an automatic search leaves the pool aside; None if it does not."""
    if not is_compatible(pool, claim):
        return PoolVerdict(pool.name, Reason.PINNED_ELSEWHERE, "pinned to other Services")
    if not pool.auto_assign:
        return PoolVerdict(pool.name, Reason.NOT_AUTO_ASSIGN, "not for automatic assignment")
    closed = closed_to(pool, claim.load_balancer_class)
    return None if closed is None else closed.pools[0]


def _format_families(families: Iterable[Family]) -> str:
    return " or ".join(f"IPv{_VERSIONS[family]}" for family in families)
