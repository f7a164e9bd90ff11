"""An edit costs only the addresses that it rules out, and choices leave requested ones alone."""

import pytest
from tests.support.builders import make_key, make_pools
from tests.support.pool_rules import ruled_pool, several
from tests.support.world import World

from ferrolb.model import IPFamilyPolicy

LAN = ruled_pool("lan", "10.0.0.0/29", "fd00::/125")
PREFER = {"cluster_ips": "10.96.0.1,fd96::1", "policy": IPFamilyPolicy.PREFER_DUAL_STACK}
REQUIRE = PREFER | {"policy": IPFamilyPolicy.REQUIRE_DUAL_STACK}


@pytest.mark.parametrize("is_replaced_unseen", [False, True])
@pytest.mark.parametrize(
    ("before", "had", "after", "has"),
    [
        ({}, "10.0.0.5", REQUIRE, "10.0.0.5,fd00::"),
        ({"count": 2}, "10.0.0.5,10.0.0.6", REQUIRE, "10.0.0.5,fd00::"),
        ({"count": 2}, "10.0.0.5,10.0.0.6", {}, "10.0.0.5"),
        ({}, "10.0.0.5", REQUIRE | {"ip": "10.0.0.5"}, "10.0.0.5,fd00::"),
        ({}, "10.0.0.5", PREFER | {"ips": "10.0.0.5,fd99::1"}, "10.0.0.5"),
        (PREFER, "10.0.0.5,fd00::5", PREFER | {"ip": "10.0.0.5"}, "10.0.0.5,fd00::5"),
        (PREFER, "10.0.0.5,fd00::5", PREFER | {"ip": "10.0.0.6"}, "10.0.0.6,fd00::5"),
        (PREFER, "10.0.0.5,fd00::5", PREFER | {"ip": "10.1.0.1"}, "10.1.0.1"),
        (PREFER, "10.0.0.5,fd00::5", {"ips": "10.0.0.5,fd00::5"}, "10.0.0.5"),
    ],
)
def test_an_edit_of_the_service(before, had, after, has, is_replaced_unseen):
    w = World().set_pools(LAN, ruled_pool("other", "10.1.0.0/29"))
    w.apply(several(status=had, **before))
    if is_replaced_unseen:  # which also removes the annotation that names the pool
        w.services[make_key("svc")] = several(status=had, **after)
        w.restart()
    else:
        w.apply(several(**after))
    assert w.ips() == w.restart().wait_out_delay().ips() == has.split(",")


def test_a_request_that_would_fail_for_a_new_service_is_warned_of():
    w = World().set_pools(LAN).apply(several(status="10.0.0.5", ip="10.0.0.5", **REQUIRE))
    assert "LoadBalancerFailed" in w.reasons()


@pytest.mark.parametrize(
    ("policy", "has"), [(PREFER, ["10.0.0.5"]), (REQUIRE, ["10.0.0.0", "fd00::5"])]
)
def test_a_split_between_two_addresses_costs_one(policy, has):
    w = World().set_pools(LAN).apply(several(status="10.0.0.5,fd00::5", **policy))
    w.set_pools(ruled_pool("lan", "10.0.0.0/30", "fd00::/125"), ruled_pool("rest", "10.0.0.4/30"))
    assert w.wait_out_delay().ips() == has


def test_external_ips_stay_while_their_rule_cannot_be_read():
    w = World().set_pools(ruled_pool("lan", "10.0.0.0/29", external_ips="request"))
    w.apply(several(external="10.0.0.5,10.0.0.6"))
    w.pools = make_pools(ruled_pool("lan", "10.0.0.0/29", external_ips="requests"))
    assert w.restart().wait_out_delay().ips() == ["10.0.0.5", "10.0.0.6"]


def test_the_addresses_of_a_node_that_another_balancer_wrote_are_not_kept():
    w = World().set_pools(LAN).set_node("n1", "10.0.0.5", "10.0.0.6")
    assert w.apply(several(status="10.0.0.5,10.0.0.6")).ips() == ["10.0.0.0"]


def test_requests_come_before_the_further_addresses_of_a_count():
    w = World().apply(several("a", ip="10.0.0.7", count=8), several("b", ip="10.0.0.0", count=2))
    w.apply(several("c", addresses="10.0.0.1,10.0.0.2")).set_pools(LAN)
    assert (len(w.ips("a")), w.ips("b"), w.ips("c")) == (5, ["10.0.0.0"], ["10.0.0.1", "10.0.0.2"])


def test_a_request_that_is_refused_or_withdrawn_keeps_nothing_back():
    w = World().set_pools(LAN).apply(several("refused", ip="10.0.0.1", **REQUIRE))
    w.put(several("withdrawn", ip="10.0.0.2"))
    w.put(several(count=8))
    assert len(w.step(make_key("svc")).addresses) == 7
    assert len(w.delete("withdrawn").ips()) == 8
