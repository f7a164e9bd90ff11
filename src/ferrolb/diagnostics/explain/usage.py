"""How full a pool is."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import PoolName

_EXACT_COUNT_LIMIT: Final = 2**32


def usage_of(decisions: Decisions, pool: PoolName) -> str:
    """Return a pool's usage in words, such as `3 of 10 IPv4 addresses assigned`."""
    counters = decisions.assigner.counters.get(pool, {})
    in_force = decisions.pools.pools.pools.get(pool)
    if counters and in_force and in_force.rules.is_closed:  # it reports none as available
        held = " and ".join(
            f"{used} IPv{version}" for version, (used, _) in counters.items() if used
        )
        why = "is retired" if in_force.rules.is_retired else "assigns no more"
        return f"{held or 'no'} addresses assigned, and it {why}"
    parts = [
        f"{used} of {used + free if free < _EXACT_COUNT_LIMIT else 'billions of'} IPv{version}"
        for version, (used, free) in counters.items()
        if used or free
    ]
    if counters and not parts and in_force and in_force.reservations:
        return "no address assigned, and none available without a reservation"
    return f"{' and '.join(parts)} addresses assigned" if parts else "its usage is not known"


def fill_of(decisions: Decisions, pool: PoolName) -> float:
    """Return the fraction of a pool's addresses that is assigned, for its fuller IP family."""
    counters = decisions.assigner.counters.get(pool, {}).values()
    return max((used / (used + max(free, 0)) for used, free in counters if used > 0), default=0.0)
