"""What configuration and other Services take away is taken only once it has lasted."""

from dataclasses import replace

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World

from ferrolb.model import Ingress, parse_address

LAN = make_pool("lan", "10.0.0.0/28")
LOCAL = {"local": True, "selector": {"app": "x"}}


def world(*pools) -> World:
    return World().set_pools(*pools or [LAN])


def addresses(w: World) -> dict[str, list[str]]:
    return {key.name: w.ips(key.name) for key in w.services}


def test_replaced_pool_moves_nobody():
    w = world().apply(*(make_service(name) for name in ("zeta", "mail", "web")))
    before = addresses(w.forget_history())
    w.set_pools().wait(1).set_pools(LAN).wait(60)
    assert addresses(w) == before
    assert (w.writes, w.events) == ([], [])


def test_pool_split_in_two_moves_nobody():
    w = world().apply(*(make_service(f"s{n}", pool="lan") for n in range(10)))
    before = addresses(w.forget_history())
    w.set_pools(make_pool("lan", "10.0.0.0/29")).wait(1)
    w.set_pools(make_pool("lan", "10.0.0.0/29"), make_pool("more", "10.0.0.8/29"))
    assert addresses(w) == before


def test_deleted_pool_takes_its_addresses_after_the_delay():
    w = world().apply(make_service()).forget_history().set_pools()
    assert w.wait(4.9).ips() == ["10.0.0.0"]
    assert (w.writes, w.events) == ([], [])
    assert w.wait(0.1).ips() == []
    assert w.reasons() == ["ClearAssignment", "AllocationFailed", "NoAddressPool"]


def test_each_loss_has_a_delay_of_its_own():
    w = world().apply(make_service()).set_pools().wait(4).set_pools(LAN).wait(60)
    assert w.set_pools().wait(4).ips() == ["10.0.0.0"]
    assert w.wait(1).ips() == []


def test_kept_address_counts_as_taken():
    w = world(LAN).apply(make_service("old"))
    w.set_pools(make_pool("lan", "10.0.0.0/28", namespaces=["other"])).wait(1)
    w.set_pools(make_pool("new", "10.0.0.0/28", namespaces=["default"], priority=1))
    w.set_pools(make_pool("lan", "10.0.0.1-10.0.0.5"))
    w.apply(make_service("young"), make_service("same", ip="10.0.0.0"))
    assert (w.ips("old"), w.ips("young"), w.ips("same")) == (["10.0.0.0"], ["10.0.0.1"], [])


def test_giving_is_immediate_while_others_wait():
    w = world().apply(make_service()).set_pools(make_pool("b", "10.1.0.0/28"))
    assert w.apply(make_service("young")).ips("young") == ["10.1.0.0"]
    assert w.ips() == ["10.0.0.0"]


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"ip": "10.0.0.9"}, ["10.0.0.9"]),
        ({"pool": "b"}, ["10.1.0.0"]),
        ({"load_balancer": False}, []),
        ({"lb_class": "other"}, []),
        ({"cluster_ips": "fd00::1"}, []),
    ],
)
def test_what_a_service_asks_for_itself_is_immediate(change, expected):
    w = world(LAN, make_pool("b", "10.1.0.0/28")).apply(make_service())
    assert w.apply(make_service(**change)).ips() == expected


def test_what_a_service_asks_for_is_immediate_while_its_pool_is_gone():
    w = world().apply(make_service()).set_pools(make_pool("b", "10.1.0.0/28")).wait(1)
    assert w.ips() == ["10.0.0.0"]
    assert w.apply(make_service(ip="10.1.0.7")).ips() == ["10.1.0.7"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({}, LOCAL),
        (LOCAL, {}),
        (LOCAL, {"local": True, "selector": {"app": "y"}}),
        ({"sharing": "k"}, {"sharing": "l"}),
    ],
)
def test_sharing_pair_that_is_changed_together_stays_together(before, after):
    def pair(terms) -> list:
        terms = {"sharing": "k", **terms}
        return [make_service("http", ports=[80], **terms), make_service("dns", ports=[53], **terms)]

    w = world().apply(*pair(before)).forget_history()
    assert w.ips("http") == w.ips("dns") == ["10.0.0.0"]
    for service in pair(after):
        w.apply(service).wait(0.5)
    w.wait(60)
    assert w.ips("http") == w.ips("dns") == ["10.0.0.0"]
    assert (w.writes, w.events) == ([], [])


def test_sharing_pair_that_swaps_its_ports_stays_together():
    w = world()
    w.apply(*(make_service(n, sharing="k", ports=[p]) for n, p in (("a", 80), ("b", 81))))
    w.apply(*(make_service(n, sharing="k", ports=[p]) for n, p in (("a", 81), ("b", 80))))
    assert w.wait(60).ips("a") == w.ips("b") == ["10.0.0.0"]


