"""Run the parts of `make test-all`: run_parts.py [+]TARGET[:NEED,...]...

A part that fails, or that this machine cannot run, does not stop the others; the summary lists
both. With FERROLB_TEST_STRICT set, as in CI, a part that was left out is a failure too.
A part with `+` runs beside the later ones, on the CPU time that they leave.
"""

import os
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from ferrolb.sandbox.lab import Problem, check_machine, check_real_nodes


def _first(problems: Iterable[Problem]) -> str:
    return next((f"{problem.text}: {problem.advice}" for problem in problems), "")


def _debian_root() -> str:
    return "" if os.geteuid() == 0 and shutil.which("apt-get") else "needs root on Debian"


_MAKE: Final = ("make", "--no-print-directory")
_LOWEST_PRIORITY: Final = 19

OBSTACLES: Final[dict[str, Callable[[], str]]] = {
    "go": lambda: "" if shutil.which("go") else "needs Go",
    "lab": lambda: _first(check_machine()),
    "nodes": lambda: _first(check_real_nodes() or check_machine()),
    "browser": lambda: "needs Chromium" if not shutil.which("chromium") and _debian_root() else "",
    "guest": lambda: _debian_root() if platform.machine() == "x86_64" else "needs amd64",
}
"""For each need, what says why this machine does not meet it; empty if it does."""


def main(parts: list[str]) -> int:
    """Run the parts, print the summary, and return the exit status."""
    passed: list[str] = []
    left_out: list[str] = []
    failed: list[str] = []
    with ExitStack() as stack:
        running: dict[str, subprocess.Popen[bytes]] = {}
        for part in parts:
            target, _, needs = part.removeprefix("+").partition(":")
            if reasons := [why for need in needs.split(",") if need and (why := OBSTACLES[need]())]:
                left_out.append(f"{target}: {'; '.join(reasons)}")
                continue
            _say(f"== make {target}")
            if part.startswith("+"):
                running[target] = stack.enter_context(_in_background(target))
                continue
            began = time.monotonic()
            status = subprocess.run([*_MAKE, target], check=False).returncode
            (failed if status else passed).append(f"{target}: {time.monotonic() - began:.0f} s")
        for target, process in running.items():
            (failed if process.wait() else passed).append(f"{target}: in the background")
    for title, lines in {"passed": passed, "left out": left_out, "FAILED": failed}.items():
        if lines:
            _say(f"== {title}", *lines)
    return 1 if failed or (left_out and os.environ.get("FERROLB_TEST_STRICT")) else 0


@contextmanager
def _in_background(target: str) -> Iterator[subprocess.Popen[bytes]]:
    """Start a part with its own TMPDIR: pytest can fail if two runs clean one folder at once."""
    with (
        tempfile.TemporaryDirectory() as folder,
        subprocess.Popen(
            [*_MAKE, target], env={**os.environ, "TMPDIR": folder}, start_new_session=True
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


def _say(*lines: str) -> None:
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
