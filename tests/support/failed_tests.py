"""A plugin of pytest: notes failed tests, which `scripts/run_parts.py` repeats in its summary."""

import os
from pathlib import Path

import pytest

_FILE = os.environ.pop("FERROLB_FAILED_TESTS", "")
"""A pytest that a test starts may fail on purpose, so it does not inherit the variable."""
_LINE_LENGTH = 600


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if not _FILE:
        return
    reports = terminalreporter.getreports("failed") + terminalreporter.getreports("error")
    with Path(_FILE).open("a", encoding="utf-8") as file:
        for report in reports:
            crash = getattr(report.longrepr, "reprcrash", None)
            cause = f"{crash.path}:{crash.lineno}: {crash.message}" if crash else report.longrepr
            line = " ".join(f"{report.nodeid}: {cause}".split())
            file.write(f"{line[:_LINE_LENGTH]}\n")
