"""A plugin of pytest: the report of a failed test shows the frames and log lines of its labs.

A lab removes its folder when it ends, which may be before pytest learns of the failure. So what
each lab has seen is read just before its end, and kept until the next test begins.
"""

import tempfile
import time
from collections.abc import Generator, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

import pytest

from ferrolb.sandbox.lab import Lab, LabError, Sighting, Witness

_FRAME_LINES: Final = 80
_LOG_LINES: Final = 25
"""Of each program."""
_LINE_LENGTH: Final = 400
_BEFORE_S: Final = 5.0
"""Frames are shown from so long before the test: the cause may be the end of the previous one."""
_RUN_GAP_S: Final = 0.25
"""Equal frames that follow each other more closely make one line."""


@dataclass(frozen=True)
class _Record:
    """What one lab has seen."""

    lab: str
    frames: list[str]
    logs: dict[str, str]
    """By file name."""
    containers: dict[str, str]
    """The logs of real nodes' containers; they are saved, but too many to show."""

    @classmethod
    def of(cls, lab: Lab, since: float) -> _Record:
        try:
            frames = frame_lines(Witness(lab.folder).claims(since))
        except LabError as error:
            frames = [str(error)]
        files = sorted(lab.folder.glob("*.log"))
        logs = {file.name: file.read_text("utf-8", "replace") for file in files}
        return cls(lab.name, frames, logs, dict(_container_logs(lab)))

    def sections(self) -> Iterator[tuple[str, str]]:
        """Yield titles and texts for a report, and save all of it in a new folder."""
        kept = Path(tempfile.mkdtemp(prefix="ferrolb-failed-"))
        (kept / "frames.txt").write_text("\n".join(self.frames), encoding="utf-8")
        yield f"lab {self.lab}: last frames", "\n".join(self.frames[-_FRAME_LINES:]) or "none"
        for name, text in self.logs.items():
            (kept / name).write_text(text, encoding="utf-8")
            if lines := [line[:_LINE_LENGTH] for line in text.splitlines()[-_LOG_LINES:]]:
                yield f"lab {self.lab}: end of {name}", "\n".join(lines)
        for name, text in self.containers.items():
            (kept / name).write_text(text, encoding="utf-8")
        yield f"lab {self.lab}: all frames and logs", str(kept)


def _container_logs(lab: Lab) -> Iterator[tuple[str, str]]:
    for disk in lab.folder.glob("disks/*/"):
        with suppress(FileNotFoundError):  # the kubelet removes old ones at any time
            for file in disk.glob("log/pods/*/*/*.log"):
                name = "-".join((disk.name, *file.parts[-3:]))
                yield name, file.read_text("utf-8", "replace")


def frame_lines(sightings: list[Sighting]) -> list[str]:
    """Return a line for each run of equal frames, on the logs' clock and on the monotonic one."""
    runs: list[list[Sighting]] = []
    latest: dict[object, list[Sighting]] = {}
    for frame in sorted(sightings, key=lambda frame: frame.t):
        key = (frame.node, frame.kind, frame.ip, frame.mac, frame.stand_in)
        if key not in latest or frame.t - latest[key][-1].t > _RUN_GAP_S:
            latest[key] = []
            runs.append(latest[key])
        latest[key].append(frame)
    zero = datetime.now(UTC) - timedelta(seconds=time.monotonic())
    return [
        f"{zero + timedelta(seconds=first.t):%T.%f} ({first.t:.3f}) {first.node} {first.kind} "
        f"{first.ip} {first.mac.hex(':')}"
        + (f", sent by {first.stand_in}" if first.stand_in else "")
        + (f", {len(rest)} more in {rest[-1].t - first.t:.3f} s" if rest else "")
        for first, *rest in runs
    ]


class _Labs:
    """Follows the labs that this process starts."""

    def __init__(self) -> None:
        self._since = 0.0
        self._running: list[Lab] = []
        self._ended: list[_Record] = []

    def follow(self, patch: pytest.MonkeyPatch) -> None:
        up, down = Lab.up, Lab.down

        def noted_up(*arguments, **keywords) -> Lab:
            self._running.append(lab := up(*arguments, **keywords))
            return lab

        def recorded_down(lab: Lab) -> bool:
            if lab in self._running:
                self._running.remove(lab)
                self._ended.append(_Record.of(lab, self._since))
            return down(lab)

        patch.setattr(Lab, "up", noted_up)
        patch.setattr(Lab, "down", recorded_down)

    def pytest_runtest_logstart(self) -> None:
        self._since = time.monotonic() - _BEFORE_S
        self._ended.clear()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.failed:
            for record in (*self._ended, *(_Record.of(lab, self._since) for lab in self._running)):
                report.sections.extend(record.sections())
        return report


def pytest_configure(config: pytest.Config) -> None:
    labs, patch = _Labs(), pytest.MonkeyPatch()
    labs.follow(patch)
    config.add_cleanup(patch.undo)
    config.pluginmanager.register(labs)
