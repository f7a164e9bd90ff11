import pytest

from ferrolb.decisions.announce import WarningDelays
from ferrolb.model import ServiceKey

# Not imported, so that a change of the code fails a test.
DELAY_S = 10.0
TOLD_AT_ONCE = 50

KEY, OTHER = ServiceKey("default", "web"), ServiceKey("default", "other")


@pytest.mark.rule("C-25")
def test_an_outage_is_reported_once_after_the_delay():
    delays = WarningDelays()
    assert not delays.update(KEY, "why", now=5.0)
    assert delays.next_deadline() == 5.0 + DELAY_S
    assert delays.take_due(now=4.9 + DELAY_S) == []
    assert not delays.update(KEY, "why", now=9.0)
    assert delays.take_due(now=5.0 + DELAY_S) == [(KEY, "why")]
    assert delays.next_deadline() is None
    assert not delays.update(KEY, "why", now=99.0)
    assert delays.take_due(now=200.0) == []


@pytest.mark.rule("C-25")
def test_an_outage_that_ends_before_the_delay_is_not_reported():
    delays = WarningDelays()
    delays.update(KEY, "why", now=0.0)
    assert not delays.update(KEY, None, now=9.0)
    assert delays.take_due(now=99.0) == []
    assert len(delays) == 0
    delays.update(KEY, "why", now=100.0)
    assert delays.take_due(now=105.0) == []
    assert delays.take_due(now=110.0) == [(KEY, "why")]


@pytest.mark.rule("C-25")
def test_an_outage_that_ends_after_its_report_is_withdrawn():
    delays = WarningDelays()
    delays.update(KEY, "why", now=0.0)
    delays.take_due(now=10.0)
    assert delays.update(KEY, None, now=20.0)
    assert not delays.update(KEY, None, now=21.0)


def test_new_reason_does_not_restart_the_delay():
    delays = WarningDelays()
    delays.update(KEY, "first", now=0.0)
    delays.update(KEY, "second", now=9.0)
    assert delays.take_due(now=10.0) == [(KEY, "second")]
    delays.update(OTHER, "why", now=11.0)
    delays.update(KEY, "third", now=12.0)
    assert delays.take_due(now=12.0) == [(KEY, "third")]
    assert delays.next_deadline() == 21.0


def test_another_reason_lasts_too_where_reasons_are_to_be_steady():
    delays = WarningDelays(is_steady=True)
    delays.update(KEY, "first", now=0.0)
    delays.take_due(now=10.0)
    delays.update(KEY, "second", now=20.0)
    delays.update(KEY, "first", now=29.0)
    assert delays.next_deadline() is None
    delays.update(KEY, "second", now=30.0)
    delays.update(KEY, "third", now=35.0)
    assert len(delays) == 1
    assert delays.take_due(now=39.0) == []
    assert delays.take_due(now=40.0) == [(KEY, "third")]
    delays.update(KEY, "fourth", now=41.0)
    assert delays.update(KEY, None, now=42.0)
    assert delays.take_due(now=99.0) == []


def test_many_silences_are_reported_in_batches_oldest_first():
    delays = WarningDelays()
    keys = [ServiceKey("default", f"s{n:03}") for n in range(TOLD_AT_ONCE + 10)]
    for key in keys:
        delays.update(key, "why", now=0.0)
    assert [key for key, _ in delays.take_due(now=10.0)] == keys[:TOLD_AT_ONCE]
    assert delays.next_deadline() == 10.0
    assert [key for key, _ in delays.take_due(now=11.0)] == keys[TOLD_AT_ONCE:]
    assert len(delays) == len(keys)


def test_clear_returns_what_was_reported():
    delays = WarningDelays()
    delays.update(KEY, "why", now=0.0)
    delays.take_due(now=10.0)
    delays.update(OTHER, "why", now=10.0)
    assert delays.clear() == [KEY]
    assert len(delays) == 0
    assert delays.next_deadline() is None
