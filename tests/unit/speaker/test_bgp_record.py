"""What is reported of sessions that do not come up."""

import pytest

from ferrolb.platform.net import ConnectFailed
from ferrolb.protocols.bgp import Notification, SessionEnded, Unanswered
from ferrolb.speaker.bgp.record import MAX_LOGGED, SessionRecord, cause_of, describe_failure

REFUSED = SessionEnded(was_established=False, received=Notification(2, 2))
CLOSED = SessionEnded(was_established=False)
OTHER_AS = SessionEnded(
    was_established=False, sent=Notification(2, 2), detail="AS 64513 instead of 64999"
)


def note(record: SessionRecord, *failures: object) -> str:
    """Return what is reported after these."""
    for failure in failures:
        cause = describe_failure(failure, asn=64512)
        record.failed(cause.text, cause, now=1.0)
    return record.error


@pytest.mark.rule("B-84")
@pytest.mark.parametrize(
    "later",
    [
        CLOSED,
        ConnectFailed("Connection refused"),
        Unanswered(is_connected=False),
        SessionEnded(was_established=False, received=Notification(6, 5)),
        SessionEnded(was_established=False, sent=Notification(4)),
    ],
)
def test_what_the_router_said_stays_until_there_is_a_session(later: object) -> None:
    record = SessionRecord(since=0.0)
    expected = "the router says Bad peer AS (2/2): it expects another AS than 64512"
    assert note(record, REFUSED) == expected
    assert note(record, later, later) == f"{expected}; then: {cause_of(later, asn=64512)}"
    assert "64513" in note(record, OTHER_AS, later)
    assert "64999" in record.error
    record.up(None, now=2.0)
    assert note(record, later) == cause_of(later, asn=64512)


def test_each_cause_is_logged_once_until_there_is_a_session() -> None:
    record = SessionRecord(since=0.0)
    assert [record.is_new(one) for one in "abab"] == [True, True, False, False]
    record.up(None, now=2.0)
    assert record.is_new("a")
    for number in range(10 * MAX_LOGGED):
        assert record.is_new(str(number))
    assert len(record._logged) <= MAX_LOGGED


def refused(code, subcode):
    return SessionEnded(was_established=False, received=Notification(code, subcode))


@pytest.mark.parametrize(
    ("failure", "kind", "text"),
    [
        (Unanswered(is_connected=False), "notReached", "no answer: check password and firewall"),
        (
            Unanswered(is_connected=True),
            "rejected",
            "the router takes the connection, but does not answer",
        ),
        (CLOSED, "rejected", "the router hangs up without a reason: check that it knows this node"),
        (
            refused(2, 3),
            "badRouterID",
            f"the router says {Notification(2, 3)}: the node's routerID may be the same as its own",
        ),
        (refused(2, 6), "badHoldTime", f"the router says {Notification(2, 6)}"),
        (SessionEnded(was_established=False, sent=Notification(4)), "other", str(Notification(4))),
    ],
)
def test_a_failure_has_its_kind_and_its_advice(failure, kind, text):
    cause = describe_failure(failure, asn=64512)
    assert (cause.kind, cause.text, cause.router_asn) == (kind, text, 0)


def test_a_flaw_of_the_password_is_named_if_the_router_is_silent():
    cause = describe_failure(Unanswered(is_connected=False), asn=1, password_flaw="is odd")  # noqa: S106
    assert cause.text.endswith("firewall; the password is odd")


@pytest.mark.parametrize(
    ("later", "kind"), [(CLOSED, "wrongOwnAS"), (Unanswered(is_connected=False), "notReached")]
)
def test_the_kind_of_a_refusal_stays_while_the_router_is_reached(later, kind):
    record = SessionRecord(since=0.0)
    note(record, REFUSED, later)
    assert (record.cause.kind, record.cause.text) == (kind, cause_of(REFUSED, asn=64512))
