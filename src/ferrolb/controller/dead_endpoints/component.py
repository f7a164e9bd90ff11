"""Watches the speakers' reports and the labelled Services, and checks the rights for them."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.controller.dead_endpoints.marker import Marker
from ferrolb.decisions.dead_nodes import DROP_LABEL
from ferrolb.model.rbac import RULES_OF_DEAD_ENDPOINTS, Right
from ferrolb.platform.kube import (
    CONFIGURATION_STATES,
    IMPATIENT,
    SERVICES,
    ApiError,
    Cache,
    Follower,
    ReflectorOptions,
    connect,
    decode_raw,
    decode_service,
    has_right,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.controller.options import ControllerOptions
    from ferrolb.platform.kube import ApiClient, EventRecorder, RawObject, Rights, ServiceObject
    from ferrolb.platform.telemetry import ControllerMetrics

RIGHTS_S: Final = 60.0
LACKING_RIGHTS_S: Final = 10.0
"""Seconds between two reviews of the rights, and the same while one is missing."""


async def drop_dead_endpoints(
    options: ControllerOptions,
    *,
    rights: Rights,
    recorder: EventRecorder,
    metrics: ControllerMetrics,
) -> None:
    """Run until cancelled, on a connection that soon gives up on a dead API server."""
    states: Cache[RawObject] = Cache()
    services: Cache[ServiceObject] = Cache()
    of_speakers = ReflectorOptions(
        namespace=options.namespace,
        label_selector="metallb.io/component-type=speaker",
        optional=True,
    )
    labelled = ReflectorOptions(label_selector=f"{DROP_LABEL}=true")
    async with connect(options.kubeconfig, IMPATIENT) as client, asyncio.TaskGroup() as group:
        marker = Marker(
            client, services, namespace=options.namespace, recorder=recorder, metrics=metrics
        )
        states.subscribe(marker.on_state)
        follower = Follower(client, group, metrics=metrics, on_return=lambda: None)
        follower.follow(CONFIGURATION_STATES, states, decode_raw, of_speakers)
        follower.follow(SERVICES, services, decode_service, labelled)
        await services.synced.wait()
        group.create_task(marker.run(), name="marker")
        await _review_rights(client, services, rights, own_namespace=options.namespace)


async def _review_rights(
    client: ApiClient, services: Cache[ServiceObject], rights: Rights, *, own_namespace: str
) -> None:
    """Report missing rights before a node dies; only then would a request show them."""
    has_changed = asyncio.Event()
    services.subscribe(lambda change: None if change.old and change.new else has_changed.set())
    missing: list[Right] = []
    while True:
        has_changed.clear()
        needed = _needed_rights(own_namespace, sorted({key.namespace for key in services}))
        with suppress(ApiError):  # the watches log an outage
            missing = [right for right in needed if not await has_right(client, right)]
        rights.set_needed(missing, by=DROP_LABEL)
        with suppress(TimeoutError):
            async with asyncio.timeout(LACKING_RIGHTS_S if missing else RIGHTS_S):
                await has_changed.wait()


def _needed_rights(own_namespace: str, namespaces: Iterable[str]) -> Iterator[Right]:
    states = CONFIGURATION_STATES
    yield Right(group=states.group, resource=states.plural, verb="watch", namespace=own_namespace)
    for namespace in namespaces:
        for rule in RULES_OF_DEAD_ENDPOINTS:
            for verb in rule.verbs:
                yield Right(
                    group=rule.group, resource=rule.resource, verb=verb, namespace=namespace
                )
