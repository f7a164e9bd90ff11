"""The rules of pools limit what is given, and take nothing away."""

from dataclasses import replace

import pytest
from tests.support.builders import make_key, make_service
from tests.support.pool_rules import ruled_pool, several
from tests.support.world import World

from ferrolb.decisions.assign import reason_of
from ferrolb.model import IPFamilyPolicy, Reason

RANGE = "10.0.0.1-10.0.0.4"


def pool(**rules):
    return ruled_pool("p", RANGE, **rules)


def world(lb_class="", **rules):
    return World(lb_class=lb_class).set_pools(pool(**rules))


def reason(w, name="svc"):
    return reason_of(w.last(name).verdict)


def test_excluded_addresses_are_neither_chosen_nor_given_on_request():
    w = world(exclude="10.0.0.0/31, 10.0.0.3").apply(
        several(count=4), make_service("x", ip="10.0.0.3")
    )
    assert w.ips() == ["10.0.0.2", "10.0.0.4"]
    assert reason(w, "x") is Reason.EXCLUDED
    assert (w.usage("p").capacity, w.usage("p").available_ipv4) == (2, 0)
    assert w.delete("svc").set_pools(pool()).ips("x") == ["10.0.0.3"]


def test_an_excluded_address_is_not_shared_anew_nor_given_again():
    w = world().apply(make_service(sharing="k")).set_pools(pool(exclude="10.0.0.1"))
    assert (w.usage("p").assigned, w.usage("p").available_ipv4) == (1, 3)
    assert w.apply(make_service("b", sharing="k", ports=[81])).ips("b") == ["10.0.0.2"]
    assert w.delete("svc").apply(make_service()).ips() == ["10.0.0.3"]


@pytest.mark.parametrize(
    ("rules", "refusal"),
    [
        ({"exclude": RANGE}, Reason.EXCLUDED),
        ({"retired": "true"}, Reason.POOL_RETIRED),
        ({"max_per_namespace": "0"}, Reason.NAMESPACE_LIMIT),
        ({"classes": "other"}, Reason.CLASS_NOT_ADMITTED),
    ],
)
def test_a_new_rule_takes_nothing_away_and_lists_who_breaks_it(rules, refusal):
    w = world().apply(several(count=2)).set_pools(pool(**rules)).wait(10).restart().wait(10)
    assert w.ips() == ["10.0.0.1", "10.0.0.2"]
    (violation,) = w.engine.violations()
    assert violation.services == (make_key("svc"),)
    assert reason(w.apply(make_service("new", pool="p")), "new") is refusal
    assert not w.delete("svc").engine.violations()
    assert w.set_pools(pool()).ips("new")


def test_a_retired_pool_is_passed_over_and_has_nothing_available():
    w = World().set_pools(pool(retired="true"), ruled_pool("q", "10.0.1.0/30"))
    assert w.apply(make_service()).mark() == "q"
    assert w.usage("p").available_ipv4 == 0


def test_an_unreadable_rule_without_an_earlier_value_stops_new_assignments():
    w = world().apply(make_service()).set_pools(pool(exclude="10.0.0.300")).restart()
    w.apply(make_service("new")).wait(10)
    assert (w.ips(), w.ips("new")) == (["10.0.0.1"], [])
    assert reason(w, "new") is Reason.RULE_UNREADABLE


def test_the_limit_counts_a_shared_address_once_and_each_namespace_by_itself():
    w = world(max_per_namespace="1").apply(make_service("a", sharing="k"))
    w.apply(make_service("b", sharing="k", ports=[81]), make_service("c"), make_service("t/d"))
    assert [w.ips(name) for name in ("b", "c", "t/d")] == [["10.0.0.1"], [], ["10.0.0.2"]]
    assert 'the namespace "default" has reached its limit of 1' in w.told("c")[-1]
    assert w.delete("a", "b").ips("c") == ["10.0.0.1"]


def test_leaving_an_address_that_another_namespace_keeps_makes_room():
    w = world(max_per_namespace="1")
    w.apply(make_service("a", sharing="k"), make_service("t/b", sharing="k", ports=[81]))
    assert w.apply(make_service(ip="10.0.0.4")).ips() == []
    assert w.delete("a").ips() == ["10.0.0.4"]


def test_freed_addresses_are_given_last_and_the_oldest_first():
    w = world(reuse_after="10m").apply(*map(make_service, "abc"))
    w.delete("b").wait(1).apply(make_service("a", load_balancer=False))
    assert w.usage("p").available_ipv4 == 3
    assert w.apply(several(count=3)).ips() == ["10.0.0.4", "10.0.0.2", "10.0.0.1"]


