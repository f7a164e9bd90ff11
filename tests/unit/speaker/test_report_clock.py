"""Reports of nodes with wrong clocks can be compared."""

from datetime import UTC, datetime, timedelta

import pytest

from ferrolb.speaker.facts.report_clock import ReportClock


def at(seconds):
    return datetime(2026, 1, 1, tzinfo=UTC) + timedelta(seconds=seconds)


@pytest.mark.parametrize(("at_start_s", "later_s"), [(600, 600), (-600, -600), (-86400, 0)])
def test_a_wrong_clock_gives_the_api_servers_times(at_start_s, later_s):
    clock = ReportClock(at(at_start_s), now=0)
    assert (clock.read(at(60 + later_s), at(60), now=60), clock.started) == (at(60), at(0))


@pytest.mark.parametrize("server", [None, at(58)])
def test_a_right_clock_is_kept(server):
    clock = ReportClock(at(0), now=0)
    assert (clock.read(at(60), server, now=61), clock.started) == (at(60), at(0))
