"""Makes late writes of an earlier leader fail, by changing the resourceVersion of Services."""

from __future__ import annotations

import asyncio
import secrets
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.controller.leader_election.election import InFlight
from ferrolb.model import is_served
from ferrolb.platform.kube import (
    ApiError,
    ForbiddenError,
    NotFoundError,
    QueueDriver,
    allocated_from,
    is_not_admitted,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from ferrolb.controller.leader_election.term import Term
    from ferrolb.platform.kube import Cache, ServiceObject, StatusWriter

PATIENCE_S: Final = 60.0
"""Seconds for which a new leader tries to block its predecessor's delayed Service writes.

It then assigns addresses anyway: by that time the API server has timed out those requests.
"""


async def fence_services(
    term: Term, services: Cache[ServiceObject], writer: StatusWriter, *, lb_class: str
) -> int:
    """Annotate the Services that the last leader may still write, so its late writes fail.

    Return how many there are. `services` must be current.
    """
    left = _services_to_fence(term.inherited, services, lb_class)
    count = len(left)
    # not the term's number, which a new Lease repeats: writing the same value changes no version
    token = secrets.token_hex(8)
    refused: list[str] = []

    async def fence(key: tuple[str, str]) -> None:
        await term.permit()
        try:
            with suppress(NotFoundError):
                services.put_written(await writer.write_fence(left[key], token))
        except ApiError as error:
            if not (is_not_admitted(error) or isinstance(error, ForbiddenError)):
                raise
            refused.append(str(error))  # a policy or webhook on one Service must not stop all
        del left[key]
        if not left:
            queue.stop()

    queue = QueueDriver("fence", fence, grace_s=0)
    for key in left:
        queue.add(key)
    if left:
        with suppress(TimeoutError):
            async with asyncio.timeout(PATIENCE_S):
                await queue.run()
    if left or refused:
        get_logger().warning(
            "some Services are not protected against late writes of the last leader",
            services=len(left) + len(refused),
            error=refused[0] if refused else f"not written within {PATIENCE_S:g} s",
        )
    term.on_fenced(services)
    return count


def _services_to_fence(
    in_flight: InFlight | None, services: Cache[ServiceObject], lb_class: str
) -> dict[tuple[str, str], ServiceObject]:
    ours = {
        key: obj
        for key, obj in zip(services.keys(), services.values(), strict=True)
        if obj.spec is not None
        and obj.spec.type == "LoadBalancer"
        and is_served(obj.spec.loadBalancerClass, lb_class)
    }
    if in_flight is None:  # a first installation, unless a controller has left its traces
        in_flight = InFlight(waiting=any(allocated_from(obj) for obj in ours.values()))
    return {
        key: obj
        for key, obj in ours.items()
        if in_flight.covers(str(key), is_waiting=not obj.ingress)
    }
