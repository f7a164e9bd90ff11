import gc
from contextlib import ExitStack

import pytest
from tests.support.scenario import running_scenario


@pytest.fixture(autouse=True)
def _in_memory(only_errors_logged):
    """Fail if a program has survived an exception. A scenario brings its own hosts."""
    gc.disable()  # one collection afterwards is cheaper than many in between
    yield
    gc.enable()
    assert [line for line in only_errors_logged if "exc_info" in line] == []


@pytest.fixture
def start_scenario(monkeypatch):
    """Start a `Scenario` with some options. It ends with the test."""
    with ExitStack() as stack:
        yield lambda **options: stack.enter_context(running_scenario(monkeypatch, **options))


@pytest.fixture
def scenario(start_scenario):
    return start_scenario()
