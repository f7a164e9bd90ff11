"""Measurements that take hours: kept one by one, and shown on the page."""

import pytest
from bench import failover
from click.testing import CliRunner

from ferrolb.sandbox.lab import LabError, Measured

PAGE = "before\n<!-- failover -->\nold\n<!-- end of failover -->\nafter\n"


@pytest.fixture
def measure(tmp_path, monkeypatch):
    """Run the command with measurements that take no time; return what it has measured."""
    page = tmp_path / "page.md"
    page.write_text(PAGE)
    paths = ["--results", str(tmp_path / "results.json"), "--page", str(page)]

    def run(*words, broken=False):
        asked = []

        def report(what, **settings):
            asked.append((what, settings["fault"]))
            if broken:
                raise LabError("nobody announces")
            figures = {"moves": 0, "violations": []}
            return {**figures, "series": {"frame, IPv4": [310.0, 330.0]}}

        monkeypatch.setattr(failover, "run_measurement", report)
        result = CliRunner().invoke(failover.main, [*words, *paths])
        return result.exit_code, asked, page.read_text()

    return run


def test_what_was_measured_is_not_measured_again(measure, tmp_path):
    status, asked, page = measure("--only", "crash-3-idle")
    assert (status, asked) == (0, [(Measured.FAILOVER, "crash")] * 5)
    assert "| node dead, 3 nodes | frame, IPv4 | 10 | 310 | 330 | 330 |" in page
    assert page.startswith("before\n")
    assert page.endswith("\nafter\n")
    assert (tmp_path / "failover.svg").read_text().count("<circle") == 10

    status, asked, page = measure()
    assert status == 0
    assert len(asked) == sum(run.times for run in failover.RUNS) - 5
    assert "| speaker killed, 3 nodes | frame, IPv4 | 10 |" in page


def test_what_fails_is_tried_again_next_time(measure):
    status, asked, page = measure("--only", "drain-stop", broken=True)
    assert (status, len(asked), page) == (1, 1, PAGE)
    status, asked, _ = measure("--only", "drain-stop")
    assert (status, len(asked)) == (0, 1)
