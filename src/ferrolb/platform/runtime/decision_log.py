"""Logs why addresses were assigned or announced, for `ferrolb explain --at` to read later.

`ferrolb.diagnostics.history.records` defines the fields. Each line stands alone, because logs are
rotated. Services with the same inputs and result share a line.
"""

from __future__ import annotations

import json
from itertools import chain
from typing import TYPE_CHECKING, Final

from ferrolb.platform import clock
from ferrolb.platform.runtime.log_budget import LogBudget
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ferrolb.model import IPAddress, ServiceKey

type Fields = dict[str, object]

_VERSION: Final = 1
"""The format version of logged decisions; raised only if an older reader would misread them."""

_DELAY_S: Final = 0.5
"""Seconds by which logging a decision is put off, so that a failover's frames are sent first."""

_MAX_WAITING: Final = 200
"""Once so many decisions wait to be logged, they are written at once, to limit memory."""

_PIECE: Final = 20
"""How many decision records are built before other tasks may run: about 3 ms of work."""

_SAME_MOMENT_S: Final = 0.05
"""Equal decisions about several Services within so many seconds may share a log line."""

_MAX_PART_BYTES: Final = 7000
"""The size limit for each of a log line's two parts: its fields and its list of Services.

Together they must stay below 16 KiB, at which container runtimes split lines.
"""

_FRAME_BYTES: Final = 200
"""The bytes that a log line needs besides its fields and the node's name."""

_OMISSIONS_S: Final = 300.0
_OMISSIONS_BYTES: Final = 260_000
_OMITTED_NAMES: Final = 3
"""The most names in a log line that reports decisions left out of the log.

Such lines are `_OMISSIONS_S` apart, and `_OMISSIONS_BYTES` of the daily budget are reserved for
them.
"""

_MAX_AT_START: Final = 300
"""The most Services whose decisions are logged at start-up.

More would slow the start, and a program that restarts again and again gets a new budget each time.
"""

_ENTRY_OVERHEAD_BYTES: Final = 4
_MAX_SUBJECT_CHARS: Final = 127


