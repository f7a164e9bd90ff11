"""Run the parts of `make test-all`: run_parts.py [+]TARGET[:NEED,...]...

A part that fails, or that this machine cannot run, does not stop the others; the summary lists
both. With FERROLB_TEST_STRICT set, as in CI, a part that was left out is a failure too.
A part that runs pytest fails unless a test passes, in any of its calls.
A part with `+` runs beside the later ones, on the CPU time that they leave.
A second run on the machine waits for the first: tests that count lost requests need the CPU.
"""

import fcntl
import os
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO, Final, NamedTuple

from version import image_python

from ferrolb.sandbox.lab import Problem, check_machine, check_real_nodes


def _first(problems: Iterable[Problem]) -> str:
    return next((f"{problem.text}: {problem.advice}" for problem in problems), "")


def _debian_root() -> str:
    return "" if os.geteuid() == 0 and shutil.which("apt-get") else "needs root on Debian"


def _image_python() -> str:
    command = [Path(__file__).with_name("find_python.sh")]
    environment = {**os.environ, "PYTHON": "", "FERROLB_PYTHON_VERSION": image_python()}
    done = subprocess.run(command, env=environment, capture_output=True, check=False)
    return f"needs Python {image_python()}" if done.returncode else ""


def _metallb() -> str:
    is_named = os.environ.get("FERROLB_METALLB_DIR")
    return "" if is_named else "needs MetalLB's controller and speaker in FERROLB_METALLB_DIR"


_MAKE: Final = ("make", "--no-print-directory")
_LOWEST_PRIORITY: Final = 19
_PASSED: Final = "passed"
_NONE_PASSED: Final = "none passed"
"""What tests/support/outcomes.py writes for a call of pytest. Any other line is a failed test."""

OBSTACLES: Final[dict[str, Callable[[], str]]] = {
    "go": lambda: "" if shutil.which("go") else "needs Go",
    "micromamba": lambda: "" if shutil.which("micromamba") else "needs micromamba",
    "metallb": _metallb,
    "python": _image_python,
    "debian": _debian_root,
    "lab": lambda: _first(check_machine()),
    "nodes": lambda: _first(check_real_nodes() or check_machine()),
    "browser": lambda: "needs Chromium" if not shutil.which("chromium") and _debian_root() else "",
    "guest": lambda: _debian_root() if platform.machine() == "x86_64" else "needs amd64",
}
"""For each need, what says why this machine does not meet it; empty if it does."""


class Part(NamedTuple):
    """A target of the Makefile, and the keys of `OBSTACLES` that it needs."""

    target: str
    needs: tuple[str, ...] = ()
    is_in_background: bool = False

    def obstacles(self) -> str:
        """Return why this machine cannot run the part; empty if it can."""
        return "; ".join(why for need in self.needs if (why := OBSTACLES[need]()))


class Outcome(NamedTuple):
    """How a part ended."""

    target: str
    has_passed: bool
    seconds: float


def parse_part(word: str) -> Part:
    """Read `[+]TARGET[:NEED,...]`."""
    target, _, needs = word.removeprefix("+").partition(":")
    return Part(target, tuple(filter(None, needs.split(","))), word.startswith("+"))


def run_parts(parts: Iterable[Part], on_end: Callable[[Outcome], None] = lambda _: None) -> int:
    """Run the parts, print the summary, and return the exit status.

    `on_end` hears of each part as soon as it ends, unless a signal has ended it.
    """
    passed: list[str] = []
    left_out: list[str] = []
    failed: list[str] = []
    failed_tests: list[str] = []

    def await_end(part: Part, process: subprocess.Popen[bytes], outcomes: IO[str]) -> None:
        began = time.monotonic()
        status = process.wait()
        seconds = time.monotonic() - began
        remark = "in the background" if part.is_in_background else f"{seconds:.0f} s"
        lines = outcomes.read().splitlines()
        failed_tests.extend(line for line in lines if line not in {_PASSED, _NONE_PASSED})
        if status == 0 and _NONE_PASSED in lines and _PASSED not in lines:
            status, remark = 1, "every test was skipped"
        (failed if status else passed).append(f"{part.target}: {remark}")
        if status >= 0:
            on_end(Outcome(part.target, status == 0, seconds))

    with _machine_lock(), ThreadPoolExecutor() as threads, ExitStack() as stack:
        background: list[Future[None]] = []
        for part in parts:
            if obstacles := part.obstacles():
                left_out.append(f"{part.target}: {obstacles}")
                continue
            say(f"== make {part.target}")
            outcomes = stack.enter_context(tempfile.NamedTemporaryFile("r", encoding="utf-8"))
            environment = {**os.environ, "FERROLB_TEST_OUTCOMES": outcomes.name}
            if part.is_in_background:
                process = stack.enter_context(_in_background(part.target, environment))
                background.append(threads.submit(await_end, part, process, outcomes))
            else:
                process = subprocess.Popen([*_MAKE, part.target], env=environment)
                await_end(part, stack.enter_context(process), outcomes)
        for ending in background:
            ending.result()
    failed += failed_tests
    for title, lines in {"passed": passed, "left out": left_out, "FAILED": failed}.items():
        if lines:
            say(f"== {title}", *lines)
    return 1 if failed or (left_out and os.environ.get("FERROLB_TEST_STRICT")) else 0


@contextmanager
def _machine_lock() -> Iterator[None]:
    """Wait until no other run has the machine. The kernel frees the lock however a run ends."""
    path = Path(tempfile.gettempdir(), "ferrolb-suites.lock")
    with suppress(FileExistsError):  # another user's file may only be read
        path.touch(exist_ok=False)
    with path.open() as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say(f"== waiting for another suite, which has locked {path}")
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@contextmanager
def _in_background(target: str, environment: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    """Start a part with its own TMPDIR: pytest can fail if two runs clean one folder at once."""
    with (
        tempfile.TemporaryDirectory() as folder,
        subprocess.Popen(
            [*_MAKE, target], env={**environment, "TMPDIR": folder}, start_new_session=True
        ) as process,
    ):
        try:
            os.setpriority(os.PRIO_PGRP, process.pid, _LOWEST_PRIORITY)
            with suppress(OSError):  # where Linux schedules by session, only this counts
                Path(f"/proc/{process.pid}/autogroup").write_text(str(_LOWEST_PRIORITY))
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGTERM)


def say(*lines: str) -> None:
    """Print lines before the next part prints its own."""
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(run_parts(map(parse_part, sys.argv[1:])))
