"""When a speaker writes its facts, and how it classifies the failure of a session."""

import errno
import os
from datetime import UTC, datetime, timedelta

import pytest

from ferrolb.decisions.config import NodeFacts, QuestionFacts, UnreachedFacts
from ferrolb.platform.net import ConnectFailed
from ferrolb.protocols.bgp import Notification, SessionEnded, Unanswered
from ferrolb.speaker.bgp.record import FailureCause, SessionRecord, describe_failure
from ferrolb.speaker.facts.publication import Publication

NOON = datetime(2026, 1, 1, 12, tzinfo=UTC)


def writes(fields_at):
    """Return the seconds of an hour at which the facts are written."""
    publication = Publication()

    def sample(now):
        written = NOON + timedelta(seconds=now)
        return NodeFacts(node="n1", version="1", started=NOON, written=written, **fields_at(now))

    return [now for now in range(0, 3600, 2) if publication.offer(sample(now), now=now)]


def test_only_the_first_request_for_an_address_causes_a_write():
    def asked(now):
        counts = QuestionFacts(address="10.0.0.1", asked=now, answered=now)
        return {"questions": (counts,) if now >= 100 else ()}

    assert writes(asked) == [0, 100]


def test_an_absence_is_confirmed_twice_and_then_costs_no_writes():
    absence = UnreachedFacts(node="n2", since=NOON + timedelta(seconds=100))
    assert writes(lambda now: {"unreached": (absence,) * (now >= 100)}) == [0, 100, 104, 116]


def test_an_absence_that_is_reported_late_needs_no_confirmation():
    absence = UnreachedFacts(node="n2", since=NOON + timedelta(seconds=100))
    assert writes(lambda now: {"unreached": (absence,) * (now >= 120)}) == [0, 120]


def test_flapping_is_written_four_times_a_minute_and_its_end_is_not_lost():
    times = writes(lambda now: {"lost_interfaces": (str(min(now, 600)),)})
    assert 10 + 4 * 10 - 1 <= len(times) <= 10 + 4 * 10 + 1
    assert 600 <= times[-1] <= 616


@pytest.mark.parametrize(
    ("failure", "kind"),
    [
        (SessionEnded(was_established=False, received=Notification(2, 2)), "wrongOwnAS"),
        (SessionEnded(was_established=False, sent=Notification(2, 2)), "wrongPeerAS"),
        (SessionEnded(was_established=False, received=Notification(6, 5)), "rejected"),
        (SessionEnded(was_established=False), "rejected"),
        (SessionEnded(was_established=True), "other"),
        (Unanswered(is_connected=False), "notReached"),
        (ConnectFailed(os.strerror(errno.ECONNREFUSED), errno.ECONNREFUSED), "notReached"),
        (ConnectFailed(os.strerror(errno.EHOSTUNREACH), errno.EHOSTUNREACH), "notReached"),
        (ConnectFailed(os.strerror(errno.ENETUNREACH), errno.ENETUNREACH), "notReached"),
    ],
)
def test_each_failure_has_its_kind(failure, kind):
    assert describe_failure(failure, asn=64512).kind == kind


@pytest.mark.parametrize(
    ("losses", "now", "flaps"),
    [
        ([1, 2], 3, False),
        ([1, 2, 3], 32, True),
        ([1, 2, 3], 33, False),
        ([90, 180, 270], 400, True),
        ([1, 1000, 2000], 2001, False),
    ],
)
def test_flapping_is_a_series_of_lost_sessions_and_ends_by_itself(losses, now, flaps):
    record = SessionRecord(since=0)
    for lost_at in losses:
        record.up(object(), now=lost_at - 1)
        record.failed("down: lost", FailureCause("lost"), now=lost_at)
        record.down(now=lost_at)
    assert record.flapping(now=now) == ((losses[0], "lost") if flaps else None)
