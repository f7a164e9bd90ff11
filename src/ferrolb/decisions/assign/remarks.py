"""Warnings about a Service's likely mistakes; they change nothing about its addresses."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.assign import events
from ferrolb.decisions.assign.ignored import ignored_annotations
from ferrolb.decisions.ipam import UseKind
from ferrolb.model import Annotation, PoolName

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.decisions.assign.request import Request
    from ferrolb.decisions.assign.situation import Situation
    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import EventNote, PoolSet


def misused_mark(request: Request, pools: PoolSet, given: PoolName | None) -> EventNote | None:
    """Return a warning if a new Service names a pool only in `ip-allocated-from-pool`, in vain.

    It is sent once, because the write of this pass replaces or removes the annotation.
    """
    service, requested = request.service, request.requested
    marked = service.allocated_from or service.legacy_pool_mark
    if not marked or marked == given or request.status or not service.is_load_balancer:
        return None
    if requested.pool or requested.ips or requested.reserved or requested.error:
        return None
    if pools.pools and not pools.exists(PoolName(marked)):
        return None  # a backup of another cluster
    mark = Annotation.IP_ALLOCATED_FROM_POOL
    return events.mark_is_no_request(mark.stable if service.allocated_from else mark.legacy, marked)


def remarks_on(
    request: Request, allocator: Allocator, pools: PoolSet, situation: Situation
) -> Iterator[EventNote]:
    """Return warnings about what works as configured but is probably a mistake."""
    service = request.service
    if situation.namespace and service.unread_external_ips:
        yield events.too_many_external_ips()
    if not (situation.namespace and service.is_load_balancer and service.cluster_ips):
        return
    key = request.claim.key
    held = allocator.allocations.get(key)
    ips = () if held is None else held.ips
    uses = [use for ip in ips for use in allocator.foreign(key, ip)]
    # whether a host still has the address, only the speakers know
    if uses := [use for use in uses if use.kind is not UseKind.HOST]:
        yield events.address_in_use(uses)
    if any(ip.is_link_local for ip in ips):
        yield events.link_local(ips)
    wanted = request.requested.pool
    has_pools = situation.reports_missing_pool and bool(pools.pools)
    if situation.lost_pool is not None and held is None:
        yield events.pool_lost(situation.lost_pool)
    elif wanted is not None and has_pools and not pools.exists(wanted):
        name = service.annotation_name(Annotation.ADDRESS_POOL)
        yield events.pool_not_found(wanted, pools.pools, annotation=name)
    marked = request.service.legacy_pool_mark
    if marked and held is not None and held.pool not in (None, marked):
        yield events.stale_pool_annotation(marked, held.pool)
    if ignored := ignored_annotations(service, None if held is None else held.pool):
        yield events.annotations_ignored(ignored)
