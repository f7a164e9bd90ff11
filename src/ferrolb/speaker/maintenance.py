"""Reports on a Node in maintenance that all addresses have moved away, or which remain."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Impairment
from ferrolb.model import (
    MAINTENANCE_ANNOTATION,
    EventNote,
    EventType,
    is_maintenance,
    join_some,
    quote,
)
from ferrolb.platform.kube import NODES
from ferrolb.platform.reconcile import EventSubject
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ferrolb.decisions.announce import View
    from ferrolb.model import NodeName, ServiceKey
    from ferrolb.platform.kube import Cache, NodeObject
    from ferrolb.platform.reconcile import Recorder

MAX_NAMES: Final = 10
"""The most Services that a Node's maintenance event lists as still announced there."""


class MaintenanceReporter:
    """Reports by log and event which Services a Node in maintenance still announces."""

    def __init__(
        self,
        *,
        node: NodeName,
        nodes: Cache[NodeObject],
        recorder: Recorder,
        decided: asyncio.Event,
        kept: Callable[[], Collection[ServiceKey]],
        follows_pods: Callable[[ServiceKey], bool] = lambda _: False,
    ) -> None:
        """Create the reporter of this node's maintenance; `run` starts it.

        Args:
            node: the name of this speaker's node.
            nodes: the cache of Nodes.
            recorder: sends the events.
            decided: set while no Service waits to be reconciled.
            kept: returns the Services that this node announces and is not handing over.
            follows_pods: returns whether the policy Local decides where a Service is announced.
        """
        self._node = node
        self._nodes = nodes
        self._recorder = recorder
        self._decided = decided
        self._kept = kept
        self._follows_pods = follows_pods
        self._changed = asyncio.Event()
        self._in_force = Impairment.NONE

    def set_view(self, view: View) -> None:
        """Read from `view` whether this node is in maintenance, and schedule a new report."""
        self._in_force = view.maintenance_of(self._node)
        self.touch()

    def touch(self) -> None:
        """Schedule an update of the maintenance event: the Node or its announcements changed."""
        self._changed.set()

    async def run(self) -> None:
        """Update the maintenance report after each change, until cancelled."""
        while True:
            self._changed.clear()
            await self._decided.wait()
            self.look()
            await self._changed.wait()

    def look(self) -> None:
        """Update the Node's maintenance event, and log it if it is new."""
        obj = self._nodes.get(("", self._node))
        text = None if obj is None else obj.metadata.maintenance
        if is_maintenance(text) and self._in_force is not Impairment.MAINTENANCE:
            return  # no decision has used it yet
        note = None if text is None else explain(text, sorted(self._kept()))
        if note is None and self._in_force is Impairment.CORDONED:
            note = self._explain_cordon()
        if note is None or obj is None:
            self._recorder.end(MAINTENANCE_ANNOTATION)
            return
        if not self._recorder.keep(MAINTENANCE_ANNOTATION, node_subject(obj), [note]):
            return
        is_warning = note.type is EventType.WARNING
        (get_logger().warning if is_warning else get_logger().info)(
            "maintenance", reason=note.reason, message=note.message
        )

    def _explain_cordon(self) -> EventNote | None:
        """Return the event for a cordon; None while only the eviction of Pods is awaited."""
        kept = self._kept()
        stranded = sorted(key for key in kept if not self._follows_pods(key))
        if kept and not stranded:
            return None
        return _handover_note(stranded)


def node_subject(node: NodeObject) -> EventSubject:
    """Return a Node as the subject of events."""
    return EventSubject(
        api_version=NODES.api_version,
        kind=NODES.kind,
        namespace="",
        name=node.metadata.name,
        uid=node.metadata.uid,
    )


def explain(text: str, kept: Collection[ServiceKey]) -> EventNote | None:
    """Return the event for a maintenance annotation, given the Services still announced here."""
    asked = is_maintenance(text)
    if asked is None:
        return EventNote(
            EventType.WARNING,
            "maintenanceUnclear",
            f'{MAINTENANCE_ANNOTATION} is {quote(text[:40])}, neither "true" nor "false": '
            "the node keeps its addresses",
        )
    return _handover_note(kept) if asked else None


def _handover_note(kept: Collection[ServiceKey]) -> EventNote:
    if not kept:
        return EventNote(
            EventType.NORMAL, "addressesHandedOver", "no Service is announced from this node"
        )
    names = join_some([*kept], MAX_NAMES, by=" ", show=quote)
    return EventNote(
        EventType.WARNING,
        "addressesKept",
        f"still announced from this node, as no other may: {names}",
    )
