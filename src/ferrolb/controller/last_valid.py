"""Writes the last valid version of each configuration object to a Secret, for the next start."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import FIELD_CONDITION, read_conditions, read_facts
from ferrolb.decisions.last_valid import EARLIER_CONDITION, UNSAVED_CONDITION, Keeper, Saved, pack
from ferrolb.model import NodeName
from ferrolb.model.rbac import LAST_VALID_NAME
from ferrolb.platform import clock
from ferrolb.platform.kube import SECRETS, ApiError, is_selected_anew
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.controller.watches import Watches
    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import ApiClient, Change, RawObject

WRITE_PAUSE_S: Final = 1.0
"""Seconds between two writes of the Secret, each of which goes to every speaker."""

MAX_RETRY_S: Final = 60.0
"""The longest pause after a failed write, as while a right is missing."""

_RIGHT_CHECK_S: Final = 5.0
"""Seconds between two looks at the cache while the Secret may not be read."""

_MAX_PAUSE_S: Final = 2.0
"""The longest pause after reading the objects; a version that lasts less may be missed."""

_PAUSE_FACTOR: Final = 10
"""After reading the objects, pause so many times as long, so that addresses are not delayed."""


class LastValidWriter:
    """Keeps the Secret up to date while this controller leads, and restores it if it is lost.

    The Secret has no owner, so that it outlasts Pods and a replaced Deployment. Readable content
    of another writer stays until the next change: controllers of two classes may share a namespace.
    """

    def __init__(
        self, client: ApiClient, watches: Watches, *, permit: Callable[[], Awaitable[object]]
    ) -> None:
        """Create the writer; `permit` returns when this controller is sure to be the leader."""
        self._client = client
        self._watches = watches
        self._permit = permit
        self._written = Saved()
        self._keeper = Keeper(self._written)
        self._changed = asyncio.Event()
        self._may_differ = asyncio.Event()

    async def run(self) -> None:
        """Follow the configuration until cancelled."""
        watches = self._watches
        for _, cache in watches.configuration():
            cache.subscribe(self._on_object)
            await cache.synced.wait()
        # the roles of earlier releases lack the right; what could not be read is not overwritten
        while watches.last_valid.is_absent:  # noqa: ASYNC110 - an empty list causes no event
            await asyncio.sleep(_RIGHT_CHECK_S)
        self._written = watches.saved_versions()
        self._keeper = Keeper(self._written)
        watches.speaker_states.subscribe(self._on_state)
        watches.last_valid.subscribe(lambda _: self._may_differ.set())
        async with asyncio.TaskGroup() as group:
            group.create_task(self._keep_written(), name="last valid secret")
            while True:
                self._changed.clear()
                started = clock.now()
                self._update()
                await asyncio.sleep(min(_PAUSE_FACTOR * (clock.now() - started), _MAX_PAUSE_S))
                await self._changed.wait()

    def _on_object(self, change: Change[RawObject]) -> None:
        uids = {obj and obj.metadata.uid for obj in (change.old, change.new)}
        if len(uids) > 1 or is_selected_anew(change):
            self._changed.set()

    def _on_state(self, change: Change[RawObject]) -> None:
        before, after = (
            {
                condition.message
                for condition in read_conditions(obj.content if obj else None)
                if condition.type in (FIELD_CONDITION, EARLIER_CONDITION, UNSAVED_CONDITION)
            }
            for obj in (change.old, change.new)
        )
        if before != after and (any(before | after) or self._keeper.saved.held):
            self._changed.set()
        elif self._keeper.saved.held:
            old, new = (obj and read_facts(obj.content) for obj in (change.old, change.new))
            if new and (not old or old.peer_values != new.peer_values):
                self._changed.set()

    def _update(self) -> None:
        watches = self._watches
        self._keeper.update(
            watches.configuration_objects(now=clock.now()),
            nodes={
                NodeName(node.metadata.name): node.metadata.labels or {}
                for node in watches.nodes.values()
            },
            states={
                NodeName(state.metadata.name.removeprefix("speaker-")): state.content
                for state in watches.speaker_states.values()
            },
            unread={
                resource.kind for resource, cache in watches.configuration() if cache.is_absent
            },
        )
        self._may_differ.set()

    async def _keep_written(self) -> None:
        pause_s = WRITE_PAUSE_S
        while True:
            await self._may_differ.wait()
            self._may_differ.clear()
            if not self._is_outdated():
                continue
            try:
                await self._write()
            except ApiError as error:
                if pause_s == WRITE_PAUSE_S:
                    get_logger().warning(
                        "cannot save the last valid configuration", error=str(error)
                    )
                self._may_differ.set()
                pause_s = min(2 * pause_s, MAX_RETRY_S)
            else:
                pause_s = WRITE_PAUSE_S
            await asyncio.sleep(pause_s)

    def _is_outdated(self) -> bool:
        wanted = self._keeper.saved
        stored = self._watches.saved_versions()
        return wanted != stored and (wanted != self._written or stored == Saved())

    async def _write(self) -> None:
        await self._permit()
        namespace = self._watches.namespace
        cache = self._watches.last_valid
        saved = self._keeper.saved
        body: JsonObject = {"data": pack(saved, invalid=self._keeper.invalid)}
        if (namespace, LAST_VALID_NAME) in cache:
            await self._client.patch(SECRETS.path(namespace, LAST_VALID_NAME), body)
        else:
            body |= {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": LAST_VALID_NAME}}
            await self._client.create(SECRETS.path(namespace), body)
        self._written = saved
