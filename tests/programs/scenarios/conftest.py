from contextlib import ExitStack

import pytest
from tests.programs.scenario import running_scenario


@pytest.fixture
def start_scenario(memory_hosts):
    """Start a `Scenario` with some options. It ends with the test."""
    with ExitStack() as stack:
        yield lambda **gossip: stack.enter_context(running_scenario(**gossip))


@pytest.fixture
def scenario(start_scenario):
    return start_scenario()
