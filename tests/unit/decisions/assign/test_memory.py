"""What the engine remembers between passes, what it forgets, and whom a change wakes."""

from dataclasses import replace
from ipaddress import ip_address

import pytest
from tests.support.builders import make_key, make_pool, make_pools, make_service
from tests.support.pool_rules import ruled_pool, several
from tests.support.world import World, make_engine, written

from ferrolb.decisions.assign import memory, replacing
from ferrolb.model import MacAddress, NodeName, Reason

RANGE = "10.0.0.0/29"
LAN = make_pool("lan", RANGE)
KEY, FIRST = make_key("svc"), ip_address("10.0.0.0")
PRINTER = MacAddress(b"\x02\0\0\0\0\xbb")


def world(*pools) -> World:
    return World().set_pools(*pools or [LAN])


def report(w: World, ip: str) -> World:
    w.queue |= w.engine.set_host(ip_address(ip), PRINTER)
    return w.run()


def test_a_service_seen_before_the_start_is_left_alone_and_woken_by_the_first_pools():
    engine = make_engine()
    outcome = engine.converge(make_service(status="10.0.0.0", from_pool="lan"))
    assert (outcome.key, outcome.addresses, outcome.pool) == (KEY, (FIRST,), "lan")
    assert (outcome.events, outcome.wake, outcome.is_changed) == ((), frozenset(), False)
    assert outcome.verdict.reason is Reason.WAITING_FOR_ADOPTION
    assert engine.set_pools(make_pools(LAN)) == {KEY}


def test_a_service_that_leaves_our_class_is_emptied_silently_and_frees_its_address():
    w = world().apply(make_service(), make_service("waits", ip="10.0.0.0")).forget_history()
    last = w.apply(make_service(lb_class="x")).last()
    assert (last.key, last.verdict.reason, last.events) == (KEY, Reason.OTHER_CLASS, ())
    assert (w.ips(), w.mark(), w.ips("waits")) == ([], None, ["10.0.0.0"])


@pytest.mark.parametrize("ending", [{"lb_class": "x"}, {"load_balancer": False}, None])
def test_a_service_that_stops_waiting_has_no_warnings_and_ignores_new_pools(ending):
    w = world().apply(make_service("a")).apply(make_service(ip="10.0.0.0"))
    assert w.engine.current_events(KEY)
    w = w.delete("svc") if ending is None else w.apply(make_service(**ending))
    assert w.engine.current_events(KEY) == ()
    assert w.engine.set_pools(make_pools(LAN, make_pool("new", "10.1.0.0/24"))) == set()


def test_a_new_pool_that_takes_external_ips_moves_a_service_that_has_one():
    w = world().apply(several(external="10.1.0.5"))
    assert w.set_pools(LAN, ruled_pool("new", "10.1.0.0/24", external_ips="request")).ips() == [
        "10.1.0.5"
    ]


def test_an_external_ip_that_is_added_to_a_served_service_is_a_request_at_once():
    w = world(ruled_pool("lan", RANGE, external_ips="request")).apply(
        several(external="10.0.0.1,10.0.0.2")
    )
    assert w.apply(several(external="10.0.0.1,10.0.0.2,10.0.0.3")).ips()[2:] == ["10.0.0.3"]


def test_external_ips_of_a_deleted_pool_are_no_request_after_the_delay():
    taking = ruled_pool("ext", "10.1.0.0/24", external_ips="request")
    w = world(LAN, taking).apply(several(external="10.1.0.1,10.1.0.2"))
    assert w.set_pools(LAN).ips() == ["10.1.0.1", "10.1.0.2"]
    assert w.wait_out_delay().ips() == ["10.0.0.0"]


def test_each_nodes_addresses_are_remembered_by_themselves():
    w = world().set_node("a", "10.0.0.0").set_node("b", "10.0.0.1").set_node("c", "10.0.0.2")
    w.set_node("b").apply(make_service(), make_service("t"))
    assert (w.ips(), w.ips("t")) == (["10.0.0.1"], ["10.0.0.3"])