def test_partner_that_no_longer_fits_leaves_after_the_delay_and_the_other_stays():
    w = world().apply(*(make_service(n, sharing="k", ports=[p]) for n, p in (("a", 80), ("b", 81))))
    w.apply(make_service("b", sharing="k", ports=[81], **LOCAL)).wait(4)
    assert w.ips("a") == w.ips("b") == ["10.0.0.0"]
    w.wait(1)
    assert (w.ips("a"), w.ips("b")) == (["10.0.0.0"], ["10.0.0.1"])


def test_nobody_joins_an_address_that_somebody_is_about_to_lose():
    w = world().apply(*(make_service(n, sharing="k", ports=[p]) for n, p in (("a", 80), ("b", 81))))
    w.apply(make_service("b", sharing="k", ports=[81], **LOCAL))
    assert w.apply(make_service("c", sharing="k", ports=[82])).ips("c") == ["10.0.0.1"]


def test_restart_in_between_takes_nothing():
    w = world().apply(make_service(pool="lan")).forget_history()
    w.pools = None
    w.engine = w.make_engine()
    w.set_pools().wait(1).set_pools(LAN).wait(60)
    assert (w.ips(), w.writes) == (["10.0.0.0"], [])


def test_restart_after_the_pool_is_gone_takes_its_addresses_after_the_delay():
    w = world().apply(make_service()).set_pools(make_pool("b", "10.1.0.0/28")).restart()
    assert w.wait(4).ips() == ["10.0.0.0"]
    assert w.wait(1).ips() == ["10.1.0.0"]


def test_double_address_found_at_the_start_is_resolved_at_once():
    w = World()
    w.put(make_service("old", status="10.0.0.0", age=9))
    w.put(make_service("young", status="10.0.0.0"))
    w.set_pools(LAN)
    assert (w.ips("old"), w.ips("young")) == (["10.0.0.0"], ["10.0.0.1"])


def test_service_made_again_under_its_name_gets_its_address_back():
    w = world().apply(make_service("a"), make_service("b"), make_service("c")).delete("a", "b")
    assert w.apply(make_service("b")).ips("b") == ["10.0.0.1"]


@pytest.mark.parametrize(
    ("taken_by", "made_again", "expected"),
    [
        (make_service("x", ip="10.0.0.1"), make_service("b"), ["10.0.0.0"]),
        (None, make_service("b", ip="10.0.0.5"), ["10.0.0.5"]),
        (None, make_service("b", pool="six"), []),
        (None, make_service("b", cluster_ips="fd00::1"), ["2001:db8::"]),
    ],
)
def test_former_address_is_given_only_if_free_and_fitting(taken_by, made_again, expected):
    w = world(LAN, make_pool("six", "2001:db8::/64")).apply(make_service("a"), make_service("b"))
    w.delete("a", "b")
    if taken_by is not None:
        w.apply(taken_by)
    assert w.apply(made_again).ips("b") == expected


def test_status_of_another_load_balancer_stays_until_there_has_been_a_pool():
    w = World()
    w.put(make_service("theirs", status="172.20.0.2"))
    w.put(make_service("named", hostnames=["lb.example.com"]))
    w.set_pools().wait(60)
    assert (w.ips("theirs"), w.writes, w.events) == (["172.20.0.2"], [], [])
    assert w.set_pools(LAN).wait(5).ips("theirs") == ["10.0.0.1"]


def test_address_of_ours_goes_when_the_start_finds_no_pool():
    w = World()
    w.put(make_service(status="10.0.0.0", from_pool="lan"))
    assert w.set_pools().wait(4).ips() == ["10.0.0.0"]
    assert w.wait(1).ips() == []
    assert make_key("svc") in w.writes


def test_replaced_pool_moves_nobody_whose_status_another_program_has_just_written():
    w = world().apply(make_service("a"), make_service("b")).delete("a")
    key = make_key("b")
    w.services[key] = replace(w.services[key], ingress=(Ingress(ip=parse_address("172.20.0.2")),))
    w.set_pools().wait(1).set_pools(LAN).wait(60)
    assert w.ips("b") == ["10.0.0.1"]


def test_pool_that_comes_right_after_its_service_is_never_called_missing():
    w = world().apply(make_service(pool="late")).wait(0.5)
    w.set_pools(LAN, make_pool("late", "10.1.0.0/28")).wait(60)
    assert w.ips() == ["10.1.0.0"]
    assert "AddressPoolNotFound" not in w.reasons()


def test_pool_that_stays_missing_is_told_after_two_seconds():
    w = world().apply(make_service(pool="never"))
    assert w.wait(1.75).reasons() == []
    assert w.wait(0.25).reasons() == ["IPAllocated", "AddressPoolNotFound"]
