"""Groups the moves of addresses between nodes, from logs or events, into incidents by cause."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import last_move, recent_moves
from ferrolb.diagnostics.history import Change
from ferrolb.diagnostics.rows import natural

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.diagnostics.history import Moves
    from ferrolb.diagnostics.ui.overview import Overview

_PAUSE: Final = timedelta(seconds=10)
"""The longest gap between address moves grouped as one incident; enough for MetalLB's gossip."""

_ARRIVALS: Final = frozenset({"nodeReturned", "preferred", "elected", "announced"})
"""The cause codes for which an address's move is attributed to its new node, not its old one."""


@dataclass(frozen=True, slots=True)
class Incident:
    """Address moves that one cause on one node set off together; at most one per Service."""

    name: str
    """The incident's identifier in URLs; adding later address moves does not change it."""
    moves: Sequence[Change]
    """The moves of addresses between nodes in this incident, the oldest first."""

    @property
    def why(self) -> str:
        """Why the addresses moved.

        The shortest of the moves' explanations is used: longer ones add details of one Service.
        """
        return min((change.why for change in self.moves), key=len)

    @property
    def sources(self) -> list[str]:
        """The nodes that the addresses moved away from in this incident."""
        return sorted({change.source for change in self.moves} - {""}, key=natural)

    @property
    def targets(self) -> list[str]:
        """The nodes that took over the addresses in this incident."""
        return sorted({change.target for change in self.moves} - {""}, key=natural)

    @property
    def lost(self) -> int:
        """The number of Services that no node took over."""
        return sum(not change.target for change in self.moves)

    @property
    def outage_s(self) -> float | None:
        """The longest known time for which an address was unreachable in this incident."""
        return max(
            (change.outage_s for change in self.moves if change.outage_s is not None), default=None
        )

    @property
    def is_fault(self) -> bool:
        """Whether a failure forced any of the incident's addresses to change node."""
        return any(change.is_fault for change in self.moves)


def find_incidents(changes: Sequence[Change]) -> list[Incident]:
    """Group address moves with the same cause and node into incidents; both are newest first."""
    groups: list[tuple[str, dict[str, Change]]] = []
    latest: dict[tuple[str, str], dict[str, Change]] = {}
    for change in reversed(changes):
        node = change.target if change.code in _ARRIVALS else change.source
        group = latest.get((change.code, node))
        if (
            not group
            or change.service in group
            or change.at - next(reversed(group.values())).at > _PAUSE
        ):
            group = latest[change.code, node] = {}
            groups.append((f"{change.at:%Y%m%dT%H%M%S.%f}-{change.code}-{node}", group))
        group[change.service] = change
    return [Incident(name, tuple(group.values())) for name, group in reversed(groups)]


def complete_moves(overview: Overview, logged: Moves) -> Moves:
    """Return the logged address moves; if logs are incomplete, add those from Kubernetes events."""
    if logged.since and not logged.unknown:
        return logged
    snapshot = overview.decisions.snapshot
    changes = list(logged.changes)
    known = {change.service for change in changes}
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
        changes=tuple(sorted(changes, key=lambda change: change.at, reverse=True)),
        unknown=(*logged.unknown, *unread),
    )
