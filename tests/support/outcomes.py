"""A plugin of pytest: tells `scripts/run_parts.py` whether any test has passed, and which failed.

Each run appends the line `passed` or `none passed`, and a line for each failure.
"""

import os
from pathlib import Path

import pytest

_FILE = os.environ.pop("FERROLB_TEST_OUTCOMES", "")
"""A pytest that a test starts may fail on purpose, so it does not inherit the variable.

Neither does a worker of xdist: the first process has all reports.
"""
_LINE_LENGTH = 600


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if not _FILE or terminalreporter.config.getoption("collectonly"):
        return
    reports = terminalreporter.getreports("failed") + terminalreporter.getreports("error")
    with Path(_FILE).open("a", encoding="utf-8") as file:
        file.write("passed\n" if terminalreporter.getreports("passed") else "none passed\n")
        for report in reports:
            crash = getattr(report.longrepr, "reprcrash", None)
            cause = f"{crash.path}:{crash.lineno}: {crash.message}" if crash else report.longrepr
            line = " ".join(f"{report.nodeid}: {cause}".split())
            file.write(f"{line[:_LINE_LENGTH]}\n")
