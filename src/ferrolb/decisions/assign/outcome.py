"""The result of reconciling a Service: the status to write, its events, and Services to requeue."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.decisions.assign.request import addresses_in
from ferrolb.model import PoolName, Verdict

if TYPE_CHECKING:
    from ferrolb.model import EventNote, IPAddress, OwnPool, Reason, Service, ServiceKey


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """What the controller must write, report and queue after a pass over one Service.

    The order for the caller: if `is_changed`, write the status; once that has succeeded, call
    `Engine.on_status_written` with the Service as written; unless `is_repeat`, record `events`;
    queue `wake`. A write that fails needs nothing but another pass: it comes to the same addresses.
    """

    key: ServiceKey
    addresses: tuple[IPAddress, ...]
    """What the status shall hold, IPv4 first; means nothing unless `is_changed`."""
    pool: PoolName | None
    """The pool to name in the Service's annotation `ip-allocated-from-pool`; None: omit it.

    A Service without addresses has it only for the pool that it names and has used.
    """
    is_changed: bool
    """The status must be written: addresses or annotation differ, or may differ after a write
    whose result is unknown."""
    events: tuple[EventNote, ...]
    """The Events to record on the Service.

    A warning that it got no address is included at every reconciliation while that stays true.
    """
    is_repeat: bool
    """Whether `events` are the same as when this Service was last reconciled."""
    verdict: Verdict
    wake: frozenset[ServiceKey]
    """Waiting Services to requeue, since they may get an address that this reconciliation freed."""
    own_pool: OwnPool | None = None
    """What the Service's condition `OWN_POOL` shall say, whether or not `is_changed`."""
    reported: tuple[EventNote, ...] = ()
    """The events that were recorded earlier; the caller skips these when it records `events`."""
    look_again_s: float | None = None
    """Seconds after which to reconcile the Service again, even if nothing changes."""


def untouched(
    service: Service, reason: Reason, wake: frozenset[ServiceKey] = frozenset()
) -> Outcome:
    """Return the result of a reconciliation that neither changes the Service nor records events."""
    return Outcome(
        key=service.key,
        addresses=addresses_in(service.addresses_in_status),
        pool=None if service.allocated_from is None else PoolName(service.allocated_from),
        is_changed=False,
        events=(),
        is_repeat=False,
        verdict=Verdict(reason=reason),
        wake=wake,
        own_pool=service.own_pool,
    )


def differs(service: Service, addresses: tuple[IPAddress, ...], pool: PoolName | None) -> bool:
    """Return whether the Service shows other addresses, ignoring order, or another pool."""
    shown = [entry.ip for entry in service.ingress]
    return (
        len(shown) != len(addresses)
        or set(shown) != set(addresses)
        or service.allocated_from != pool
    )