def test_only_a_change_of_the_older_speakers_wakes_those_that_wait_for_them():
    w = world()
    w.engine.set_older_speakers([NodeName("a")])
    w.apply(several(count=2), make_service("pending", ip="4.3.2.1"))
    assert w.engine.set_older_speakers([NodeName("a")]) == set()
    assert w.engine.set_older_speakers([]) == {KEY}


def test_a_service_made_again_does_not_get_what_a_node_has_taken_meanwhile():
    w = world().apply(make_service()).delete("svc").set_node("n", "10.0.0.0")
    assert w.apply(make_service()).ips() == ["10.0.0.1"]


def test_a_service_made_again_gets_those_of_its_addresses_that_are_unused():
    w = world().apply(several(count=4, status="10.0.0.4,10.0.0.5,10.0.0.6,10.0.0.7")).delete("svc")
    w.set_node("n", "10.0.0.5").apply(make_service("thief", ip="10.0.0.4"))
    assert set(w.apply(several(count=4)).ips()) == {f"10.0.0.{end}" for end in (0, 1, 6, 7)}


def test_its_own_external_ip_does_not_keep_a_service_from_its_former_address():
    w = world().apply(make_service(status="10.0.0.5")).delete("svc")
    assert w.apply(several(external="10.0.0.5")).ips() == ["10.0.0.5"]


@pytest.mark.parametrize(("wanted", "ip"), [(None, "10.0.0.0"), ("manual", "10.1.0.5")])
def test_a_former_address_of_a_manual_pool_needs_the_pools_name(wanted, ip):
    w = world(LAN, make_pool("manual", "10.1.0.0/24", auto_assign=False))
    assert w.apply(make_service(status="10.1.0.5", pool=wanted)).delete("svc").apply(
        make_service(pool=wanted)
    ).ips() == [ip]


def test_beyond_the_limit_the_service_that_was_deleted_first_is_forgotten(monkeypatch):
    monkeypatch.setattr(memory, "MAX_FORMER", 2)
    w = world()
    for name, end in zip("abac", (5, 6, 5, 7), strict=True):
        w.apply(make_service(name, status=f"10.0.0.{end}")).delete(name)
    w.wait(3600)  # the list of freed addresses remembers them too
    again = [w.apply(make_service(name)).ips(name) for name in "abc"]
    assert again == [["10.0.0.5"], ["10.0.0.0"], ["10.0.0.7"]]


def assign_at(w: World, name: str, version: int) -> None:
    w.apply(replace(make_service(name), resource_version=str(version)))


def other_balancer(w: World, ip: str, version: object) -> World:
    theirs = make_service(f"theirs-{ip}", lb_class="x", status=ip)
    return w.apply(replace(theirs, resource_version=str(version)))


@pytest.mark.parametrize(
    ("version", "stays"), [(1, False), (9, False), (10, True), ("", True), ("x", True), ("٣", True)]
)
def test_only_a_write_that_is_known_to_be_earlier_takes_an_address_away(version, stays):
    w = world()
    assign_at(w, "svc", 10)
    assert (other_balancer(w, "10.0.0.0", version).ips() == ["10.0.0.0"]) is stays


def test_a_later_write_of_the_status_does_not_make_its_address_younger():
    w = world()
    assign_at(w, "svc", 10)
    w.apply(replace(several(count=2), resource_version="30"))
    other_balancer(other_balancer(w, "10.0.0.0", 20), "10.0.0.1", 20)
    assert w.ips() == ["10.0.0.0", "10.0.0.2"]


def test_after_a_restore_the_versions_of_our_writes_prove_nothing():
    w = world()
    assign_at(w, "svc", 10)
    w.services[KEY] = replace(
        written(make_service(ports=[81]), [FIRST], "lan"), resource_version="2"
    )
    w.queue |= w.engine.adopt(w.services.values())
    assert other_balancer(w, "10.0.0.0", 5).ips() == ["10.0.0.0"]


