"""Which version of which object is in force where objects conflict (C-17).

An object may be in force as it is written now, as it was last accepted, or not at all. Versions
accepted together do not conflict, so what is in force can always be kept. The outcome follows from
the objects and from what was accepted, never from the order in which they arrived: a restart would
decide otherwise. Each round starts from all changes, so that two pools can trade addresses.

A conflict is reported at the object that is not in force; MetalLB reports it at the one whose
name comes later. A pool with one bad line is rejected whole: half a pool is of no use.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Generic, Protocol, TypeVar

from ferrolb.decisions.config.errors import Issue

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ferrolb.model import ObjectRef

MAX_ROUNDS: Final = 16
"""Most rounds of conflict resolution; another is needed when an object falls back to its
accepted version. Each visits all prefixes. More than two take a chain of objects that each
moved to the addresses of the next."""

_TOO_MANY: Final = "too many conflicting changes at once, the version in force is kept"

DraftT = TypeVar("DraftT")
_InputT_contra = TypeVar("_InputT_contra", contravariant=True)


class Ledger(Protocol[_InputT_contra]):
    """Holds the objects accepted so far, and finds their conflicts with another one."""

    def conflicts(self, draft: _InputT_contra, /) -> list[Issue]:
        """Return the conflicts between a parsed configuration object and those accepted so far."""
        ...

    def add(self, draft: _InputT_contra, place: int, /) -> None:
        """Accept a parsed configuration object, so that later ones are checked against it."""
        ...

    def covers(self, draft: _InputT_contra, /) -> bool:
        """Return whether accepted objects already hold all the names or addresses of `draft`."""
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Candidate(Generic[DraftT]):
    """A configuration object as now written, to be checked for conflicts with the others.

    If it has `issues`, `draft` is the readable part.
    """

    ref: ObjectRef
    draft: DraftT
    issues: list[Issue]
    created: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Resolution(Generic[DraftT]):
    """The version of each configuration object that applies, and each one's errors by index."""

    in_force: Mapping[ObjectRef, DraftT]
    issues: tuple[list[Issue], ...]


def resolve_conflicts(
    candidates: Sequence[Candidate[DraftT]],
    accepted: Mapping[ObjectRef, DraftT],
    new_ledger: Callable[[], Ledger[DraftT]],
) -> Resolution[DraftT]:
    """Choose each configuration object's current or last accepted version so that none conflict.

    The candidates come in the order of their messages.

    What is accepted and unchanged goes first, then changes that claim nothing which the accepted
    version did not have, then other changes, then what is new; among equals the older, then the
    earlier candidate.
    """
    return _Resolver(candidates, accepted, new_ledger).resolve()


class _Resolver(Generic[DraftT]):
    def __init__(
        self,
        candidates: Sequence[Candidate[DraftT]],
        accepted: Mapping[ObjectRef, DraftT],
        new_ledger: Callable[[], Ledger[DraftT]],
    ) -> None:
        self._candidates = candidates
        self._accepted = _accepted_by_index(candidates, accepted)
        self._is_changed = [
            bool(candidate.issues)
            or index not in self._accepted
            or self._accepted[index] != candidate.draft
            for index, candidate in enumerate(candidates)
        ]
        self._ranks = [self._rank(index, new_ledger) for index in range(len(candidates))]
        self._new_ledger = new_ledger
        # indexes of candidates that are not in force as written, with the conflicts that say why
        self._rejected: dict[int, list[Issue]] = {
            index: [] for index, candidate in enumerate(candidates) if candidate.issues
        }

    def resolve(self) -> Resolution[DraftT]:
        """Reject conflicting changes round by round, until every accepted object is in force."""
        for _ in range(MAX_ROUNDS):
            in_force, ledger, newly_rejected = self._round()
            if not newly_rejected:
                return self._resolution(in_force, ledger)
            self._rejected.update(newly_rejected)
        for index in self._accepted:
            if self._is_changed[index] and index not in self._rejected:
                self._rejected[index] = [Issue("", _TOO_MANY)]
        in_force, ledger, _ = self._round()
        return self._resolution(in_force, ledger)

    def _round(
        self,
    ) -> tuple[dict[int, DraftT], Ledger[DraftT], dict[int, list[Issue]]]:
        """Check each object for conflicts once; return the accepted, their ledger, the rejected."""
        ledger = self._new_ledger()
        in_force: dict[int, DraftT] = {}
        newly_rejected: dict[int, list[Issue]] = {}
        for index in sorted(range(len(self._candidates)), key=self._precedence):
            is_rejected, is_accepted = index in self._rejected, index in self._accepted
            if is_rejected and not is_accepted:
                continue
            draft = self._accepted[index] if is_rejected else self._candidates[index].draft
            conflicts = ledger.conflicts(draft)
            if not conflicts:
                ledger.add(draft, index)
                in_force[index] = draft
            elif is_accepted and not is_rejected:
                newly_rejected[index] = conflicts
        return in_force, ledger, newly_rejected

    def _rank(self, index: int, new_ledger: Callable[[], Ledger[DraftT]]) -> int:
        if index not in self._accepted:
            return 3
        if not self._is_changed[index]:
            return 0
        before = new_ledger()
        before.add(self._accepted[index], index)
        return 1 if before.covers(self._candidates[index].draft) else 2

    def _precedence(self, index: int) -> tuple[int, bool, str, int]:
        created = self._candidates[index].created
        is_kept = index in self._rejected and index in self._accepted
        return 0 if is_kept else self._ranks[index], not created, created, index

    def _resolution(
        self, in_force: dict[int, DraftT], ledger: Ledger[DraftT]
    ) -> Resolution[DraftT]:
        issues: list[list[Issue]] = []
        for index, candidate in enumerate(self._candidates):
            conflicts = self._rejected.get(index, [])
            if index not in in_force:
                # check against the final ledger; an object in force would conflict with itself
                conflicts = ledger.conflicts(candidate.draft) or conflicts
            issues.append([*candidate.issues, *conflicts])
        return Resolution(
            in_force={self._candidates[index].ref: in_force[index] for index in sorted(in_force)},
            issues=tuple(issues),
        )


def _accepted_by_index(
    candidates: Sequence[Candidate[DraftT]], accepted: Mapping[ObjectRef, DraftT]
) -> dict[int, DraftT]:
    """Map each object's index in `candidates` to its last valid version; skip repeated objects."""
    first: dict[ObjectRef, int] = {}
    for index, candidate in enumerate(candidates):
        first.setdefault(candidate.ref, index)
    return {index: accepted[ref] for ref, index in first.items() if ref in accepted}
