"""The times in a speaker's reports, which readers compare with those of other nodes."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final

MAX_SKEW: Final = timedelta(seconds=5)
"""Less cannot be told from a late answer: the API server's `Date` header has whole seconds."""


class ReportClock:
    """Tells the node's time, or the API server's if the two differ."""

    def __init__(self, own: datetime, *, now: float) -> None:
        self._began = now
        self.started = own.replace(microsecond=0)
        """The speaker's start. It changes only if the clock turns out to have been wrong."""

    def read(self, own: datetime, server: datetime | None, *, now: float) -> datetime:
        """Return the time in whole seconds, and correct `started`."""
        wall = server if server and abs(server - own) > MAX_SKEW else own
        started = wall - timedelta(seconds=now - self._began)
        if abs(started - self.started) > MAX_SKEW:
            self.started = started.replace(microsecond=0)
        return wall.replace(microsecond=0)
