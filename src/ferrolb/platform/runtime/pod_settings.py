"""Reads the annotations of a program's own Pod that stand for flags.

MetalLB's operator passes the user's annotations on to the Pods, but no flags or variables.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ferrolb.model import EventNote, EventType, array_at, object_at, text_at
from ferrolb.platform.kube import (
    PODS,
    ApiError,
    ClientSettings,
    ConfigError,
    ForbiddenError,
    ListOptions,
    NotFoundError,
    connect,
    parse_object,
    pod_subject,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Mapping
    from pathlib import Path

    from ferrolb.model import Json
    from ferrolb.platform.kube import ApiClient, EventRecorder
    from ferrolb.platform.reconcile import EventSubject

_PREFIX: Final = "ferrolb.io/"

_FIRST_TRY: Final = ClientSettings(request_timeout_s=3.0, list_timeout_s=3.0)
"""The program answers no probe during the first try, so that one is short."""

_RETRY_S: Final = 2.0


@dataclass(frozen=True, slots=True, kw_only=True)
class PodSettings:
    """A Pod's annotations under `ferrolb.io/`."""

    pod: EventSubject | None = None
    values: Mapping[str, str] = field(default_factory=dict)
    """By the flag's name, such as `failover-time`."""
    ignored: tuple[str, ...] = ()
    """For each annotation without effect, a sentence that says why."""

    def report(self, recorder: EventRecorder) -> None:
        """Log the ignored annotations, and keep a Warning for each on the Pod."""
        if self.pod is None:
            return
        notes = (EventNote(EventType.WARNING, "AnnotationIgnored", why) for why in self.ignored)
        for note in recorder.keep(PodSettings, self.pod, notes):
            get_logger().warning("an annotation of the Pod is ignored", why=note.message)


@dataclass(frozen=True, slots=True, kw_only=True)
class PodSearch:
    """How a program finds its Pod. Older operators tell a speaker only its node."""

    kubeconfig: Path | None
    namespace: str
    name: str
    node: str = ""
    labels: str = ""

    async def read(self, settings: ClientSettings | None = None) -> PodSettings:
        """Return the Pod's settings; none if it does not exist or may not be read.

        Raises:
            ApiError: the API server has failed; ask again.
        """
        try:
            async with connect(self.kubeconfig, settings) as client:
                return _settings_of(await self._find(client))
        except ForbiddenError:
            get_logger().info("the Pod's annotations do not apply: the role may not read Pods")
        except ConfigError, NotFoundError:
            pass  # the program itself reports both
        return PodSettings()

    async def _find(self, client: ApiClient) -> Json:
        selector = f"spec.nodeName={self.node}"
        if self.name:
            selector = f"metadata.name={self.name}"
            with suppress(ForbiddenError):  # older roles may only list
                return parse_object(await client.get(PODS.path(self.namespace, self.name)))
        options = ListOptions(field_selector=selector, label_selector=self.labels)
        pods = parse_object(await client.list_page(PODS.path(self.namespace), options))
        return max(array_at(pods, "items"), key=_recency, default=None)


async def run_with_pod_settings(
    search: PodSearch, run: Callable[[PodSettings], Coroutine[object, object, None]]
) -> None:
    """Run a program with its Pod's settings.

    Until the API server answers, the program runs without them, to serve probes and to gossip.
    If there turn out to be any, it is stopped and run again.
    """
    settings = None
    with suppress(ApiError):
        settings = await search.read(_FIRST_TRY)
    if settings is None:
        async with asyncio.TaskGroup() as group:
            program = group.create_task(run(PodSettings()), name="program")
            settings = await _read_later(search)
            if not settings.values:
                return  # when the program ends
            get_logger().info("starting again, with the Pod's annotations")
            program.cancel()
    await run(settings)


async def _read_later(search: PodSearch) -> PodSettings:
    while True:
        await asyncio.sleep(_RETRY_S)
        with suppress(ApiError):
            return await search.read()


def _recency(pod: Json) -> tuple[bool, str]:
    """Rank a node's Pods: the previous one may still be listed."""
    is_deleted = bool(text_at(pod, "metadata", "deletionTimestamp"))
    return not is_deleted, text_at(pod, "metadata", "creationTimestamp")


def _settings_of(pod: Json) -> PodSettings:
    metadata = object_at(pod, "metadata")
    values = {
        name.removeprefix(_PREFIX): text_at(value)
        for name, value in object_at(metadata, "annotations").items()
        if name.startswith(_PREFIX)
    }
    subject = pod_subject(*(text_at(metadata, key) for key in ("namespace", "name", "uid")))
    return PodSettings(pod=subject, values=values)