def test_beyond_the_limit_the_oldest_write_is_forgotten(monkeypatch):
    monkeypatch.setattr(memory, "MAX_WRITTEN", 2)
    w = world()
    for name in "abc":
        assign_at(w, name, 10)
    other_balancer(other_balancer(w, "10.0.0.0", 5), "10.0.0.1", 5)
    assert (w.ips("a"), w.ips("b")) == (["10.0.0.0"], ["10.0.0.3"])


@pytest.mark.parametrize("between", ["another name", "no name", "deletion"])
def test_each_request_for_a_missing_pool_gets_its_own_delay(between):
    w = world().apply(make_service(pool="x")).wait(0.75)
    if between == "deletion":
        w.delete("svc")
    else:
        w.apply(make_service(pool="y" if between == "another name" else None))
    w.apply(make_service(pool="x"))
    assert "AddressPoolNotFound" not in w.wait(1.75).rerun().reasons()
    assert "AddressPoolNotFound" in w.wait(0.25).reasons()


def test_a_service_made_again_gets_a_delay_of_its_own():
    other = make_pool("other", "10.1.0.0/24")
    w = world().apply(make_service()).set_pools(other).wait(4).delete("svc").set_pools(LAN)
    assert w.apply(make_service()).set_pools(other).wait(4).ips() == ["10.0.0.0"]


def test_a_used_address_is_replaced_from_its_own_pool_first():
    w = world(make_pool("z", RANGE)).apply(make_service())
    w.set_pools(make_pool("a", "10.1.0.0/24"), make_pool("z", RANGE))
    assert (report(w, "10.0.0.0").ips(), w.mark()) == (["10.0.0.1"], "z")


def test_a_used_address_is_replaced_also_at_the_namespaces_limit():
    w = report(
        world(ruled_pool("p", RANGE, max_per_namespace="1")).apply(make_service()), "10.0.0.0"
    )
    assert (w.ips(), w.usage("p").services) == (["10.0.0.1"], 1)
    assert w.apply(make_service("second")).ips("second") == []


def test_beyond_the_limit_the_first_used_address_is_no_longer_avoided(monkeypatch):
    monkeypatch.setattr(replacing, "MAX_AVOIDED", 2)
    w = world().apply(make_service())
    for end in range(3):
        report(w, f"10.0.0.{end}")
    w.apply(make_service("a"), make_service("b"))
    assert (w.ips(), w.ips("a"), w.ips("b")) == (["10.0.0.0"], ["10.0.0.3"], ["10.0.0.4"])


def test_a_service_made_again_may_have_its_address_replaced_again(monkeypatch):
    monkeypatch.setattr(replacing, "MAX_REPLACEMENTS", 1)
    w = report(report(world().apply(make_service()), "10.0.0.0"), "10.0.0.1")
    assert w.ips() == ["10.0.0.1"]
    assert report(w.delete("svc").apply(make_service()), "10.0.0.2").ips() == ["10.0.0.3"]


def test_a_service_that_waits_for_adoption_is_woken_by_any_change_of_pools():
    engine = make_engine()
    engine.set_pools(make_pools())
    engine.converge(make_service())
    assert engine.set_pools(make_pools(LAN)) == {KEY}


def test_an_address_that_another_balancer_writes_before_our_write_lands_is_theirs():
    w = world()
    w.put(make_service())
    w.step(KEY, is_lost=True)
    assert other_balancer(w, "10.0.0.0", 5).ips() == ["10.0.0.1"]


def test_a_served_service_is_not_warned_again_at_each_edit():
    service = replace(make_service(), legacy_pool_mark="old")
    w = world().apply(replace(service, resource_version="5")).forget_history()
    assert w.apply(replace(service, resource_version="6")).told() == []


def test_a_new_adoption_keeps_others_from_an_address_whose_write_may_still_land():
    w = world()
    w.put(make_service())
    w.step(KEY, is_lost=True)
    w.engine.adopt([make_service(status="10.0.0.5", from_pool="lan")])
    assert w.engine.converge(make_service("next")).addresses == (ip_address("10.0.0.1"),)
