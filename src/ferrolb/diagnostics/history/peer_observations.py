"""Compares what speakers have logged about each other, to tell a crash and a partition apart."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from datetime import datetime, timedelta
from functools import lru_cache
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.diagnostics.history.causes import node_cause

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.diagnostics.history.logs import Entry

_SOON: Final = timedelta(seconds=2)
"""The time within which connected speakers notice the same thing."""

_CRASH: Final = timedelta(seconds=10)
"""The time within which even MetalLB's slower gossip timers notice a crashed speaker."""

_PARTITION: Final = timedelta(minutes=1)
"""The time within which both sides of a network partition notice it.

An isolated speaker probes one member at a time, and ever more slowly while none answers.
"""

_AT: Final = attrgetter("at")


class Partition(NamedTuple):
    """Two speakers ran, and each logged the other as silent."""

    code: str
    phrase: str
    isolated: str
    """The node on the smaller side; empty if that is unclear."""


class PeerObservations:
    """What each speaker has logged about the others."""

    def __init__(self, entries: Iterable[Entry]) -> None:
        self._reports: dict[str, dict[str, list[Entry]]] = defaultdict(dict)  # by node, reporter
        for entry in entries:
            if entry.record.kind == "speaker":
                self._reports[entry.record.name].setdefault(entry.record.by, []).append(entry)
        # both are asked for each Service of a record
        self._reporters = lru_cache(self._find_reporters)
        self._end_of_silence = lru_cache(self._find_end_of_silence)

    def saw_crash(self, node: str, at: datetime) -> bool:
        """Return whether any speaker has logged the crash of this node's around the time `at`."""
        return bool(self._reporters("crashed", node, at, at - _CRASH, at + _SOON))

    def partition(self, silent: str, reporter: str, at: datetime) -> Partition | None:
        """Return the partition that explains why `reporter` did not hear `silent`, if any."""
        until = self._end_of_silence(silent, at)
        of_silent, of_reporter = (
            self._reporters("silent", node, at, at - _PARTITION, until)
            for node in (silent, reporter)
        )
        if silent not in of_reporter:
            return None
        if len(of_silent) == len(of_reporter):
            pair = " and ".join(sorted((silent, reporter)))
            return Partition("partition", f"the speakers on {pair} could not reach each other", "")
        node = silent if len(of_silent) > len(of_reporter) else reporter
        return Partition(*node_cause("cutOff", node), node)

    def _find_end_of_silence(self, node: str, at: datetime) -> datetime:
        """Return until when a record of the silent speaker shows that it ran meanwhile.

        The silence's last moments do not count: a paused speaker may miss others as it wakes.
        """
        end = at + _PARTITION
        for reports in self._reports[node].values():
            index = bisect_right(reports, at, key=_AT)
            following = reports[index : index + 2]  # one may be that speaker's own "silent"
            end = min([end, *(entry.at for entry in following if entry.record.state != "silent")])
        return max(at + _SOON, end - _SOON)

    def _find_reporters(
        self, state: str, node: str, at: datetime, since: datetime, until: datetime
    ) -> set[str]:
        """Return the speakers for which `node` was in `state` between `at` and `until`.

        Records before `since` do not count, because the one that ends them may be missing.
        """
        found = set()
        for reporter, reports in self._reports[node].items():
            start, end = (bisect_right(reports, limit, key=_AT) for limit in (at, until))
            recent = (entry for entry in reports[max(start - 1, 0) : end] if entry.at > since)
            if any(entry.record.state == state for entry in recent):
                found.add(reporter)
        return found
