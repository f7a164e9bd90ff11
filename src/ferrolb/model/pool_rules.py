"""Pool annotations such as exclusions and quotas. They limit new assignments, and revoke none."""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model.address import IPAddress, IPNetwork
    from ferrolb.model.names import ServiceKey


class PoolRule(StrEnum):
    """The annotations of an IPAddressPool, by their full names."""

    EXCLUDE = "ferrolb.io/exclude"
    REUSE_AFTER = "ferrolb.io/reuse-after"
    MAX_PER_NAMESPACE = "ferrolb.io/max-per-namespace"
    RETIRED = "ferrolb.io/retired"
    CLASSES = "ferrolb.io/classes"
    EXTERNAL_IPS = "ferrolb.io/external-ips"
    ANNOUNCE_CLASSES = "ferrolb.io/announce-classes"
    RESERVE = "ferrolb.io/reserve"
    OVERFLOW = "ferrolb.io/overflow"


_BANS: Final = frozenset(
    {
        PoolRule.EXCLUDE,
        PoolRule.MAX_PER_NAMESPACE,
        PoolRule.RETIRED,
        PoolRule.CLASSES,
    }
)
"""The pool annotations that close the pool if they cannot be read."""

UNKNOWN_NAMESPACE: Final = "?"
"""Stands for the namespace that a malformed reservation lacks."""


@dataclass(frozen=True, slots=True)
class Reservation:
    """The addresses that `ferrolb.io/reserve` keeps for one Service."""

    service: ServiceKey
    ips: tuple[IPAddress, ...]
    is_unreadable: bool = False
    """Its line has an error and no valid predecessor: the Service waits, and `ips`, which are the
    legible addresses, go to nobody. The namespace may be `UNKNOWN_NAMESPACE`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PoolRules:
    """The values of a pool's annotations; the defaults are those of a pool without any."""

    excluded: tuple[IPNetwork, ...] = ()
    """Prefixes that are never newly assigned. They may overlap, or lie outside the pool."""
    reuse_after_s: float = 0.0
    max_per_namespace: int | None = None
    """Most distinct addresses of each IP family for one namespace; None for no limit."""
    is_retired: bool = False
    overflows: bool = False
    """Whether the Services that the pool selects may fall back on the pools for everybody."""
    classes: frozenset[str] | None = None
    """The loadBalancerClasses that may use the pool, "" for Services without one; None: all."""
    takes_external_ips: bool = False
    """Whether a Service can request an address of the pool through `spec.externalIPs`."""
    announced_classes: frozenset[str] = frozenset()
    """Other loadBalancerClasses whose addresses we announce; their controllers assign them."""
    reservations: tuple[Reservation, ...] = ()
    """As written, one for each Service; `Pool.reservations` has those in effect."""
    written: frozenset[PoolRule] = frozenset()
    """The `ferrolb.io/` annotations in effect on the pool.

    That includes malformed ones that keep their last valid value.
    """
    texts: tuple[tuple[PoolRule, str], ...] = field(default=(), compare=False, repr=False)
    """The last valid text of each of these annotations."""
    unreadable: frozenset[PoolRule] = frozenset()
    """The malformed annotations that have no earlier valid value to fall back on."""

    @property
    def unreadable_bans(self) -> frozenset[PoolRule]:
        """The malformed annotations that were meant to restrict address assignment.

        While there are any, the pool assigns nothing new, since that might violate them.
        """
        return self.unreadable & _BANS

    @property
    def is_closed(self) -> bool:
        """Whether the pool assigns nothing new."""
        return self.is_retired or bool(self.unreadable_bans)

    def excludes(self, ip: IPAddress) -> bool:
        """Return whether the pool's `ferrolb.io/exclude` covers the address, by a linear search."""
        return any(ip in prefix for prefix in self.excluded)

    def covered_versions(self, prefixes: Iterable[IPNetwork]) -> list[int]:
        """Return the IP versions whose prefixes are all excluded entirely."""
        if not self.excluded:
            return []
        runs: list[tuple[int, int, int]] = []
        for version, first, last in sorted(map(_span, self.excluded)):
            if runs and runs[-1][0] == version and first <= runs[-1][2] + 1:
                runs[-1] = version, runs[-1][1], max(last, runs[-1][2])
            else:
                runs.append((version, first, last))
        covered: dict[int, bool] = {}
        for version, first, last in map(_span, prefixes):
            run = runs[bisect_left(runs, (version, first + 1)) - 1]
            is_inside = run[0] == version and run[1] <= first and last <= run[2]
            covered[version] = is_inside and covered.get(version, True)
        return [version for version in sorted(covered) if covered[version]]

    def admits_class(self, load_balancer_class: str | None) -> bool:
        """Return whether Services of this class may get addresses from the pool."""
        return self.classes is None or (load_balancer_class or "") in self.classes

    def announces(self, load_balancer_class: str | None, ip: IPAddress) -> bool:
        """Return whether `ip` may be announced for a Service of another loadBalancerClass.

        The caller checks that no other Service has the address.
        """
        return (load_balancer_class or "") in self.announced_classes and not self.excludes(ip)


def _span(prefix: IPNetwork) -> tuple[int, int, int]:
    return prefix.version, int(prefix.network_address), int(prefix.broadcast_address)


NO_RULES: Final = PoolRules()
