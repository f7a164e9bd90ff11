"""Tracks where MetalLB's and FerroLB's decisions differ now, and did since the observer began."""

from __future__ import annotations

from collections import Counter, deque
from dataclasses import dataclass, replace
from itertools import chain, islice
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.diagnostics.compare.values import SILENT_S, TRANSITION_S, Comparison, Result, Subject

if TYPE_CHECKING:
    from collections.abc import Iterable

MAX_LISTED: Final = 100
"""The most differences from MetalLB in the observer's summary ConfigMap. The log has all."""

MAX_EXTENSION_S: Final = 20.0
"""The most that further changes to an object can delay reporting its difference from MetalLB."""

_CATCH_UP_S: Final = 5.0
"""Seconds that MetalLB gets to clear its backlog after a pause, before differences are reported."""

_DIFFERENT: Final = (Result.UNEXPLAINED, Result.DOCUMENTED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Difference:
    """A difference between MetalLB and FerroLB that has lasted too long to be a mere delay."""

    name: str
    comparison: Comparison
    since: float
    has_ended: bool = False


class _Entry(NamedTuple):
    comparison: Comparison
    result: Result
    since: float
    extended_s: float
    """The least age at which this difference from MetalLB is reported.

    It rises when FerroLB's decision changes again, or when MetalLB resumes after a pause.
    """


class Ledger:
    """Keeps the latest comparison of each MetalLB decision, and reports lasting differences.

    Each difference is timed separately, so changes to other objects do not delay its report.
    """

    def __init__(self) -> None:
        self.current: Final = Counter[tuple[Subject, Result]]()
        self.total: Final = Counter[tuple[Subject, Result]]()
        """The counts of differences from MetalLB since the observer started, each counted once."""
        self._obstacles = Counter[str]()
        self._entries: dict[Subject, dict[str, _Entry]] = {subject: {} for subject in Subject}
        self._open: dict[Result, dict[tuple[Subject, str], Difference]] = {
            result: {} for result in _DIFFERENT
        }
        self._ended = {result: deque[Difference](maxlen=MAX_LISTED) for result in _DIFFERENT}

    def put(self, name: str, comparisons: Iterable[Comparison], *, now: float) -> list[Difference]:
        """Store an object's comparisons with MetalLB; return the differences that begin or end."""
        by_subject = {comparison.subject: comparison for comparison in comparisons}
        news = []
        for subject, entries in self._entries.items():
            old, new = entries.pop(name, None), by_subject.get(subject)
            if old is not None:
                self._count(old, -1)
                if new is None or not _continues(old.comparison, new):
                    news += self._end(name, old)
                    old = None
            if new is not None:
                entry = entries[name] = _advance(old, new, now)
                self._count(entry, 1)
                news += self._keep_open(name, entry)
        return news

    def differences(self) -> list[Difference]:
        """Return differences from MetalLB: unexplained first, then current before ended ones."""
        groups = (chain(self._open[result].values(), self._ended[result]) for result in _DIFFERENT)
        return list(islice(chain.from_iterable(groups), MAX_LISTED))

    def obstacles(self) -> list[str]:
        """Return the reasons why some of MetalLB's decisions cannot be compared with ours now."""
        return sorted(self._obstacles)

    def _count(self, entry: _Entry, step: int) -> None:
        self.current[entry.comparison.subject, entry.result] += step
        if obstacle := entry.comparison.obstacle:
            self._obstacles[obstacle] += step
            if not self._obstacles[obstacle]:
                del self._obstacles[obstacle]

    def _keep_open(self, name: str, entry: _Entry) -> list[Difference]:
        if entry.result not in _DIFFERENT:
            return []
        subject = entry.comparison.subject
        known = self._open[entry.result]
        is_new = (subject, name) not in known
        known[subject, name] = Difference(name=name, comparison=entry.comparison, since=entry.since)
        self.total[subject, entry.result] += is_new
        return [known[subject, name]] if is_new else []

    def _end(self, name: str, entry: _Entry) -> list[Difference]:
        if entry.result not in _DIFFERENT:
            return []
        found = self._open[entry.result].pop((entry.comparison.subject, name))
        ended = replace(found, has_ended=True)
        self._ended[entry.result].appendleft(ended)
        return [ended]


def _continues(old: Comparison, new: Comparison) -> bool:
    return old.result is new.result and old.rule is new.rule


def _advance(old: _Entry | None, new: Comparison, now: float) -> _Entry:
    since, extended_s = (old.since, old.extended_s) if old else (now, 0.0)
    if new.result not in _DIFFERENT or (old and old.result is not Result.TRANSITION):
        return _Entry(new, new.result, since, extended_s)
    age_s = now - since
    if old and old.comparison.ferrolb != new.ferrolb:
        extended_s = max(extended_s, TRANSITION_S + min(age_s, MAX_EXTENSION_S))
    if old and old.comparison.patience_s > new.patience_s:
        extended_s = max(extended_s, min(age_s + _CATCH_UP_S, SILENT_S))
    is_early = age_s < max(new.patience_s, extended_s)
    return _Entry(new, Result.TRANSITION if is_early else new.result, since, extended_s)