class DecisionLog:
    """Logs allocation and announcement decisions in batches, within a daily byte budget."""

    def __init__(self, *, node: str, bytes_per_day: int) -> None:
        """Create a decision log that writes at most `bytes_per_day`.

        `node` is the name of the speaker's node, or empty in the controller.
        """
        self._node = node
        self._budget = LogBudget(bytes_per_day - _OMISSIONS_BYTES)
        self._waiting: list[tuple[float, object, Iterable[IPAddress] | None, Callable[[], Fields]]]
        self._waiting = []
        self._timer = clock.Timer(self._flush)
        self._flushing: Iterator[bool] | None = None
        self._has_defect = False
        self._at_start = 0
        self._omitted = self._omitted_at_start = 0
        self._omitted_names: set[str] = set()
        self._omitted_since = self._omitted_until = 0.0
        self._omissions_timer = clock.Timer(self._report_omissions)

    def add(self, kind: str, name: str = "", **fields: object) -> None:
        """Queue a log record of this `kind` and `name` that concerns no single Service."""
        self._wait(f"{kind} {name}", None, lambda: {"kind": kind, "name": name, **fields})

    def add_service(
        self,
        key: ServiceKey,
        ips: Iterable[IPAddress],
        describe: Callable[[], Fields],
        *,
        is_start: bool = False,
        at: float | None = None,
    ) -> None:
        """Queue a decision about a Service for the log.

        `describe` returns the fields to log. It is called only when the line is written, so it must
        not read state that may change until then. `at` is when it took effect, if that is not now.
        """
        self._at_start += is_start
        if not is_start or self._at_start <= _MAX_AT_START:
            self._wait(key, ips, describe, at)
        else:
            self._omitted_at_start += 1
            self._omit(key, clock.now())
            self._flush_later()

    def close(self) -> None:
        """Log all queued decisions now, and how many were omitted."""
        self._timer.cancel()
        for _ in chain(self._flushing or (), self._write_waiting()):
            pass
        self._report_omissions()

    def _wait(
        self,
        subject: object,
        ips: Iterable[IPAddress] | None,
        describe: Callable[[], Fields],
        at: float | None = None,
    ) -> None:
        self._waiting.append((clock.now() if at is None else at, subject, ips, describe))
        self._flush_later()

    def _flush_later(self) -> None:
        delay_s = _DELAY_S if len(self._waiting) < _MAX_WAITING else 0.0
        self._timer.set_no_later_than(clock.now() + delay_s)

    def _flush(self) -> None:
        """Log one batch of queued decisions; the next follows in the event loop's next turn."""
        self._flushing = self._flushing or self._write_waiting()
        if next(self._flushing, False):
            self._timer.set(clock.now())
            return
        self._flushing = None
        if self._waiting:
            self._flush_later()

    def _write_waiting(self) -> Iterator[bool]:
        """Log the queued decisions, yielding True after each batch so other tasks can run."""
        lines: list[_Line] = []
        yield from self._build_lines(lines)
        for number, line in enumerate(lines, start=1):
            self._write(line.at, line.fields)
            if number % _PIECE == 0:
                yield True
        if not self._omissions_timer.is_set:
            self._report_omissions()

    def _build_lines(self, lines: list[_Line]) -> Iterator[bool]:
        waiting, self._waiting = self._waiting, []
        now = clock.now()
        open_lines: dict[str, _Line] = {}
        seen: set[object] = set()
        for number, (at, subject, ips, describe) in enumerate(waiting):
            if number and number % _PIECE == 0:
                yield True
            if subject in seen:  # its records must stay in order
                open_lines = {}
                seen = set()
            seen.add(subject)
            try:
                fields, text = _build(describe)
            except Exception as error:  # noqa: BLE001 - a defect must cost only this record
                self._report_defect(error)
                self._omit(subject, at)
                continue
            entry = "" if ips is None else " ".join(map(str, (subject, *ips)))
            line = open_lines.get(text)
            if line is None or not line.has_room(at):
                line = _Line(at, fields)
            size = (
                len(entry)
                + _ENTRY_OVERHEAD_BYTES
                + (0 if line.size else len(text) + _FRAME_BYTES + len(self._node))
            )
            reserve = self._budget.reserve_for(str(subject), now=now)
            if not self._budget.spend(size, reserve=reserve, now=now):
                self._omit(subject, at)
                continue
            if not line.size:
                lines.append(line)
                open_lines[text] = line
            line.add(entry)

    def _report_defect(self, error: Exception) -> None:
        if not self._has_defect:
            self._has_defect = True
            get_logger().error("a decision could not be recorded", exc_info=error)

    def _omit(self, subject: object, at: float) -> None:
        if not self._omitted:
            self._omitted_since = at
        self._omitted += 1
        self._omitted_until = at
        if len(self._omitted_names) <= _OMITTED_NAMES:
            self._omitted_names.add(str(subject)[:_MAX_SUBJECT_CHARS])

    def _report_omissions(self) -> None:
        self._omissions_timer.cancel()
        if not self._omitted:
            return
        names = self._omitted_names if len(self._omitted_names) <= _OMITTED_NAMES else ()
        lasted_s = round(self._omitted_until - self._omitted_since, 3)
        reason = "start" if self._omitted == self._omitted_at_start else "budget"
        fields = {"kind": "omitted", "reason": reason, "count": self._omitted, "for": lasted_s}
        self._write(self._omitted_since, {**fields, "only": sorted(names)})
        self._omitted = 0
        self._omitted_at_start = 0
        self._omitted_names = set()
        self._omissions_timer.set(clock.now() + _OMISSIONS_S)

    def _write(self, at: float, fields: Fields) -> None:
        ago = round(clock.now() - at, 3)
        record = {"v": _VERSION, "by": self._node, "ago": ago, **fields}
        get_logger().info("decision", record=record)


def _build(describe: Callable[[], Fields]) -> tuple[Fields, str]:
    fields = {name: value for name, value in describe().items() if value}
    if len(text := json.dumps(fields)) > _MAX_PART_BYTES:
        fields.pop("inputs", None)
        text = json.dumps(fields)
    return fields, text


class _Line:
    def __init__(self, at: float, fields: Fields) -> None:
        self.at = at
        self.fields = fields
        self.size = 0
        self._services: list[str] = []

    def has_room(self, at: float) -> bool:
        return self.size < _MAX_PART_BYTES and abs(at - self.at) < _SAME_MOMENT_S

    def add(self, entry: str) -> None:
        self.size += len(entry) + _ENTRY_OVERHEAD_BYTES
        if entry:
            self._services.append(entry)
            self.fields["services"] = self._services
