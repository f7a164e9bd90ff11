"""Chooses the version that stands in for each invalid object; `model.lifecycle` has the states.

A program may miss edits, so its own last valid version need not be the newest:

- A saved version with a later revision replaces it. Revisions are compared only within one UID.
  But an edit that this program has seen, and rejected for a conflict, stays rejected.
- The controller may miss a valid edit too. Speakers that saw it report its generation, and the
  earlier version is dropped: it could bring back what that edit withdrew.
- A gap between generations proves nothing by itself, since all edits in it may have been invalid.

A speaker also cannot see whether other nodes' BGPPeers conflict, and may accept an edit that those
nodes reject. So it learns from the saved versions what their routers still get.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import BGP_ADVERTISEMENT_KIND, L2_ADVERTISEMENT_KIND, PEER_KIND
from ferrolb.decisions.last_valid.restoring import as_written, restore
from ferrolb.decisions.last_valid.versions import Accepted, Revision, revision_of, uid_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.config import Passwords
    from ferrolb.decisions.last_valid.store import Saved
    from ferrolb.model import Json, JsonObject, ObjectRef

_ANNOUNCING: Final = (BGP_ADVERTISEMENT_KIND, L2_ADVERTISEMENT_KIND, PEER_KIND)
"""The kinds whose outdated versions are worse than none."""

_MAX_SEEN: Final = 16
"""The most generations of one object that are remembered as seen."""


class InForce:
    """One program's versions in force. Call `prepare` before each load, and `commit` after it."""

    def __init__(self, *kinds: str) -> None:
        """Follow these kinds, or all."""
        self._kinds = kinds
        self.accepted = Accepted()
        self.revisions: dict[str, Revision] = {}
        """By UID, the revision in which the version in force first appeared."""
        self._objects: Mapping[ObjectRef, Json] = {}
        self._seen: dict[str, list[int]] = {}  # generations, by UID
        self._missed: dict[str, int] = {}  # a valid generation that is known only from a report
        self._is_restored = False

    def prepare(
        self,
        objects: Mapping[ObjectRef, Json],
        saved: Saved,
        *,
        reported: Iterable[tuple[str, int]] = (),
        passwords: Passwords | None = None,
    ) -> Accepted:
        """Take over newer saved versions, drop outdated ones, and return all for the loader.

        `reported` has UIDs with a generation that a speaker found valid.
        """
        self._objects = {
            ref: raw for ref, raw in objects.items() if not self._kinds or ref.kind in self._kinds
        }
        self._note_generations(reported)
        versions = self._missed_versions(saved)
        if not self._is_restored:
            first = saved.versions if passwords is None else saved.for_speakers()
            versions |= {ref: one for ref, one in first.items() if not self.accepted.get(ref)}
            self._is_restored = bool(first)
        restored = restore(versions, self._objects, passwords)
        if self.revisions and (restored.pools.pools or restored.bgp.peers):
            versions |= self._saved_advertisements(saved)
            restored = restore(versions, self._objects, passwords)
        for ref, version in versions.items():
            if restored.get(ref):
                self.revisions[uid_of(version)] = saved.revisions.get(uid_of(version), Revision())
        outdated = {
            ref
            for ref, raw in self._objects.items()
            if (uid := uid_of(raw)) in self._missed
            and ref.kind in _ANNOUNCING
            and self.revisions.get(uid, Revision()).generation < self._missed[uid]
        }
        self.accepted = self.accepted.updated(restored, replacing=versions, without=outdated)
        self._complete_extents(saved)
        return self.accepted

    def commit(self, accepted: Accepted) -> None:
        """Put the loader's result in force; a changed version takes its object's revision."""
        before, self.accepted = self.accepted, accepted
        known, self.revisions = self.revisions, {}
        for ref, raw in self._objects.items():
            uid = uid_of(raw)
            current = revision_of(raw)
            revision = known.get(uid, Revision())
            if not before.get(ref):
                revision = current
            elif revision != current:
                old, new = before.fields(ref) or {}, accepted.fields(ref) or {}
                if old.get("spec") != new.get("spec"):
                    revision = current
                elif old.get("annotations") != new.get("annotations"):
                    revision = Revision(revision.generation, current.resource_version)
            if accepted.get(ref):
                self.revisions[uid] = revision

    def unsaved_generations(self, saved: Saved) -> dict[str, int]:
        """Return by UID each past valid generation that makes a saved version outdated."""
        found = {}
        for ref, raw in self._objects.items():
            if (uid := uid_of(raw)) in saved.revisions and ref in saved.versions:
                valid = max(
                    self.revisions.get(uid, Revision()).generation, self._missed.get(uid, 0)
                )
                if saved.revisions[uid].generation < valid < revision_of(raw).generation:
                    own = self.accepted.fields(ref)
                    if own is None or own.get("spec") != saved.versions[ref].get("spec"):
                        found[uid] = valid
        return found

    def _note_generations(self, reported: Iterable[tuple[str, int]]) -> None:
        current = {uid_of(raw): revision_of(raw).generation for raw in self._objects.values()}
        self._seen = {
            uid: sorted({*self._seen.get(uid, ()), generation})[-_MAX_SEEN:]
            for uid, generation in current.items()
        }
        self._missed = {
            uid: generation
            for uid, generation in sorted((*self._missed.items(), *reported))
            if 0 < generation < current.get(uid, 0) and generation not in self._seen[uid]
        }

    def _saved_advertisements(self, saved: Saved) -> dict[ObjectRef, JsonObject]:
        """Return the saved copies of our advertisements, whose extents include what we missed."""
        return {
            ref: version
            for ref, version in saved.versions.items()
            if "extent" in version and self._has_saved_revision(version, saved)
        }

    def _has_saved_revision(self, version: JsonObject, saved: Saved) -> bool:
        return self.revisions.get(uid_of(version)) == saved.revisions.get(uid_of(version))

    def _complete_extents(self, saved: Saved) -> None:
        """Add the saved extents at other nodes' routers, if we judged their BGPPeers otherwise."""
        bgp = self.accepted.bgp
        disputed = {
            ref: saved.versions[ref]
            for ref in saved.versions.keys() & bgp.peers_elsewhere
            if not self._has_saved_revision(saved.versions[ref], saved)
        }
        if not disputed:
            return
        theirs = restore({**disputed, **self._saved_advertisements(saved)}, self._objects).bgp
        routers = {peer.exit_name for peer in theirs.peers.values()} - bgp.own_routers
        advertisements = dict(bgp.advertisements)
        for ref in advertisements.keys() & theirs.advertisements.keys():
            own = advertisements[ref]
            extent = own.extent.joined(theirs.advertisements[ref].extent, exits=routers)
            advertisements[ref] = replace(own, extent=extent)
        self.accepted = replace(self.accepted, bgp=replace(bgp, advertisements=advertisements))

    def _missed_versions(self, saved: Saved) -> dict[ObjectRef, JsonObject]:
        """Return the saved versions that are newer, and that this program could not judge."""
        missed = {}
        current = {}
        for ref, version in saved.versions.items():
            uid = uid_of(raw := self._objects.get(ref))
            own, theirs = (
                known.get(uid, Revision()) for known in (self.revisions, saved.revisions)
            )
            if not own < theirs <= (newest := revision_of(raw)):
                continue
            if theirs.generation == own.generation or theirs.generation not in self._seen[uid]:
                missed[ref] = version
            elif theirs.generation == newest.generation:
                current[ref] = version
        if current:  # an alias or a profile that one of them names may have been deleted since
            readable = as_written(current, self._objects)
            missed |= {ref: version for ref, version in current.items() if not readable.get(ref)}
        return missed
