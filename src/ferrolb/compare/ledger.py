"""The current result of each comparison, and the differences since the start."""

from __future__ import annotations

from collections import Counter, deque
from dataclasses import dataclass, replace
from itertools import chain, islice
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.compare.values import TRANSITION_S, Comparison, Result, Subject

if TYPE_CHECKING:
    from collections.abc import Iterable

MAX_LISTED: Final = 100
"""Differences in a summary, which must fit into a ConfigMap. The log has all."""

MAX_EXTENSION_S: Final = 20.0
"""How far further changes can prolong a transition in which the programs never agree."""

_DIFFERENT: Final = (Result.UNEXPLAINED, Result.DOCUMENTED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Difference:
    """A difference that has outlasted its transition."""

    name: str
    comparison: Comparison
    since: float
    has_ended: bool = False


class _Entry(NamedTuple):
    comparison: Comparison
    result: Result
    since: float
    changed_at: float
    """When FerroLB's decision last changed."""


class Ledger:
    """Each decision has its own clock, so changes to other objects prolong no transition."""

    def __init__(self) -> None:
        self.current: Final = Counter[tuple[Subject, Result]]()
        self.total: Final = Counter[tuple[Subject, Result]]()
        """Differences since the start, each counted once."""
        self._obstacles = Counter[str]()
        self._entries: dict[Subject, dict[str, _Entry]] = {one: {} for one in Subject}
        self._open: dict[Result, dict[tuple[Subject, str], Difference]] = {
            one: {} for one in _DIFFERENT
        }
        self._ended = {one: deque[Difference](maxlen=MAX_LISTED) for one in _DIFFERENT}

    def put(self, name: str, comparisons: Iterable[Comparison], *, now: float) -> list[Difference]:
        """Replace the comparisons of one object; return the differences that begin or end."""
        by_subject = {one.subject: one for one in comparisons}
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
        """Return unexplained differences first, and of each kind the current ones first."""
        groups = (chain(self._open[one].values(), self._ended[one]) for one in _DIFFERENT)
        return list(islice(chain.from_iterable(groups), MAX_LISTED))

    def obstacles(self) -> list[str]:
        """Return why decisions cannot be compared now."""
        return sorted(filter(None, +self._obstacles))

    def _count(self, entry: _Entry, step: int) -> None:
        self.current[entry.comparison.subject, entry.result] += step
        self._obstacles[entry.comparison.obstacle] += step

    def _keep_open(self, name: str, entry: _Entry) -> list[Difference]:
        if entry.result not in _DIFFERENT:
            return []
        subject, known = entry.comparison.subject, self._open[entry.result]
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
    since = old.since if old else now
    changed_at = old.changed_at if old and old.comparison.ferrolb == new.ferrolb else now
    extension_s = min(changed_at - since, MAX_EXTENSION_S)
    wait_s = new.patience_s and max(new.patience_s, TRANSITION_S + extension_s)
    is_settled = old is not None and old.result is not Result.TRANSITION
    is_early = new.result in _DIFFERENT and not is_settled and now < since + wait_s
    return _Entry(new, Result.TRANSITION if is_early else new.result, since, changed_at)
