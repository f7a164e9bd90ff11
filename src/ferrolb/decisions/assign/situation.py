"""The history and settings that affect a Service's address assignment, beside its own fields."""

from __future__ import annotations

from dataclasses import dataclass, field
from types import MappingProxyType
from typing import TYPE_CHECKING

from ferrolb.decisions.ipam import AsideUse

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.model import IPAddress, NodeName, OwnPool, PoolName, ServiceKey


@dataclass(frozen=True, slots=True, kw_only=True)
class Situation:
    """The history and settings for reconciling one Service, such as its former addresses."""

    is_patient: bool = False
    """The Service keeps, for now, addresses that the configuration or other Services have made
    illegal. The cause may be temporary, such as a pool that is being replaced."""
    leaves_foreign: bool = False
    """Whether another load balancer's address stays in the status until we can assign one."""
    wanted_pool: PoolName | None = None
    """The pool that the Service requested when it was last reconciled."""
    former: tuple[IPAddress, ...] = ()
    """Addresses to give back to the Service if they are still free.

    It lost them recently, or held them before it was deleted and created again.
    """
    recorded: tuple[IPAddress, ...] = ()
    """Addresses that the Service may have had, with an unknown manifest.

    It gets them back like `former`, but not instead of a pool of higher precedence.
    """
    aside: AsideUse = AsideUse.LAST
    own_pool: OwnPool | None = None
    """The pool that the Service has had addresses from, and waits for."""
    lost_pool: PoolName | None = None
    """The pool that the Service names and has had an address from, if it no longer exists."""
    awaits_pools: bool = False
    """No pool is chosen for the Service yet, because a more suitable one may be about to come."""
    follows_reservation: bool = False
    """The Service is so new that a reservation still replaces the address chosen for it."""
    moves_too: Callable[[ServiceKey], bool] = frozenset[object]().__contains__
    """Returns whether a Service that shares its address is also about to follow a reservation."""
    unwritten: frozenset[IPAddress] = frozenset()
    """Addresses that were assigned to the Service and are not in its status yet."""
    written: Mapping[IPAddress, int] = field(default_factory=lambda: MappingProxyType({}))
    """For each recently assigned address, the resourceVersion at which the status first had it."""
    reports_missing_pool: bool = True
    """An event may say that the requested pool is missing. False at first, because the same
    `kubectl apply` may be about to create the pool."""
    older_speakers: frozenset[NodeName] = frozenset()
    """Nodes whose speakers cannot announce several addresses of one family for a Service."""
    is_promised: Callable[[IPAddress], bool] | None = None
    """Returns whether an address should be left free for another Service that requests it.

    That Service gets the address when it is next reconciled. None if no Service waits for one.
    """
    namespace: str = ""
    """The namespace of the IPAddressPools, for advice in Events on how to fix a failed assignment.

    If it is empty, Events have only the text that MetalLB would write.
    """


NOTHING_SPECIAL = Situation()
