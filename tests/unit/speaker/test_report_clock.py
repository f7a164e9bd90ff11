"""Reports of nodes with wrong clocks can be compared."""

from datetime import UTC, datetime, timedelta

import pytest

from ferrolb.speaker.facts.report_clock import ReportClock

UPTIME_S = 1000


def at(seconds):
    return datetime(2026, 1, 1, tzinfo=UTC) + timedelta(seconds=seconds)


@pytest.mark.parametrize(("at_start_s", "later_s"), [(600, 600), (-600, -600), (-86400, 0)])
def test_a_wrong_clock_gives_the_api_servers_times(at_start_s, later_s):
    clock = ReportClock(at(at_start_s), now=UPTIME_S)
    assert (clock.read(at(60 + later_s), at(60), now=UPTIME_S + 60), clock.started) == (
        at(60),
        at(0),
    )


@pytest.mark.parametrize("server", [None, at(58)])
def test_a_right_clock_is_kept(server):
    clock = ReportClock(at(0), now=UPTIME_S)
    assert (clock.read(at(60), server, now=UPTIME_S + 61), clock.started) == (at(60), at(0))


@pytest.mark.parametrize(("skew_s", "shown_s"), [(5, 0), (6, 6)])
def test_the_servers_time_counts_beyond_five_seconds_and_times_are_whole(skew_s, shown_s):
    clock = ReportClock(at(0.5), now=UPTIME_S)
    assert clock.started == at(0)
    assert clock.read(at(0.5), at(0.5 + skew_s), now=UPTIME_S) == clock.started == at(shown_s)
