"""Reports the observer's comparisons as log lines, metrics and a summary."""

from __future__ import annotations

import json
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final, override

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.registry import Collector

from ferrolb.diagnostics.compare import Result
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Iterator

    from prometheus_client import Metric

    from ferrolb.diagnostics.compare import Difference
    from ferrolb.diagnostics.observer.observation import Observation

_DIFFERENT: Final = (Result.DOCUMENTED, Result.UNEXPLAINED)
_LABELS: Final = ("subject", "result")
_PRIVATE: Final = ("object", "metallb", "ferrolb")
"""The fields of a difference that name Services, nodes or addresses."""


def log_difference(difference: Difference) -> None:
    """Log that a difference between MetalLB's and FerroLB's decision has begun or ended."""
    log = get_logger(**{name: text for name, text in _fields(difference).items() if text})
    if difference.has_ended:
        log.info("difference ended")
    elif difference.comparison.rule:
        log.info("documented difference")
    else:
        log.warning("unexplained difference")


class Report(Collector):
    """Presents the observer's results as Prometheus metrics and as a JSON summary.

    Exports no series under MetalLB's names, which its alerts would match.
    """

    def __init__(self, observation: Observation, *, started: datetime, now: float) -> None:
        """Create the report on an observation's comparisons with MetalLB.

        `started` and `now` are both the start time, by the wall clock and by the monotonic clock.
        """
        self._observation = observation
        self._ledger = observation.ledger
        self._started = started
        self._started_at = now

    @override
    def collect(self) -> Iterator[Metric]:
        current = GaugeMetricFamily(
            "ferrolb_observer_decisions", "MetalLB's current decisions", labels=_LABELS
        )
        total = CounterMetricFamily(
            "ferrolb_observer_differences_total", "Differences from MetalLB", labels=_LABELS
        )
        for subject in self._observation.subjects:
            for result in Result:
                current.add_metric([subject, result], self._ledger.current[subject, result])
            for result in _DIFFERENT:
                total.add_metric([subject, result], self._ledger.total[subject, result])
        yield from (current, total)

    def verdict(self) -> str:
        """Return a one-line summary of the comparison with MetalLB.

        It counts the unexplained differences since the start, and the current comparisons by
        result.
        """
        current, obstacles = self._current_counts(), self._ledger.obstacles()
        counts = ", ".join(
            f"{count} {result.replace('_', ' ')}" for result, count in current.items() if count
        )
        line = f"{self._total()[Result.UNEXPLAINED]} unexplained since the start; now {counts}"
        return f"{line} ({obstacles[0]})" if obstacles else line

    def summary(self, *, is_public: bool = False) -> str:
        """Return the comparison with MetalLB as JSON; it changes only when a result does.

        In a public summary, the fields that name Services, nodes or addresses are empty.
        """
        observation = self._observation
        ledger = self._ledger
        content = {
            "kind": "ObserverSummary",
            "component": observation.component,
            "namespace": observation.cluster.namespace,
            "since": self._time(self._started_at),
            "verdict": self.verdict(),
            "current": self._current_counts(),
            "total": self._total(),
            "subjects": {
                subject: {result: ledger.current[subject, result] for result in Result}
                for subject in observation.subjects
            },
            "notComparable": ledger.obstacles(),
            "differences": [
                {
                    **_fields(difference),
                    **dict.fromkeys(_PRIVATE if is_public else (), ""),
                    "since": self._time(difference.since),
                    "ended": difference.has_ended,
                }
                for difference in ledger.differences()
            ],
        }
        return json.dumps(content, indent=2) + "\n"

    def _current_counts(self) -> dict[Result, int]:
        subjects = self._observation.subjects
        counts = self._ledger.current
        return {result: sum(counts[subject, result] for subject in subjects) for result in Result}

    def _total(self) -> dict[Result, int]:
        subjects = self._observation.subjects
        counts = self._ledger.total
        return {
            result: sum(counts[subject, result] for subject in subjects) for result in _DIFFERENT
        }

    def _time(self, at: float) -> str:
        return f"{self._started + timedelta(seconds=at - self._started_at):%Y-%m-%dT%H:%M:%SZ}"


def _fields(difference: Difference) -> dict[str, str]:
    found = difference.comparison
    return {
        "subject": found.subject.value,
        "object": difference.name,
        "result": found.result.value,
        "metallb": found.metallb,
        "ferrolb": found.ferrolb,
        "rule": found.rule.words if found.rule else "",
        "reference": found.rule.reference if found.rule else "",
    }
