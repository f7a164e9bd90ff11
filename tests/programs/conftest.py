import pytest
import structlog
from tests.programs.fixtures import memory_hosts  # noqa: F401 - a fixture
from tests.programs.sights import Sight

pytest.register_assert_rewrite("tests.programs.convergence")


class Log:
    """The lines of all programs, at every level."""

    def __init__(self, lines):
        self.lines = lines

    def __call__(self, level, message):
        """Return the fields of each such line."""
        return [
            {name: value for name, value in line.items() if name not in ("log_level", "event")}
            for line in self.lines
            if (line["log_level"], line["event"]) == (level, message)
        ]


@pytest.fixture
def log(only_errors_logged):
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("debug"))
    return Log(only_errors_logged)


def pytest_assertrepr_compare(op, left, right):
    if isinstance(right, Sight):
        return [f"{left!r} {op} these lines:", *sorted(right.matching(left.split()[0]))]
    return None
