"""Run tests with changed modules, for mutate.py: mutant_trial.py ORDER RESULT.

Both files are JSON. The changes exist only in this process; the source files stay as they are.
"""

import json
import resource
import signal
import sys
import time
from collections.abc import Generator
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType
from typing import Any

import pytest

OPTIONS = ["-q", "--tb=line", "--assert=plain", "-p", "no:cacheprovider", "-m", "not alone"]

MEMORY_BYTES = 2 << 30
"""An endless loop must not take the machine's memory."""

SLOWER = 3
SPARE_S = 8
"""A test is endless after SLOWER times its usual CPU time, plus this much for first imports."""

WAIT_S = 60
"""How much longer a test may take by the clock. Load can cause that, so it proves nothing."""

reached: set[str] = set()
"""Instrumented modules add the name of each mutant whose statement runs."""


def replace_sources(sources: dict[str, str]) -> None:
    """Make Python import these texts instead of the files with these paths."""
    usual = SourceFileLoader.get_code

    def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        if loader.path in sources:
            return compile(sources[loader.path], loader.path, "exec")
        return usual(loader, name)

    SourceFileLoader.get_code = get_code  # type: ignore[assignment,method-assign]


class Survey:
    """A pytest plugin that notes each test's CPU time and the mutants that it reaches."""

    def __init__(self) -> None:
        self.tests: dict[str, tuple[float, list[str]]] = {}
        self._at_import: set[str] = set()

    def pytest_collection_finish(self) -> None:
        """What runs at import can affect any test."""
        self._at_import = set(reached)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        """Keep only tests that pass without a mutant."""
        reached.clear()
        failed_before = item.session.testsfailed
        start = time.process_time()
        result = yield
        if item.session.testsfailed == failed_before:
            self.tests[item.nodeid] = time.process_time() - start, [*reached, *self._at_import]
        return result


class Selection:
    """A pytest plugin that runs only the given tests, and ends the process if one does not end."""

    def __init__(self, usual_s: dict[str, float]) -> None:
        self._usual_s = usual_s
        self.last = ""

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Drop the other tests of the file."""
        items[:] = [item for item in items if item.nodeid in self._usual_s]

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        """Give each test its own limits."""
        self.last = nodeid
        limit_time(self._usual_s[nodeid])

    def fails(self, file: str) -> bool:
        """Whether a test fails, or the file cannot be imported."""
        self.last = file
        limit_time(SPARE_S)
        code = pytest.main([*OPTIONS, "-x", file], plugins=[self])
        return code not in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED)


def limit_time(usual_s: float) -> None:
    """Have SIGPROF end the process after too much CPU time, and SIGALRM after too long a wait."""
    limit_s = SLOWER * usual_s + SPARE_S
    signal.setitimer(signal.ITIMER_PROF, limit_s)
    signal.setitimer(signal.ITIMER_REAL, limit_s + WAIT_S)


def survey(paths: list[str]) -> dict[str, Any]:
    """Run all tests below these paths."""
    plugin = Survey()
    code = pytest.main([*OPTIONS, *paths], plugins=[plugin])
    return {"tests": plugin.tests, "has_passed": code == pytest.ExitCode.OK}


def judge(files: dict[str, dict[str, float]], budget_s: float) -> dict[str, Any]:
    """Run the given tests of each file, the quickest file first, until one fails twice."""
    resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
    for file in sorted(files, key=lambda file: sum(files[file].values())):
        if time.process_time() > budget_s:
            return {"verdict": "undecided"}
        selection = Selection(files[file])
        if selection.fails(file) and selection.fails(file):  # once may be due to load
            return {"verdict": "caught", "by": selection.last}
    return {"verdict": "survived"}


def main() -> None:
    """Carry out the order."""
    order = json.loads(Path(sys.argv[1]).read_text(encoding="utf-8"))
    replace_sources(order.pop("sources"))
    result = survey(**order) if "paths" in order else judge(**order)
    Path(sys.argv[2]).write_text(json.dumps(result), encoding="utf-8")


if __name__ == "__main__":
    main()
