"""Metrics about the connections by which speakers detect each other's crashes."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ferrolb.platform.telemetry.metrics import Registry


class CrashMetrics:
    """Counts lifelines and the crashes that they have reported."""

    def __init__(self, registry: Registry, *, lifelines: Callable[[], int]) -> None:
        """`lifelines` is called at each scrape."""
        self._lifelines = lifelines
        self._crashes = 0
        registry.add_text(self._write)

    def on_crash(self) -> None:
        """Count a detected crash of another speaker."""
        self._crashes += 1

    def _write(self) -> Iterator[str]:
        name = "ferrolb_gossip_lifelines"
        yield f"# HELP {name} Number of speakers whose crash this one would detect at once\n"
        yield f"# TYPE {name} gauge\n{name} {self._lifelines()}.0\n"
        name = "ferrolb_gossip_crashes_total"
        yield f"# HELP {name} Number of other speakers' connections that ended without goodbye\n"
        yield f"# TYPE {name} counter\n{name} {self._crashes}.0\n"
