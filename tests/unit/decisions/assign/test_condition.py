"""The condition on a Service says whether it has its address, and if not, why."""

import pytest
from tests.support.builders import make_pool, make_service
from tests.support.pool_rules import ruled_pool
from tests.support.world import World, make_engine

from ferrolb.decisions.assign import decide_condition, reason_of, refusal_text
from ferrolb.model import AddressCondition, Reason

ASSIGNED = AddressCondition(
    is_assigned=True, reason="assigned", message="the Service has its address"
)
OUTSIDE = AddressCondition(
    is_assigned=False,
    reason=Reason.NOT_IN_POOL.value,
    message="no address pool contains the requested address; "
    "for details run `ferrolb explain service default/svc`",
)
OURS = {"status": "10.0.0.1", "from_pool": "pool"}


def condition(fields, shown, *, was_waiting=False):
    service = make_service(**fields)
    outcome = World().set_pools(make_pool()).engine.converge(service)
    return decide_condition(service, outcome, shown, was_waiting=was_waiting)


@pytest.mark.parametrize(
    ("fields", "shown", "expected"),
    [
        pytest.param({}, None, ASSIGNED, id="gets an address"),
        pytest.param({}, OUTSIDE, ASSIGNED, id="gets it after waiting"),
        pytest.param({"ip": "4.3.2.1"}, None, OUTSIDE, id="refused"),
        pytest.param({"ip": "4.3.2.1"}, OUTSIDE, OUTSIDE, id="refused again"),
        pytest.param({"ip": "4.3.2.1", **OURS}, ASSIGNED, OUTSIDE, id="loses its address"),
        pytest.param(OURS, None, None, id="an upgrade adds none"),
        pytest.param(OURS, ASSIGNED, ASSIGNED, id="keeps its address"),
        pytest.param(OURS, OUTSIDE, ASSIGNED, id="outdated"),
        pytest.param({"ip": "4.3.2.1", "status": "4.3.2.1"}, OUTSIDE, None, id="another balancer"),
        pytest.param({"load_balancer": False}, ASSIGNED, None, id="no LoadBalancer"),
        pytest.param({"cluster_ips": ""}, OUTSIDE, None, id="no cluster IP"),
        pytest.param({"lb_class": "other"}, OUTSIDE, OUTSIDE, id="another controller's"),
    ],
)
def test_the_condition_follows_the_pass(fields, shown, expected):
    assert condition(fields, shown) == expected


def test_a_waiting_service_that_changes_its_class_loses_our_condition():
    assert condition({"lb_class": "other"}, OUTSIDE, was_waiting=True) is None


def test_a_served_service_that_changes_its_class_loses_our_condition():
    w = World().set_pools(make_pool()).apply(make_service())
    moved = make_service(lb_class="other", status=w.ips(), from_pool="pool")
    assert decide_condition(moved, w.engine.converge(moved), ASSIGNED, was_waiting=False) is None


def test_before_adoption_the_condition_stays():
    outcome = make_engine().converge(make_service())
    assert decide_condition(make_service(), outcome, OUTSIDE, was_waiting=False) is OUTSIDE


@pytest.mark.parametrize(
    ("rules", "reason"),
    [
        ([{"classes": "other"}], Reason.NO_SUITABLE_POOL),
        ([{"classes": "other"}, {"retired": "true"}], Reason.POOL_RETIRED),
        ([{"retired": "true"}, {"max_per_namespace": "0"}], Reason.NAMESPACE_LIMIT),
        ([{"retired": "true"}, {"exclude": "10.0.0.1"}], Reason.EXCLUDED),
    ],
)
def test_after_a_search_the_reason_is_that_of_the_closest_pool(rules, reason):
    pools = [ruled_pool(f"p{n}", f"10.0.0.{n}/32", **rule) for n, rule in enumerate(rules)]
    assert reason_of(World().set_pools(*pools).apply(make_service()).last().verdict) is reason


def test_a_reason_read_from_a_condition_has_its_text_unless_it_is_unknown():
    assert refusal_text(Reason.POOL_RETIRED.value) == "the pool is retired"
    assert refusal_text("ofALaterRelease") == ""
