"""Finds the Services whose layer 2 address has moved, from the events `nodeAssigned`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import parts_of
from ferrolb.diagnostics.explain import texts
from ferrolb.diagnostics.explain.finding import age_s
from ferrolb.model import text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Decisions, Snapshot
    from ferrolb.model import JsonObject, ServiceKey

_HOUR_S: Final = 3600.0


def recent_moves(decisions: Decisions) -> list[ServiceKey]:
    """Return the Services whose events show a change of announcing node in the last hour.

    A move is missed once the former node's event has expired. Services that several nodes announce
    at once are left out: those on BGP, and those with a node for each address.

    If the cluster is read from saved files, events of any age count.
    """
    snapshot = decisions.snapshot
    moved = []
    for key, events in snapshot.events.items():
        service = snapshot.services.get(key)
        if (
            len(events) < 2
            or service is None
            or key in snapshot.bgp
            or len(parts_of(service, decisions.view)) > 1
            or service.allocated_from in decisions.view.routed_pools
        ):
            continue
        own = _announcements(snapshot, key)
        recent = {_node(event) for event in own if _is_recent(snapshot, event, "lastTimestamp")}
        earlier = {
            _node(event) for event in own if not _is_recent(snapshot, event, "firstTimestamp")
        }
        if len(recent) > 1 or (earlier and recent - earlier):
            moved.append(key)
    return sorted(moved)


def last_move(snapshot: Snapshot, key: ServiceKey) -> tuple[str, str, str]:
    """Return the timestamp, former node and new node for a Service of `recent_moves`."""
    current = snapshot.layer2.get(key, {})
    *earlier, new = sorted(
        _announcements(snapshot, key),
        key=lambda event: (text_at(event, "lastTimestamp"), _node(event) in current),
    )
    former = next(event for event in reversed(earlier) if _node(event) != _node(new))
    # an event that began before the former node's was repeated when the address came back
    is_back = text_at(new, "firstTimestamp") < text_at(former, "lastTimestamp")
    return text_at(new, "lastTimestamp" if is_back else "firstTimestamp"), _node(former), _node(new)


def _announcements(snapshot: Snapshot, key: ServiceKey) -> list[JsonObject]:
    return [
        event
        for event in snapshot.events[key]
        if text_at(event, "reason") == "nodeAssigned"
        and text_at(event, "involvedObject", "uid") in {"", snapshot.services[key].uid}
        and texts.announcer_in(text_at(event, "message"))[1] != "bgp"
    ]


def _node(event: JsonObject) -> str:
    return texts.announcer_in(text_at(event, "message"))[0]


def _is_recent(snapshot: Snapshot, event: JsonObject, field: str) -> bool:
    return (age_s(snapshot, text_at(event, field)) or 0) < _HOUR_S
