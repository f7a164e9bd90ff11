"""Requests and reservations come before addresses that were chosen or remembered."""

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.pool_rules import loaded, pool_object
from tests.support.world import World

ONE = "10.0.0.1"
TWO = "10.0.0.2"
NINE = "10.0.0.9"
RANGE = f"{ONE}-{NINE}"
WAITING = make_service("web/proxy", ip=ONE)


def world(*services, **fields):
    return World().set_pools(make_pool("p", RANGE, **fields)).apply(*services)


def test_deleting_a_squatter_frees_the_address_at_once():
    w = world(make_service("logs/a")).apply(WAITING).delete("logs/a")
    assert w.ips("web/proxy") == [ONE]


@pytest.mark.parametrize(("asked", "expected"), [("", [ONE]), (ONE, [])])
def test_a_holder_replaced_between_two_passes_stays_only_by_its_own_request(asked, expected):
    w = world(make_service("logs/a", ip=asked)).apply(WAITING)
    del w.services[make_key("logs/a")]
    w.apply(make_service("logs/a", ip=asked, uid="new"))
    assert w.wait(10).ips("web/proxy") == expected


@pytest.mark.parametrize("name", ["logs/a", "logs/b"])
@pytest.mark.parametrize("pool", [None, "p"])
def test_no_choice_takes_a_held_back_address_that_is_requested(name, pool):
    w = world(make_service("logs/a", pool=pool)).delete("logs/a").apply(WAITING)
    w.apply(make_service(name, pool=pool)).wait(5)
    assert (w.ips(name), w.ips("web/proxy")) == ([TWO], [ONE])


def test_a_request_that_the_pool_refuses_displaces_nobody():
    w = world(make_service("logs/a"), namespaces=["logs"]).apply(WAITING).delete("logs/a")
    assert w.apply(make_service("logs/a")).ips("logs/a") == [ONE]


@pytest.mark.parametrize(("listed", "expected"), [("ab", NINE), ("a", ONE)])
def test_new_sharers_move_to_a_reservation_together_or_not_at_all(listed, expected):
    first = make_service("a", sharing="k")
    w = world(first, make_service("b", sharing="k", ports=[81]))
    w.started = first.created
    lines = "\n".join(f"default/{name} = {NINE}" for name in listed)
    w.configure(loaded(pool_object("p", RANGE, reserve=lines, max_per_namespace="1")))
    assert w.ips("a") == w.ips("b") == [expected]


def test_swapped_requests_wait_for_the_reservations_to_be_swapped():
    def reserving(for_a, for_b):
        return loaded(pool_object("p", RANGE, reserve=f"default/a = {for_a}\ndefault/b = {for_b}"))

    w = world(make_service("a", ip=ONE), make_service("b", ip=TWO)).configure(reserving(ONE, TWO))
    w.apply(make_service("a", ip=TWO), make_service("b", ip=ONE)).wait(10).restart()
    assert (w.ips("a"), w.ips("b")) == ([ONE], [TWO])
    assert 'is reserved for "default/b"' in w.told("a")[-1]
    w.configure(reserving(TWO, ONE))
    assert (w.ips("a"), w.ips("b")) == ([TWO], [ONE])
