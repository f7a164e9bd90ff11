"""Programs as processes: start them, see what they cost, end exactly those."""

import asyncio
import os
import re
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

ROOT: Final = Path(__file__).parent.parent
"""Where `bench` can be imported from."""

STOP_DEADLINE_S: Final = 5.0
"""For a program to end after SIGTERM before it is killed; each promises two seconds."""

_QUIET_S: Final = 1.5
_IDLE_CPU_S: Final = 0.05
"""More CPU time than this within `_QUIET_S` is work."""
_BUSY_S: Final = 600.0

_TICKS_PER_S: Final = os.sysconf("SC_CLK_TCK")


class BenchError(Exception):
    """Nothing can be measured; the text says why."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Cost:
    """What a process has used since it started."""

    cpu_s: float
    peak_rss_mb: float
    """Highest resident memory so far, in units of 1,000,000 bytes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Program:
    """One running program, and the file that holds what it prints."""

    name: str
    popen: subprocess.Popen[bytes]
    log: Path
    started: float
    """`time.monotonic()` right before the process was made."""
    stop_deadline_s: float = STOP_DEADLINE_S

    @classmethod
    def start(cls, name: str, words: Sequence[str], log: Path) -> Self:
        """Run `python -m WORDS`."""
        return cls.run(name, [sys.executable, "-m", *words], log)

    @classmethod
    def run(cls, name: str, argv: Sequence[str], log: Path) -> Self:
        """Run any program."""
        with log.open("wb") as sink:
            started = time.monotonic()
            popen = subprocess.Popen(
                argv,
                stdin=subprocess.DEVNULL,
                stdout=sink,
                stderr=subprocess.STDOUT,
                start_new_session=True,
                cwd=ROOT,
            )
        return cls(name=name, popen=popen, log=log, started=started)

    def check(self) -> None:
        """Raise BenchError with the end of the log if the program has ended."""
        if self.popen.poll() is not None:
            raise BenchError(f"{self.name} ended early:\n{self._log_tail()}")

    def has_printed(self, text: str) -> bool:
        """Return whether `text` stands in what it has printed."""
        return text in self._printed()

    def cost(self) -> Cost:
        """Read what the process has used so far.

        Raises:
            BenchError: it has ended.
        """
        self.check()
        try:
            return _cost_of(self.popen.pid)
        except OSError as error:
            raise BenchError(f"{self.name}: no figures: {error}") from error

    async def until_idle(self) -> None:
        """Return once the program has used hardly any CPU time for a while.

        Raises:
            BenchError: it ended, or stays busy.
        """
        for _ in range(int(_BUSY_S / _QUIET_S)):
            before = self.cost().cpu_s
            await asyncio.sleep(_QUIET_S)
            if self.cost().cpu_s - before <= _IDLE_CPU_S:
                return
        raise BenchError(f"{self.name} is still busy after {_BUSY_S:.0f} s")

    def stop(self) -> None:
        """End it: SIGTERM, then SIGKILL."""
        if self.popen.poll() is not None:
            return
        self.popen.terminate()
        try:
            self.popen.wait(self.stop_deadline_s)
        except subprocess.TimeoutExpired:
            self.popen.kill()
            self.popen.wait()

    def _printed(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    def _log_tail(self) -> str:
        return "\n".join(self._printed().splitlines()[-10:])


def _cost_of(pid: int) -> Cost:
    folder = Path("/proc", str(pid))
    # the command's name, in parentheses, may hold blanks
    fields = (folder / "stat").read_text().rpartition(")")[2].split()
    user, system = int(fields[11]), int(fields[12])
    peak_kib = int((folder / "status").read_text().partition("VmHWM:")[2].split()[0])
    return Cost(cpu_s=(user + system) / _TICKS_PER_S, peak_rss_mb=peak_kib * 1024 / 1e6)


def speaker_python() -> str:
    """Return the interpreter of a lab's speakers; `make bench` names one like the image's."""
    return os.environ.get("FERROLB_SPEAKER_PYTHON", sys.executable)


def has_metallb() -> bool:
    """Return whether MetalLB is to be measured too."""
    return bool(os.environ.get("FERROLB_METALLB_DIR"))


def metallb_program(name: str) -> Path:
    """Return MetalLB's `speaker` or `controller` in FERROLB_METALLB_DIR.

    Raises:
        BenchError: it is not there.
    """
    program = Path(os.environ.get("FERROLB_METALLB_DIR", ""), name).resolve()
    if not os.access(program, os.X_OK):
        raise BenchError(f"FERROLB_METALLB_DIR: {program} is missing or not executable")
    return program


def metallb_version() -> str:
    """Return the release of MetalLB's programs, such as `v0.16.2`; empty without them.

    The controller logs it, and then exits because it has no environment.

    Raises:
        BenchError: the controller cannot be run, or names no release.
    """
    if not has_metallb():
        return ""
    controller = metallb_program("controller")
    try:
        done = subprocess.run([controller], env={}, capture_output=True, text=True, check=False)
    except OSError as error:
        raise BenchError(f"FERROLB_METALLB_DIR: {error}") from error
    found = re.search(r'"version":"([\d.]+)"', done.stdout)
    if not found:
        raise BenchError(f"FERROLB_METALLB_DIR: {controller} logs no version; use a release")
    return f"v{found[1]}"


def metallb_speaker() -> Path | None:
    """Return MetalLB's speaker; None if it is not to be measured."""
    return metallb_program("speaker") if has_metallb() else None
