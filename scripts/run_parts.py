"""Run the parts of `make test-all`: run_parts.py TARGET[:NEED,...]...

A part that fails, or that this machine cannot run, does not stop the others; the summary lists
both. With FERROLB_TEST_STRICT set, as in CI, a part that was left out is a failure too.
"""

import os
import platform
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from typing import Final

from ferrolb.sandbox.lab import Problem, check_machine, check_real_nodes


def _first(problems: Iterable[Problem]) -> str:
    return next((f"{problem.text}: {problem.advice}" for problem in problems), "")


def _debian_root() -> str:
    return "" if os.geteuid() == 0 and shutil.which("apt-get") else "needs root on Debian"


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
    for part in parts:
        target, _, needs = part.partition(":")
        if reasons := [why for need in needs.split(",") if need and (why := OBSTACLES[need]())]:
            left_out.append(f"{target}: {'; '.join(reasons)}")
            continue
        _say(f"== make {target}")
        began = time.monotonic()
        done = subprocess.run(["make", "--no-print-directory", target], check=False)
        (failed if done.returncode else passed).append(
            f"{target}: {time.monotonic() - began:.0f} s"
        )
    for title, lines in {"passed": passed, "left out": left_out, "FAILED": failed}.items():
        if lines:
            _say(f"== {title}", *lines)
    return 1 if failed or (left_out and os.environ.get("FERROLB_TEST_STRICT")) else 0


def _say(*lines: str) -> None:
    sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
