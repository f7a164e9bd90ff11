"""Types for the addresses that a Service holds, and for the result of assigning them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ferrolb.decisions.ipam.claim import Terms
    from ferrolb.model import IPAddress, PoolName, PoolVerdict


@dataclass(frozen=True, slots=True, kw_only=True)
class Allocation:
    """The addresses that one Service holds, with their pool and the terms for sharing them."""

    ips: tuple[IPAddress, ...]
    """The addresses: IPv4 first, and within a family the oldest first."""
    pool: PoolName | None
    """The addresses' pool; None if they are in no valid pool and kept anyway."""
    terms: Terms
    load_balancer_class: str = ""
    is_doubtful: bool = False
    """Whether the addresses are no longer allowed for the Service, and kept only temporarily."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Assigned:
    """The addresses that were assigned, and the verdict on each pool that was tried."""

    ips: tuple[IPAddress, ...]
    pool: PoolName
    pools: tuple[PoolVerdict, ...] = ()
