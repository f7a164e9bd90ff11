"""A speaker's report of the earlier versions that it uses in place of invalid objects."""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    MAX_CONDITION_CHARS,
    Condition,
    read_conditions,
    reports_error,
)
from ferrolb.decisions.last_valid.restoring import as_written, restore
from ferrolb.decisions.last_valid.versions import ref_of
from ferrolb.model import array_at, object_at

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ferrolb.decisions.config import ConfigError, Passwords
    from ferrolb.decisions.last_valid.store import Saved
    from ferrolb.decisions.last_valid.versions import Accepted
    from ferrolb.model import Json, JsonObject, ObjectRef

EARLIER_CONDITION: Final = "ferrolb.io/earlierVersions"
"""The type of the condition with the report, as JSON. It is absent if there is no such version."""

UNSAVED_CONDITION: Final = "ferrolb.io/unsavedGenerations"
"""The type of the condition with `InForce.unsaved_generations`, as JSON; absent without any."""

_MAX_UNSAVED: Final = MAX_CONDITION_CHARS // 64
"""So many UIDs with their generations fit into a condition."""


@dataclass(frozen=True, slots=True)
class EarlierVersion:
    """A version that is in force although its object no longer says so."""

    ref: ObjectRef
    version: JsonObject
    """Its written form; empty in a report that had no room for it."""
    is_saved: bool
    """Whether the speaker would find the same version after a restart."""


def earlier_versions(
    accepted: Accepted,
    errors: Iterable[ConfigError],
    *,
    objects: Mapping[ObjectRef, Json],
    saved: Saved,
    passwords: Passwords | None = None,
) -> list[EarlierVersion]:
    """Return the versions in force that could not be read from the objects with these errors."""
    invalid = {error.object: objects[error.object] for error in errors if error.object in objects}
    in_force = accepted.written(invalid)
    if not in_force:
        return []
    current = _meanings(as_written(invalid, objects, passwords), invalid)
    restored = restore(saved.for_speakers(), invalid, passwords)
    restarted = _meanings(restored, invalid)
    return [
        EarlierVersion(
            ref,
            in_force[ref],
            is_saved=restarted.get(ref) == meaning and _is_limited_alike(ref, accepted, restored),
        )
        for ref, meaning in _meanings(accepted, invalid).items()
        if current.get(ref) != meaning or "limitedRanges" in in_force[ref]
    ]


def _is_limited_alike(ref: ObjectRef, own: Accepted, saved: Accepted) -> bool:
    """Return whether both versions of an object hold back the same ranges on this node.

    Other nodes' routers do not count: a speaker cannot see the conflicts of their BGPPeers.
    """
    if ref in own.layer2.l2:
        return own.layer2.l2[ref].extent.limited == saved.layer2.l2[ref].extent.limited
    if ref not in own.bgp.advertisements:
        return True
    ours = own.bgp.advertisements[ref].extent
    theirs = saved.bgp.advertisements[ref].extent
    limited = ours.limited | theirs.limited
    routers = own.bgp.own_routers.intersection(ours.by_exit or ())
    if theirs.by_exit is None:
        return not ours.limited_at(routers)
    return all(ours.at(name) & limited == theirs.at(name) & limited for name in routers)


def _meanings(accepted: Accepted, objects: Mapping[ObjectRef, Json]) -> dict[ObjectRef, object]:
    """Return a value for each version that is equal if it asks for the same sessions and routes."""
    peers = accepted.bgp.peers
    derived = dict.fromkeys(("servedPools", "unroutedRanges", "extent", "limitedRanges"))
    return {
        ref: (version | derived, peers[ref].password if ref in peers else "")
        for ref, version in accepted.written(objects).items()
    }


def earlier_condition(versions: Sequence[EarlierVersion]) -> Condition:
    """Return the report. If it is too long, names go before contents, and unsaved ones first."""
    room = MAX_CONDITION_CHARS
    entries: list[tuple[JsonObject, JsonObject]] = []
    for earlier in sorted(versions, key=lambda earlier: (earlier.is_saved, earlier.ref)):
        ref = earlier.ref
        entry: JsonObject = {
            "kind": ref.kind,
            "metadata": {"namespace": ref.namespace, "name": ref.name},
            "isSaved": earlier.is_saved,
        }
        if (size := len(json.dumps([entry]))) <= room:
            room -= size
            entries.append((entry, {"version": earlier.version}))
    for entry, content in entries:
        if (size := len(json.dumps(content))) <= room:
            room -= size
            entry.update(content)
    return Condition(
        type=EARLIER_CONDITION,
        is_true=True,
        reason="Saved" if all(earlier.is_saved for earlier in versions) else "NotSaved",
        message=json.dumps([entry for entry, _ in entries]),
    )


def read_earlier_versions(state: Json) -> list[EarlierVersion]:
    """Return the report in a speaker's ConfigurationState; nothing if it is missing or damaged."""
    return [
        EarlierVersion(
            ref_of(entry), object_at(entry, "version"), is_saved=entry.get("isSaved") is True
        )
        for entry in map(object_at, array_at(_message(state, EARLIER_CONDITION)))
    ]


def unsaved_condition(generations: Mapping[str, int]) -> Condition:
    """Return the report of valid generations that the controller has missed."""
    message = json.dumps(dict(sorted(generations.items())[:_MAX_UNSAVED]))
    return Condition(type=UNSAVED_CONDITION, is_true=True, reason="NotSaved", message=message)


def read_unsaved(states: Iterable[Json]) -> list[tuple[str, int]]:
    """Return the UIDs and generations that these ConfigurationStates report as not saved."""
    reports = (object_at(_message(state, UNSAVED_CONDITION)) for state in states)
    return [(uid, n) for report in reports for uid, n in report.items() if isinstance(n, int)]


def _message(state: Json, condition_type: str) -> Json:
    messages = {condition.type: condition.message for condition in read_conditions(state)}
    try:
        message: Json = json.loads(messages.get(condition_type, "null"))
    except ValueError, RecursionError:
        return None
    return message


def reported_accepted(states: Sequence[Json], objects: Mapping[ObjectRef, Json]) -> Accepted:
    """Return the versions that speakers use, judging by their ConfigurationStates."""
    versions = {
        ref: raw
        for ref, raw in objects.items()
        if not any(reports_error(state, ref) for state in states)
    }
    for state in states:
        versions |= {one.ref: one.version for one in read_earlier_versions(state) if one.version}
    return restore(versions, objects)
