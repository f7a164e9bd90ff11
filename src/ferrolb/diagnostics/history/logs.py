"""Extracts decision records from a controller's or speaker's log, in kubectl or runtime format."""

from __future__ import annotations

import re
from collections import deque
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

import msgspec

from ferrolb.diagnostics.history.records import VERSION, Record

MAX_RECORDS: Final = 200_000
"""How many of a log's newest records are kept: two weeks or more at the highest logging rate."""

_MAX_LINE: Final = 65_536
"""The length limit for a log line that the container runtime has split; records are shorter."""

_CRI: Final = re.compile(r"\d{4}-\S+ (stdout|stderr) ([PF]) ?")
_STAMP: Final = re.compile(r'"ts": ?"(2\d{3}-[^"]{15,35})"')
_RECORD: Final = re.compile(r'"record": ?\{|"msg": ?"decision"')
_PROGRAM: Final = re.compile(r'"caller": ?"\w+\.(py|go):')


class Entry(NamedTuple):
    """A decision record from a log, with the time of the decision."""

    at: datetime
    record: Record


class _Line(msgspec.Struct):
    record: msgspec.Raw


class _Version(msgspec.Struct):
    v: int


class _DockerLine(msgspec.Struct):
    log: str
    stream: str = ""


class Log:
    """The decision records in one program's log, and the time span that the log covers."""

    def __init__(self, name: str, *, limit: int = MAX_RECORDS) -> None:
        self.name: Final = name
        self.entries: Final[deque[Entry]] = deque(maxlen=limit)
        self.first: datetime | None = None
        self.last: datetime | None = None
        self.has_start = False
        """Whether the log has the "starting" line that a controller or speaker prints first."""
        self._parts: dict[str, str] = {}
        self._damaged = self._newer = 0
        self._is_metallb = self._has_info = self._has_gap = False

    def add(self, line: str) -> bool:
        """Parse one log line; return whether it completed a decision record."""
        line = self._unwrap(line.rstrip("\r\n"))
        program = _PROGRAM.search(line)
        at = _stamp_of(line) if program else None
        if program and at:
            self.first, self.last = min(self.first or at, at), max(self.last or at, at)
            self._is_metallb = program[1] == "go"
            self.has_start |= '"starting"' in line
            self._has_info |= '"info"' in line
            self._has_gap |= '"log lines were dropped' in line
        if not _RECORD.search(line):
            return False
        with suppress(ValueError, msgspec.DecodeError, RecursionError):
            raw = msgspec.json.decode(line[line.index("{") :], type=_Line).record
            if msgspec.json.decode(raw, type=_Version).v != VERSION:
                self._newer += 1
                return False
            if at:
                self._keep(msgspec.json.decode(raw, type=Record), at)
                return True
        self._damaged += 1
        return False

    def problems(self) -> list[str]:
        """Return why the log is incomplete, as phrases to follow "the log of NAME"."""
        found = {
            "has damaged records": self._damaged,
            "has records of a newer FerroLB: update this command": self._newer,
            "is missing lines that the container runtime did not read in time": self._has_gap,
        }
        if self.entries or self._newer or self._damaged:
            return [text for text, is_true in found.items() if is_true]
        if self._is_metallb:
            return ["is MetalLB's, which records no decisions"]
        if self._has_info:
            return ["has no decisions (just rotated or started, or FerroLB 0.3 or older)"]
        return ["has no decisions (they need --log-level=info)"]

    def _keep(self, record: Record, written: datetime) -> None:
        at = written - timedelta(seconds=record.ago)
        self.entries.append(Entry(at, record))
        if len(self.entries) == self.entries.maxlen:
            self.first = self.entries[0].at
        elif record.kind != "omitted":
            self.first = min(self.first or at, at)

    def _unwrap(self, line: str) -> str:
        """Strip CRI or Docker framing from a line; return "" while a split one is unfinished."""
        if found := _CRI.match(line):
            stream, text, is_whole = found[1], line[found.end() :], found[2] == "F"
        elif line.startswith('{"log":'):
            try:
                docker = msgspec.json.decode(line, type=_DockerLine)
            except msgspec.DecodeError, RecursionError:
                return line
            stream, text, is_whole = docker.stream[:6], docker.log, docker.log.endswith("\n")
        else:
            return line
        text = self._parts.pop(stream, "") + text
        if not is_whole:
            self._parts[stream] = text[:_MAX_LINE]
        return text if is_whole else ""


def _stamp_of(line: str) -> datetime | None:
    found = _STAMP.search(line)
    try:
        at = datetime.fromisoformat(found[1] if found else "")
    except ValueError:
        return None
    return at.astimezone(UTC) if at.tzinfo else None