@pytest.mark.parametrize(("seconds", "address"), [(599, "10.0.0.2"), (600, "10.0.0.1")])
def test_a_freed_address_is_like_any_other_after_its_time(seconds, address):
    w = world(reuse_after="10m").apply(make_service("a")).delete("a").wait(seconds)
    assert w.apply(make_service()).ips() == [address]


def test_a_freed_address_goes_back_to_its_service_and_to_one_that_asks():
    w = world(reuse_after="10m").apply(*map(make_service, "ab")).delete("b")
    w.apply(make_service("a", load_balancer=False)).apply(make_service("a"))
    assert (w.ips("a"), w.apply(make_service(ip="10.0.0.2")).ips()) == (["10.0.0.1"], ["10.0.0.2"])


def test_a_shared_address_is_freed_only_by_its_last_service():
    w = world(reuse_after="10m")
    w.apply(*(make_service(name, sharing="k", ports=[port]) for name, port in (("a", 1), ("b", 2))))
    assert w.ips("a") == w.ips("b") == ["10.0.0.1"]
    assert w.delete("a").engine.history.reuse_delay.entries() == ()
    [freed] = w.delete("b").engine.history.reuse_delay.entries()
    assert (str(freed.ip), freed.service.name) == ("10.0.0.1", "b")


def test_a_replaced_pool_remembers_its_freed_addresses():
    w = world(reuse_after="10m").apply(make_service("a")).delete("a")
    w.set_pools().set_pools(pool(reuse_after="10m"))
    assert w.apply(make_service()).ips() == ["10.0.0.2"]


def test_one_controller_serves_several_classes_from_their_own_pools():
    w = World(lb_class="in, out,None")
    w.set_pools(pool(classes="out"), ruled_pool("q", "10.0.1.0/30", classes="in,none"))
    w.apply(*(make_service(str(name), lb_class=name) for name in ("in", "out", None, "third")))
    assert [w.mark(name) for name in ("in", "out", "None", "third")] == ["q", "p", "q", None]


def test_external_ips_are_a_request_only_in_pools_that_say_so():
    w = world().apply(several(external="192.0.2.1,10.0.0.3"))
    assert w.ips() == ["10.0.0.1"]
    assert w.set_pools(pool(external_ips="request")).ips() == ["10.0.0.3"]
    assert w.set_pools(pool()).wait(10).ips() == ["10.0.0.3"]


def test_external_ips_get_the_usual_checks():
    w = world(external_ips="request", exclude="10.0.0.4").apply(make_service("owner"))
    w.apply(several("taken", external="10.0.0.1"), several("excluded", external="10.0.0.4"))
    w.apply(several("plain", external="10.0.0.2", load_balancer=False))
    assert [w.ips(name) for name in ("owner", "taken", "excluded", "plain")] == [
        ["10.0.0.1"],
        [],
        [],
        [],
    ]
    assert (reason(w, "taken"), reason(w, "excluded")) == (Reason.ADDRESS_IN_USE, Reason.EXCLUDED)


def test_one_external_ip_is_enough_for_a_service_that_prefers_two_families():
    dual = {"cluster_ips": "10.96.0.1,fd00::1", "policy": IPFamilyPolicy.PREFER_DUAL_STACK}
    w = world(external_ips="request").apply(several(external="10.0.0.3", **dual))
    assert w.restart().ips() == ["10.0.0.3"]


def test_several_external_ips_outlast_a_replacement_of_their_pool():
    w = world(external_ips="request").apply(several(external="10.0.0.3,10.0.0.2"))
    w.forget_history().set_pools().wait(1).set_pools(pool(external_ips="request")).wait(10)
    assert (w.ips(), w.writes) == (["10.0.0.3", "10.0.0.2"], [])


def test_an_announced_address_counts_as_taken_and_its_status_is_never_written():
    theirs = make_service("gateway", lb_class="nginx", status="10.0.0.1")
    w = world(announce_classes="nginx").apply(theirs, make_service())
    assert (w.ips(), w.usage("p").assigned) == (["10.0.0.2"], 2)
    w.restart().apply(replace(theirs, labels={"a": "b"}))
    assert (w.writes, w.usage("p").assigned) == ([make_key("svc")], 2)
    assert w.delete("gateway").usage("p").assigned == 1
