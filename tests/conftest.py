"""Settings of all tests, and the fixtures that they share."""

import gc
import os
import re
import shutil
import tempfile
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest
import structlog
from hypothesis import HealthCheck, settings
from tests.fakes.devserver import DevServer, Kubectl, run_devserver
from tests.support.repetitions import examples

from ferrolb.sandbox.lab import Lab

# The same examples in every run; `HYPOTHESIS_PROFILE=random make test` looks for new ones.
_UNTIMED = settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile(
    "fixed", _UNTIMED, derandomize=True, database=None, max_examples=examples(100)
)
settings.register_profile("random", _UNTIMED, max_examples=1000, print_blob=True)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "fixed"))

collect_ignore = ["ui"]
"""It needs a browser, and runs only if it is named: `make test-ui`."""

_LONGEST = (
    "tests/lab/test_answers.py",
    "tests/lab/test_speakers.py",
    "tests/integration/test_controller.py",
    "tests/roles/",
    "tests/interop/test_memberlist.py",
    "tests/lab/test_stand_in.py",
    "tests/lab/test_explain.py",
    "tests/interop/test_bgp_routers.py",
    "tests/lab/test_bgp_restart.py",
    "tests/interop/test_bfd_routers.py",
    "tests/e2e/test_chapter.py",
    "tests/lab/test_faults.py",
    "tests/integration/test_rivals.py",
    "tests/lab/test_measure.py",
    "tests/integration/test_not_announced.py",
    "tests/lab/test_lab.py",
    "tests/integration/test_request_counts.py",
    "tests/lab/test_silence.py",
    "tests/integration/test_packet_sockets.py",
    "tests/lab/test_routers.py",
    "tests/integration/test_bench.py",
    "tests/lab/test_failover.py",
)
"""A file runs in one process, so these must not be the last. Labs are apart: they start slowly."""

_TOOLS = (
    "tests/conformance/apimachinery/",
    "tests/contract/",
    "tests/image/",
    "tests/integration/devserver/",
    "tests/integration/test_bench.py",
    "tests/lab/test_lab.py",
    "tests/lab/test_measure.py",
    "tests/property/apimachinery/",
    "tests/property/devserver/",
    "tests/property/test_store_machine.py",
    "tests/unit/bench/",
    "tests/unit/sandbox/",
    "tests/unit/scripts/",
    "tests/e2e/test_routed_demo.py",
)
"""These get the marker `tools`."""


@pytest.hookimpl(tryfirst=True)  # before `-m` selects
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the tests of tools. Begin with the longest files; the order within a file stays."""
    for item in items:
        if item.nodeid.startswith(_TOOLS):
            item.add_marker("tools")

    def rank(item: pytest.Item) -> list[bool]:
        return [not item.nodeid.startswith(path) for path in _LONGEST]

    items.sort(key=rank)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Keep the garbage collector away from modules and tests, which live until the end."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Keep the logs of a failed test's labs: a lab removes its folder when it ends."""
    report = yield
    if report.failed:
        for value in getattr(item, "funcargs", {}).values():
            lab = getattr(value, "lab", value)
            if isinstance(lab, Lab) and (logs := [*lab.folder.glob("*.log")]):
                kept = tempfile.mkdtemp(prefix="failed-", dir=lab.folder.parent)
                for log in logs:
                    shutil.copy(log, kept)
                report.sections.append(("The lab's logs", kept))
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Add each failure to the file that a script with several runs of pytest prints at its end."""
    reports = terminalreporter.getreports("failed") + terminalreporter.getreports("error")
    is_worker = "PYTEST_XDIST_WORKER" in os.environ  # its parent has the same reports
    if not is_worker and (path := os.environ.get("FERROLB_TEST_FAILURES")):
        with Path(path).open("a", encoding="utf-8") as file:
            for report in reports:
                cause = re.search(r"^E +(.{,300})", report.longreprtext, re.MULTILINE)
                file.write(f"  {report.nodeid}: {cause[1] if cause else report.outcome}\n")


@pytest.fixture
def anyio_backend() -> str:
    """Tests marked `anyio` run on asyncio, as the programs do."""
    return "asyncio"


@pytest.fixture(autouse=True)
def _usual_logging() -> Iterator[None]:
    """What one test configures does not keep lines from the next that looks for some."""
    yield
    structlog.reset_defaults()


@pytest.fixture(scope="session")
def devserver(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DevServer]:
    """One dev API server for all tests; each makes namespaces of its own."""
    with run_devserver(tmp_path_factory.mktemp("devserver")) as server:
        yield server


@pytest.fixture
def kubectl(devserver: DevServer) -> Kubectl:
    """Real kubectl on the shared server."""
    return devserver.kubectl


@pytest.fixture
def namespace(devserver: DevServer) -> str:
    """A namespace that no other test uses."""
    return devserver.new_namespace()
