"""Tells a move in progress from an address that nobody announces.

A move deletes one node's status object before it creates the other's. What has caused the move
shows when it began.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain.catalogue import of_events
from ferrolb.diagnostics.explain.events import newest_event
from ferrolb.diagnostics.explain.finding import age_s
from ferrolb.diagnostics.snapshot import MOVE_S, NEW_S

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import NodeName, Service


def is_moving(
    decisions: Decisions,
    service: Service,
    nodes: Collection[NodeName],
    *,
    awaited: NodeName | None = None,
) -> bool:
    """Return whether a Service that was announced before may be moving from or to these nodes.

    `awaited` is an elected node that does not announce it yet. Its speaker's report may be the
    cause: nothing else tells that its link is back.
    """
    snapshot = decisions.snapshot
    if snapshot.now is None:
        return False
    event = newest_event(
        snapshot,
        service,
        of_events.NODE_ASSIGNED,
        of_events.NOT_ANNOUNCED,
        of_events.ANNOUNCE_FAILED,
    )
    if event and event.entry is not of_events.NODE_ASSIGNED:
        return False
    if not event and service.created and (snapshot.now - service.created).total_seconds() < NEW_S:
        return False
    times = (
        *snapshot.writes.times(service.key, nodes),
        *(decisions.facts[node].started.isoformat() for node in nodes if node in decisions.facts),
        decisions.facts[awaited].written.isoformat()
        if awaited and awaited in decisions.facts
        else "",
    )
    ages = (age_s(snapshot, time) for time in times)
    return any(age is not None and abs(age) < MOVE_S for age in ages)
