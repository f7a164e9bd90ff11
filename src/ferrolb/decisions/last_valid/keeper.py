"""Decides which versions the controller saves."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    ASN_FROM_LABEL,
    FIELD_CONDITION,
    SOURCE_FROM,
    read_conditions,
    read_facts,
    reports_error,
)
from ferrolb.decisions.last_valid.in_force import InForce
from ferrolb.decisions.last_valid.reports import read_earlier_versions, read_unsaved
from ferrolb.decisions.last_valid.store import Saved
from ferrolb.decisions.last_valid.versions import Accepted, uid_of
from ferrolb.model import object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Container, Mapping

    from ferrolb.decisions.config import ConfigurationObjects
    from ferrolb.model import Json, JsonObject, NodeName, ObjectRef

_RECENT_VERSIONS: Final = 4
"""Versions remembered of each BGPPeer; several edits may pass before a speaker's report comes."""


class Keeper:
    """Follows the last valid version of each object, for all nodes.

    The controller reads no password and does not know FRR's limits, so speakers may reject a
    BGPPeer that it accepts. It then also holds the version that they report, but only if it has
    itself accepted that version: no content of a report is ever saved.
    """

    def __init__(self, saved: Saved) -> None:
        self.saved = saved
        self.invalid: frozenset[ObjectRef] = frozenset()
        self._in_force = InForce()
        self._recent: dict[ObjectRef, list[JsonObject]] = {}  # the newest first

    def update(
        self,
        objects: ConfigurationObjects,
        *,
        nodes: Mapping[NodeName, Mapping[str, str]],
        states: Mapping[NodeName, Json],
        unread: Container[str] = (),
    ) -> None:
        """Bring `saved` and `invalid` up to date; versions of `unread` kinds stay as they are.

        `nodes` has the labels of each node, and `states` the ConfigurationState of its speaker.
        """
        current = objects.by_ref()
        last = self.saved.versions
        if any(uid_of(current.get(ref)) != uid_of(last[ref]) for ref in last):
            self._in_force = InForce()  # a version is saved only for the UID that it came from
        before = self._in_force.prepare(current, self.saved, reported=read_unsaved(states.values()))
        pools = objects.load_pools(before.pools)
        layer2 = objects.load_advertisements(before.layer2, nodes={}, pools=pools)
        bgp, errors = objects.load_cluster_bgp(before.bgp, pools=pools, nodes=nodes)
        accepted = Accepted(pools.accepted, layer2.accepted, bgp)
        untouched = {ref: version for ref, version in last.items() if ref.kind in unread}
        versions = untouched | accepted.written(current)
        self._in_force.commit(accepted)
        known = {**self.saved.revisions, **self._in_force.revisions}
        revisions = {uid: known[uid] for uid in map(uid_of, versions.values()) if uid in known}
        if untouched:
            self._in_force = InForce()
        self._recent = {ref: self._with_version(ref, versions[ref]) for ref in bgp.peers}
        # a speaker that restarts has no report for a while, which must not release a version
        held = {
            ref: version
            for ref, version in self.saved.held.items()
            if ref in bgp.peers
            and not any(
                _accepts(states.get(node), ref)
                for node, labels in nodes.items()
                if bgp.peers[ref].is_at(labels)
            )
        }
        held |= self._annotations_in_use(states, versions) | self._peer_versions_in_use(states)
        held = {ref: version for ref, version in held.items() if version != versions[ref]}
        self.saved = Saved(versions, held, revisions)
        self.invalid = frozenset(error.object for error in (*pools.errors, *layer2.errors, *errors))

    def _with_version(self, ref: ObjectRef, newest: JsonObject) -> list[JsonObject]:
        known = self._recent.get(ref) or [self.saved.versions.get(ref, newest)]
        return [newest, *(version for version in known if version != newest)][:_RECENT_VERSIONS]

    def _annotations_in_use(
        self, states: Mapping[NodeName, Json], versions: Mapping[ObjectRef, JsonObject]
    ) -> dict[ObjectRef, JsonObject]:
        """Return the versions that speakers keep, since the new annotations give them no values."""
        held = self.saved.held
        earlier = [
            (ref, version)
            for ref, recent in self._recent.items()
            for version in (*([held[ref]] if ref in held else ()), *reversed(recent))
            if any(_origins(version)) and _origins(version) != _origins(versions[ref])
        ]
        reports = filter(None, map(read_facts, states.values() if earlier else ()))
        used = {
            (own.peer, own.my_asn_label, own.source_from)
            for facts in reports
            for own in facts.peer_values
        }
        return {ref: version for ref, version in earlier if (ref.name, *_origins(version)) in used}

    def _peer_versions_in_use(self, states: Mapping[NodeName, Json]) -> dict[ObjectRef, JsonObject]:
        """Return for each BGPPeer the newest of our versions that a speaker reports."""
        reported: dict[ObjectRef, list[Json]] = {}
        for state in states.values():
            for earlier in read_earlier_versions(state):
                reported.setdefault(earlier.ref, []).append(earlier.version)
        held = self.saved.held
        return {
            ref: version
            for ref, used in reported.items()
            if ref in self._recent
            for version in (held.get(ref), *reversed(self._recent[ref]))
            if version is not None and version in used
        }


def _origins(version: Json) -> tuple[str, str]:
    """Return where a BGPPeer's version takes each node's AS number and source address from."""
    annotations = object_at(version, "metadata", "annotations")
    return text_at(annotations, ASN_FROM_LABEL), text_at(annotations, SOURCE_FROM)


def _accepts(state: Json, ref: ObjectRef) -> bool:
    has_reported = any(condition.type == FIELD_CONDITION for condition in read_conditions(state))
    return has_reported and not reports_error(state, ref)
