"""Runs the observer: watches the cluster, compares MetalLB with FerroLB, and serves the results."""

from __future__ import annotations

import asyncio
import os
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from time import process_time
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.observer.client import ReadingClient
from ferrolb.diagnostics.observer.observation import Observation
from ferrolb.diagnostics.observer.report import Report, log_difference
from ferrolb.platform import kube
from ferrolb.platform.runtime import (
    Health,
    Page,
    Pages,
    StartupError,
    bind_socket,
    health_app,
    metrics_app,
    serve_http,
)
from ferrolb.platform.telemetry import get_logger, new_registry

if TYPE_CHECKING:
    from pathlib import Path

    from starlette.types import ASGIApp, Receive, Scope, Send

_ROUND_S: Final = 1.0
"""The shortest pause between two rounds of comparing MetalLB's decisions with FerroLB's."""

_REST: Final = 4
"""The pause after a round of comparisons, as a multiple of its CPU time.

It limits the observer to a fifth of a core.
"""

_PIECE: Final = 50
"""How many objects are compared before the event loop may serve watches and probes."""

_OUTDATED_S: Final = 3.0
"""Seconds that a cache's watch may be down before comparisons stop using the cache.

It is below `TRANSITION_S`, so that stale data is not reported as a difference from MetalLB.
"""

_PUBLISH_S: Final = 10.0
"""The shortest time between two writes of the observer's results to its ConfigMap."""

_FIRST_ROUND: Final = "the first comparison"

_OWN_POD: Final = ("127.0.0.1", "::ffff:127.0.0.1", "::1")
"""Where `kubectl port-forward` connects from, once the API server has authorised it.

Other loopback addresses do not count: a service mesh's sidecar uses them for other Pods' requests.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class ObserverOptions:
    """The settings of `--observe`: which part of MetalLB to compare with, and where to report."""

    component: str
    """Which of MetalLB's programs is observed: `controller` or `speaker`."""
    kubeconfig: Path | None
    namespace: str
    """The namespace in which MetalLB runs."""
    node: str
    """The only node whose announcements are compared with MetalLB's; empty: all nodes."""
    host: str
    port: int
    summary_namespace: str
    """The namespace of the summary's ConfigMap; empty: that of the Pod or of the kubeconfig."""
    summary_name: str
    """The ConfigMap to which the observer writes its results; empty: nothing is written."""


async def run_observer(options: ObserverOptions) -> None:
    """Compare MetalLB's decisions with FerroLB's, and report differences, until cancelled.

    Raises:
        StartupError: there is no usable cluster configuration, or the port is taken.
    """
    try:
        access = kube.load_access(options.kubeconfig, environ=os.environ)
    except kube.ConfigError as error:
        raise StartupError(str(error)) from error
    summary = None
    if options.summary_name:
        namespace = options.summary_namespace or access.namespace or "default"
        summary = kube.CONFIG_MAPS.path(namespace, options.summary_name)
    async with ReadingClient(access, summary=summary) as client, asyncio.TaskGroup() as group:
        observer = _Observer(client, options)
        if options.port:
            listener = bind_socket(options.host, options.port)
            group.create_task(serve_http(observer.app(), listener), name="http")
        get_logger().info("observing", component=options.component, namespace=options.namespace)
        await observer.start(group)
        if summary is not None:
            group.create_task(observer.publish(summary), name="summary")
        await observer.run()


