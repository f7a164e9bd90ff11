"""The fixture that each test of whole programs needs, in whichever folder it is."""

import gc

import pytest
from tests.fakes.memory_platform import replace_platform


@pytest.fixture
def memory_hosts(monkeypatch, only_errors_logged, caplog):
    """Give the programs hosts in memory, and fail if one has survived an exception."""
    replace_platform(monkeypatch)
    gc.disable()  # one collection afterwards is cheaper than many in between
    yield
    gc.enable()
    assert [line for line in only_errors_logged if "exc_info" in line] == []
    assert [record for record in caplog.get_records("call") if record.exc_info] == []
