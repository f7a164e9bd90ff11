"""The observer's engine follows another controller's statuses, and tries what it would do."""

from ipaddress import ip_address

from tests.support.builders import make_key, make_pool, make_pools, make_service

from ferrolb.decisions.assign import Shadow
from ferrolb.decisions.ipam import UseKind
from ferrolb.model import Reason

A, B, C = (ip_address(f"10.0.0.{end}") for end in range(3))
KEY = make_key("svc")


def started(engine: Shadow, *services) -> Shadow:
    engine.set_pools(make_pools(make_pool()))
    engine.adopt(services)
    return engine


def showing(shown, name="svc", **fields):
    return make_service(name, status=str(shown), from_pool="pool", **fields)


def test_a_service_occupies_exactly_what_its_status_shows():
    engine = started(Shadow(), showing(A))
    engine.follow(showing(B))
    assert (engine.holders(A), engine.holders(B)) == (set(), {KEY})
    engine.follow(make_service())
    assert not engine.has_address(KEY)
    assert engine.trial(make_service("next", ip=str(B))).addresses == (B,)


def test_an_illegal_address_is_occupied_only_while_the_status_shows_it():
    engine = started(Shadow(), showing(A, ip=str(C)))
    assert engine.trial(make_service("next")).addresses == (B,)
    engine.follow(make_service())
    assert engine.trial(make_service("next")).addresses == (A,)


def test_a_trial_takes_no_address():
    engine = started(Shadow())
    for name in ("svc", "svc", "next"):
        assert engine.trial(make_service(name)).addresses == (A,)


def test_addresses_count_as_taken_for_one_trial_only():
    engine = started(Shadow())
    assert engine.trial(make_service(), without=[A, B]).addresses == (C,)
    assert engine.trial(make_service(ip=str(A)), without=[A]).reason is Reason.ADDRESS_IN_USE
    assert engine.other_uses(KEY, [A, B]) == []
    assert engine.trial(make_service()).addresses == (A,)


def test_a_status_that_would_stay_is_the_result_of_the_trial():
    engine = started(Shadow(), showing(B))
    kept = engine.trial(showing(B))
    assert (kept.reason, kept.addresses) == (Reason.KEPT, (B,))
    foreign = make_service("theirs", status="4.3.2.1", ip="4.3.2.1")
    assert engine.trial(foreign).addresses == (ip_address("4.3.2.1"),)


def test_other_uses_leave_out_the_services_own():
    engine = started(Shadow(), make_service("theirs", status=str(A), lb_class="other"))
    assert [(use.ip, use.kind) for use in engine.other_uses(KEY, [A, B])] == [
        (A, UseKind.OTHER_CLASS)
    ]
    assert engine.other_uses(make_key("theirs"), [A]) == []


def test_a_restart_changes_the_class_and_remembers_deleted_services():
    engine = started(Shadow(), showing(C))
    engine.forget(KEY)
    engine = started(engine.restart(lb_class="ours"))
    assert engine.trial(make_service("plain")).reason is Reason.OTHER_CLASS
    assert engine.trial(make_service(lb_class="ours")).addresses == (C,)
    assert engine.trial(make_service(lb_class="ours"), is_forgetful=True).addresses == (A,)
