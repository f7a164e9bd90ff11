"""A plugin of pytest: with `--durations`, lists the slow files, whose tests often share a lab."""

from collections import Counter
from itertools import chain

import pytest

_SLOW_S = 10


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if terminalreporter.config.getoption("durations") is None:
        return
    by_file: Counter[str] = Counter()
    for report in chain.from_iterable(terminalreporter.stats.values()):
        if isinstance(report, pytest.TestReport):
            by_file[report.fspath] += report.duration
    for file, seconds in by_file.most_common():
        if seconds >= _SLOW_S:
            terminalreporter.write_line(f"{seconds:.0f}s file     {file}")
