"""The moves of addresses: from the speakers' logs, or else from events."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from ferrolb.explain import last_move, recent_moves
from ferrolb.history import Change

if TYPE_CHECKING:
    from ferrolb.history import Moves
    from ferrolb.ui.overview import Overview


def complete_moves(overview: Overview, logged: Moves) -> Moves:
    """Add the moves that `status` counts, for Services without any in the logs."""
    if logged.since and not logged.unknown:
        return logged
    snapshot, changes = overview.decisions.snapshot, list(logged.changes)
    known = {one.service for one in changes}
    for key in recent_moves(overview.decisions):
        if str(key) in known or key not in overview.services:
            continue
        timestamp, source, target = last_move(snapshot, key)
        with suppress(ValueError, OverflowError):  # an event without a time has no place here
            changes.append(
                Change(
                    at=datetime.fromisoformat(timestamp).astimezone(UTC),
                    service=str(key),
                    addresses=overview.services[key].addresses,
                    source=source,
                    target=target,
                    code="",
                    why="",
                    outage_s=None,
                )
            )
    unread = [snapshot.unread["Event"]] if "Event" in snapshot.unread else []
    return replace(
        logged,
        changes=tuple(sorted(changes, key=lambda one: one.at, reverse=True)),
        unknown=(*logged.unknown, *unread),
    )
