"""Settings of all tests, and the fixtures that they share."""

import gc
import os
import re
from collections.abc import Generator, Iterator
from functools import cache
from pathlib import Path

import pytest
import structlog
from hypothesis import HealthCheck, settings
from tests.fakes.devserver import DevServer, Kubectl, run_devserver
from tests.support.metallb_published import NEWEST
from tests.support.repetitions import IS_LONG, examples

# The same examples in every run; `HYPOTHESIS_PROFILE=random make test` looks for new ones.
_UNTIMED = settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile(
    "fixed", _UNTIMED, derandomize=True, database=None, max_examples=examples(100)
)
settings.register_profile("random", _UNTIMED, max_examples=1000, print_blob=True)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "fixed"))

# Speakers have the same failover time on every host, as in labs.
os.environ["FERROLB_DMI_DIR"] = "/nonexistent"
os.environ.setdefault("FERROLB_LAB_FORK", "ferrolb.controller.program ferrolb.speaker.program")

# Shared modules whose failed assertions should show their values, as those of tests do.
pytest.register_assert_rewrite(
    "tests.integration.scripted_server",
    "tests.lab.bgp_network",
    "tests.lab.handovers",
    "tests.property.allocation_machine",
    "tests.unit.decisions.admission.judging",
)

pytest_plugins = [
    "tests.support.lab_fixtures",
    "tests.support.lab_report",
    "tests.support.outcomes",
    "tests.support.slow_files",
]

collect_ignore = ["ui", "kernel", "datapath", "kubeadm", "ovn", "older_kubernetes", "fresh_debian"]
"""They need further software, such as a browser, and run only if named, as `make test-ui` does."""


def pytest_report_header() -> str:
    return f"newest manifests of MetalLB: {NEWEST}"


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Keep the garbage collector away from modules and tests, which live until the end."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@cache
def _reads_manual(test_file: Path) -> bool:
    """Whether a test file has a page's name in a string, or imports a reader of pages."""
    return bool(re.search(r'\.md"|\.(manual|examples) import ', test_file.read_text()))


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark the tests for `make test-manual`."""
    if _reads_manual(item.path):
        item.add_marker(pytest.mark.manual)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Leave the tests marked `long` to the long profile."""
    for item in items:
        if not IS_LONG and item.get_closest_marker("long"):
            item.add_marker(pytest.mark.skip(reason="left to the long suites"))


@pytest.fixture
def anyio_backend() -> str:
    """Tests marked `anyio` run on asyncio, as the programs do."""
    return "asyncio"


@pytest.fixture(autouse=True)
def _usual_logging() -> Iterator[None]:
    """What one test configures does not keep lines from the next that looks for some."""
    yield
    structlog.reset_defaults()


@pytest.fixture
def only_errors_logged():
    """Collect the errors that programs log, and drop all other lines."""
    before = structlog.get_config()
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("error"))
    with structlog.testing.capture_logs() as errors:
        yield errors
    structlog.configure(**before)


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
