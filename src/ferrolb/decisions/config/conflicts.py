"""Decides which version of each configuration object applies where objects conflict.

An object applies as it is written now, as it was last accepted, or not at all. Versions that were
accepted together do not conflict, so falling back to them is always possible. The outcome depends
on the objects and on what was accepted, never on their order of arrival, which differs after a
restart. All changes are tried together, so that two pools can trade addresses.

A conflict is reported at the rejected object; MetalLB reports it at the one whose name sorts later.
A pool with one bad line in `spec.addresses` is rejected as a whole.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Protocol

from ferrolb.decisions.config.errors import Issue

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ferrolb.model import ObjectRef

MAX_ROUNDS: Final = 16
"""Most rounds of conflict resolution; limited because each round visits all prefixes.

Another round is needed when a changed object is rejected and falls back to its last accepted
version. More than two are needed only if several objects each took the addresses of the next.
"""

_TOO_MANY: Final = "too many conflicting changes at once, the version in force is kept"

_UNCHANGED: Final = 0
_NOT_GROWN: Final = 1
_GROWN: Final = 2
_NEW: Final = 3
"""Ranks of an object against its accepted version. The lower rank wins a conflict."""


class Ledger[InputT](Protocol):
    """Holds the objects accepted so far, and finds their conflicts with another one."""

    def conflicts(self, draft: InputT, /) -> list[Issue]:
        """Return the conflicts between a parsed configuration object and those accepted so far."""
        ...

    def add(self, draft: InputT, place: int, /) -> None:
        """Accept a parsed configuration object, so that later ones are checked against it."""
        ...

    def covers(self, draft: InputT, /) -> bool:
        """Return whether the parsed object uses only names or addresses that accepted ones use."""
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Candidate[DraftT]:
    """A configuration object as now written, to be checked for conflicts with the others.

    If it has `issues`, `draft` is the readable part.
    """

    ref: ObjectRef
    draft: DraftT
    issues: list[Issue]
    created: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Resolution[DraftT]:
    """The version of each configuration object that applies, and each one's errors by index."""

    in_force: Mapping[ObjectRef, DraftT]
    issues: tuple[list[Issue], ...]


def resolve_conflicts[DraftT](
    candidates: Sequence[Candidate[DraftT]],
    accepted: Mapping[ObjectRef, DraftT],
    new_ledger: Callable[[], Ledger[DraftT]],
) -> Resolution[DraftT]:
    """Choose each configuration object's current or last accepted version so that none conflict.

    Pass the candidates in the order in which their errors are to be reported.

    In a conflict, accepted and unchanged objects win. Next come changed objects that use no new
    names or addresses, then other changed objects, then new ones. Among equals the older object
    wins, then the one that is earlier in `candidates`.
    """
    return _Resolver(candidates, accepted, new_ledger).resolve()


class _Resolver[DraftT]:
    def __init__(
        self,
        candidates: Sequence[Candidate[DraftT]],
        accepted: Mapping[ObjectRef, DraftT],
        new_ledger: Callable[[], Ledger[DraftT]],
    ) -> None:
        self._candidates = candidates
        self._accepted = _accepted_drafts_by_index(candidates, accepted)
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
        """Check each configuration object once for conflicts with those of higher precedence.

        Return the versions that passed, by candidate index; a `Ledger` that holds them; and the
        conflicts of the objects that must now fall back to their last accepted version.
        """
        ledger = self._new_ledger()
        in_force: dict[int, DraftT] = {}
        newly_rejected: dict[int, list[Issue]] = {}
        for index in sorted(range(len(self._candidates)), key=self._precedence):
            is_rejected = index in self._rejected
            is_accepted = index in self._accepted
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
            return _NEW
        if not self._is_changed[index]:
            return _UNCHANGED
        before = new_ledger()
        before.add(self._accepted[index], index)
        return _NOT_GROWN if before.covers(self._candidates[index].draft) else _GROWN

    def _precedence(self, index: int) -> tuple[int, bool, str, int]:
        created = self._candidates[index].created
        is_kept = index in self._rejected and index in self._accepted
        return _UNCHANGED if is_kept else self._ranks[index], not created, created, index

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


def _accepted_drafts_by_index[DraftT](
    candidates: Sequence[Candidate[DraftT]], accepted: Mapping[ObjectRef, DraftT]
) -> dict[int, DraftT]:
    """Map each object's index in `candidates` to its last valid version; skip repeated objects."""
    first: dict[ObjectRef, int] = {}
    for index, candidate in enumerate(candidates):
        first.setdefault(candidate.ref, index)
    return {index: accepted[ref] for ref, index in first.items() if ref in accepted}
