"""`ferrolb.io/reuse-after`: what is remembered of freed addresses, and for how long."""

from ipaddress import ip_address

import pytest
from tests.support.builders import make_key, make_service
from tests.support.pool_rules import ruled_pool
from tests.support.world import World

from ferrolb.decisions.assign import reuse_delay
from ferrolb.decisions.config import Freed


def pool(reuse_after="60s"):
    rules = {"reuse_after": reuse_after} if reuse_after else {}
    return ruled_pool("p", "10.0.0.1-10.0.0.9", **rules)


def freed(end, name="svc", *, at):
    return Freed(ip=ip_address(f"10.0.0.{end}"), service=make_key(name), at=at)


def after_release() -> World:
    """Return a world in which svc has given up 10.0.0.1 at second 100."""
    w = World(now=100).set_pools(pool()).apply(make_service())
    return w.apply(make_service(load_balancer=False))


def next_address(w: World) -> str:
    return w.apply(make_service("next")).ips("next")[0]


@pytest.mark.parametrize(
    "change", [{"load_balancer": False}, {"lb_class": "x"}, {"ip": "10.0.0.5"}]
)
def test_each_way_to_lose_an_address_is_noted_with_its_time(change):
    w = World(now=100).set_pools(pool()).apply(make_service()).apply(make_service(**change))
    assert w.engine.history.reuse_delay.entries() == (freed(1, at=100),)


def test_a_deletion_is_noted_with_its_own_time():
    w = World(now=100).set_pools(pool()).apply(make_service())
    w.engine.forget(make_key("svc"), now=130)
    assert w.engine.history.reuse_delay.entries() == (freed(1, at=130),)


def test_an_address_that_no_status_has_shown_does_not_cool():
    w = World().set_pools(pool())
    w.put(make_service())
    w.step(make_key("svc"), is_lost=True)
    assert w.delete("svc").engine.history.reuse_delay.entries() == ()


def test_each_freed_address_is_a_change_to_save():
    w = World().set_pools(pool()).apply(make_service("a"), make_service("b"))
    assert w.engine.history.reuse_delay.changes == 0
    assert w.delete("a", "b").engine.history.reuse_delay.changes == 2


def test_a_service_that_is_a_load_balancer_again_gets_its_address_back():
    assert after_release().apply(make_service()).ips() == ["10.0.0.1"]


def test_after_its_time_an_address_is_no_longer_its_services():
    w = after_release().wait(60).rerun()
    assert (
        w.engine.history.reuse_delay.entries(),
        w.engine.history.reuse_delay.of(make_key("svc")),
    ) == (
        (),
        (),
    )


@pytest.mark.parametrize(
    ("reuse_after", "seconds", "address"),
    [
        (None, 0, "10.0.0.1"),
        ("1s", 0, "10.0.0.2"),
        ("10s", 9, "10.0.0.2"),
        ("10s", 10, "10.0.0.1"),
        ("120s", 119, "10.0.0.2"),
        ("120s", 120, "10.0.0.1"),
    ],
)
def test_a_changed_time_applies_to_addresses_that_cool_already(reuse_after, seconds, address):
    assert next_address(after_release().set_pools(pool(reuse_after)).wait(seconds)) == address


@pytest.mark.parametrize(("seconds", "address"), [(29, "10.0.0.2"), (30, "10.0.0.1")])
def test_a_new_leader_waits_for_the_rest_of_the_time(seconds, address):
    w = World(now=100).set_pools(pool())
    w.engine.restore_freed([freed(1, at=70)], now=100)
    assert next_address(w.wait(seconds)) == address


@pytest.mark.parametrize(("at", "last"), [(90, "svc"), (100, "svc"), (110, "other")])
def test_of_two_notes_about_an_address_the_later_counts(at, last):
    engine = after_release().engine
    engine.restore_freed([freed(1, "other", at=at)], now=120)
    assert engine.history.reuse_delay.entries() == (freed(1, last, at=max(at, 100)),)
    assert [name for name in ("svc", "other") if engine.history.reuse_delay.of(make_key(name))] == [
        last
    ]


def test_notes_about_addresses_outside_the_pools_are_dropped():
    engine = World().set_pools(pool()).engine
    engine.restore_freed([freed(200, at=0)])
    assert engine.history.reuse_delay.entries() == ()


def test_beyond_the_limit_the_oldest_address_is_forgotten(monkeypatch):
    monkeypatch.setattr(reuse_delay, "MAX_DELAYED", 2)
    w = World(now=5).set_pools(pool())
    w.engine.restore_freed([freed(3, at=3), freed(1, at=1), freed(2, at=2)])
    assert w.engine.history.reuse_delay.entries() == (freed(2, at=2), freed(3, at=3))
    assert w.engine.history.reuse_delay.of(make_key("svc")) == (
        ip_address("10.0.0.2"),
        ip_address("10.0.0.3"),
    )
    assert next_address(w) == "10.0.0.1"


def test_without_the_annotation_nothing_is_left_to_save():
    assert after_release().set_pools(pool(None)).engine.history.reuse_delay.entries() == ()