class _Observer:
    def __init__(self, client: ReadingClient, options: ObserverOptions) -> None:
        self._client = client
        self._clock = asyncio.get_running_loop().time
        self._observation = Observation(
            options.component,
            namespace=options.namespace,
            clock=self._clock,
            node=options.node,
            is_watching=lambda: not self._unwatched_resources(),
        )
        self._watches = {
            watch.resource.path(watch.namespace): watch
            for watch in self._observation.cluster.watches.values()
        }
        self._report = Report(self._observation, started=datetime.now(UTC), now=self._clock())
        self._health = Health(remarks=self._observation.ledger.obstacles)
        self._unwatched_since: dict[kube.Resource, float] = {}
        self._obstacles: list[str] = []

    def app(self) -> ASGIApp:
        """Return the HTTP app that serves health probes, metrics and the summary of differences.

        It admits every client: checking a token means creating a TokenReview, and the observer must
        work with read-only access to the API. So only clients in its own Pod learn names and
        addresses.
        """
        registry = new_registry()
        registry.register(self._report)
        probes = health_app(self._health)
        metrics = metrics_app(registry)

        async def answer(scope: Scope, receive: Receive, send: Send) -> None:
            host, _ = scope.get("client") or ("", 0)
            summary = partial(self._summary, is_public=host not in _OWN_POD)
            apps = {"/metrics": metrics, "/summary": Pages({"/summary": summary})}
            await apps.get(scope["path"].rstrip("/"), probes)(scope, receive, send)

        return answer

    async def start(self, group: asyncio.TaskGroup) -> None:
        """Start watching the cluster; return after the first comparison with MetalLB."""
        lists = {watch.resource.plural: watch.cache.synced for watch in self._watches.values()}
        for step in (*lists, _FIRST_ROUND):
            self._health.wait_for(step)
        self._health.started()
        for watch in self._watches.values():
            options = kube.ReflectorOptions(namespace=watch.namespace, optional=True)
            reflector = kube.Reflector(
                self._client, watch.resource, watch.cache, decode=watch.decode, options=options
            )
            group.create_task(reflector.run(), name=f"reflector {watch.resource.plural}")
        await kube.wait_for_lists(lists, self._health.done)
        with suppress(TimeoutError):  # the rounds report a watch that is still missing
            async with asyncio.timeout(self._client.settings.request_timeout_s):
                while self._unwatched_resources():
                    await self._client.next_watch()
        await self._compare()
        self._health.done(_FIRST_ROUND)
        get_logger().info("compared", verdict=self._report.verdict())

    async def run(self) -> None:
        """Compare MetalLB's decisions with FerroLB's in rounds, until cancelled."""
        while True:
            began = process_time()
            await self._compare()
            await asyncio.sleep(max(_ROUND_S, _REST * (process_time() - began)))

    async def publish(self, path: kube.ApiPath) -> None:
        """Keep writing the summary of differences from MetalLB to an existing ConfigMap."""
        written = failure = ""
        while True:
            if (summary := self._report.summary()) != written:
                try:
                    await self._client.patch(
                        path, {"data": {"verdict": self._report.verdict(), "summary.json": summary}}
                    )
                    written = summary
                    failure = ""
                except kube.ApiError as error:
                    if error.message != failure:
                        get_logger().warning("cannot write the summary", error=error.message)
                    failure = error.message
            await asyncio.sleep(_PUBLISH_S)

    async def _compare(self) -> None:
        now = self._clock()
        before = self._unwatched_since
        self._unwatched_since = {
            resource: before.get(resource, now) for resource in self._unwatched_resources()
        }
        outdated = [
            resource for resource, at in self._unwatched_since.items() if now - at >= _OUTDATED_S
        ]
        for number, differences in enumerate(self._observation.compare(outdated), 1):
            for difference in differences:
                log_difference(difference)
            if number % _PIECE == 0:
                await asyncio.sleep(0)
        logged, self._obstacles = self._obstacles, self._observation.ledger.obstacles()
        for obstacle in self._obstacles:
            if obstacle not in logged:
                get_logger().info("not comparable", reason=obstacle)

    def _unwatched_resources(self) -> list[kube.Resource]:
        return [
            watch.resource
            for path, watch in self._watches.items()
            if path not in self._client.watched and not watch.cache.is_absent
        ]

    def _summary(self, *, is_public: bool) -> Page:
        if missing := self._health.missing:
            return Page(body=f"waiting for {', '.join(missing)}\n".encode(), status=503)
        body = self._report.summary(is_public=is_public).encode()
        return Page(body=body, content_type="application/json")
