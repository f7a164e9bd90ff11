import asyncio

import pytest
import structlog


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


@pytest.fixture
def disturb(monkeypatch):
    """Have the server delay or fail the requests with `part` in their path; return their cure."""

    def begin(cluster, method, part, *, error=None, delay_s=0):
        usual = getattr(cluster.server, method)

        async def answer(path, *arguments, **options):
            if part in path:
                await asyncio.sleep(delay_s)
                if error:
                    raise error
            return await usual(path, *arguments, **options)

        monkeypatch.setattr(cluster.server, method, answer)
        return lambda: monkeypatch.setattr(cluster.server, method, usual)

    return begin
