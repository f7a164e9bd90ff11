"""What a Service of one namespace can do to the address of another."""

import pytest
from tests.support.builders import make_pool, make_service
from tests.support.pool_rules import several
from tests.support.world import World

ONE, TWO = "10.0.0.1", "10.0.0.2"
LOCAL = {"local": True, "selector": {"app": "web"}}


def world(last=TWO, **fields):
    return World().set_pools(make_pool("p", f"{ONE}-{last}", **fields))


def sharer(name, *ports, **fields):
    return make_service(name, ports=ports, **{"sharing": "k"} | fields)


@pytest.mark.parametrize(
    ("first", "name", "second", "ip"),
    [
        (LOCAL, "shop/b", LOCAL, ONE),
        (LOCAL, "blog/b", LOCAL, TWO),
        (LOCAL, "blog/b", LOCAL | {"ip": ONE}, ONE),
        (LOCAL, "blog/b", LOCAL | {"status": ONE, "from_pool": "p"}, ONE),
        ({}, "blog/b", {}, ONE),
        ({}, "shop/b", {"local": True}, TWO),
        ({"local": True}, "shop/b", {}, TWO),
        ({}, "shop/b", {"local": True, "status": ONE, "from_pool": "p"}, ONE),
    ],
)
def test_who_joins_an_address(first, name, second, ip):
    w = world().apply(sharer("shop/a", 80, **first)).apply(sharer(name, 81, **second))
    assert (w.restart().wait(10).ips("shop/a"), w.ips(name)) == ([ONE], [ip])


def test_a_full_pool_says_why_the_copy_does_not_join():
    w = world(ONE).apply(sharer("shop/a", 80, **LOCAL)).apply(sharer("blog/a", 81, **LOCAL))
    assert "shop/a is in another namespace" in w.told("blog/a")[0]


def test_a_former_address_is_no_way_into_another_namespace():
    w = world().apply(sharer("blog/a", 81, **LOCAL)).delete("blog/a").wait(3600)
    w.apply(sharer("shop/a", 80, **LOCAL)).apply(sharer("blog/a", 81, **LOCAL))
    assert (w.ips("shop/a"), w.ips("blog/a")) == ([ONE], [TWO])


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize(
    ("ports", "edit"),
    [([80, 443], {}), ([80], LOCAL), ([80], {"sharing": None}), ([80], {"sharing": "x"})],
)
def test_who_requested_it_first_keeps_it_against_who_came_unasked(ports, edit, restarts):
    w = world().apply(sharer("shop/a", 80, ip=ONE)).apply(sharer("blog/b", 443))
    (w.restart() if restarts else w).apply(sharer("shop/a", *ports, ip=ONE, **edit))
    assert w.wait(4).ips("blog/b") == [ONE]
    assert (w.wait(1).ips("shop/a"), w.ips("blog/b")) == ([ONE], [TWO])


def test_nobody_leaves_if_the_edit_is_taken_back():
    w = world().apply(sharer("shop/a", 80, ip=ONE)).apply(sharer("blog/b", 443))
    w.apply(sharer("shop/a", 443, ip=ONE)).wait(2).apply(sharer("shop/a", 80, ip=ONE))
    assert w.wait(10).ips("blog/b") == [ONE]


def test_a_later_request_displaces_nobody_even_if_its_service_is_older():
    w = world().apply(sharer("shop/a", 80)).apply(sharer("blog/b", 443, ip=ONE, age=99))
    w.apply(sharer("blog/b", 80, ip=ONE)).wait(10)
    assert (w.ips("shop/a"), w.ips("blog/b")) == ([ONE], [])


def test_of_two_requests_the_edited_one_leaves():
    w = world().apply(sharer("shop/a", 80, ip=ONE)).apply(sharer("blog/b", 443, ip=ONE))
    w.apply(sharer("shop/a", 443, ip=ONE)).wait(10)
    assert (w.ips("shop/a"), w.ips("blog/b")) == ([], [ONE])


@pytest.mark.parametrize("request_", [{}, {"ip": ONE}, {"pool": "p"}])
def test_a_deleted_services_address_stays_in_its_namespace_for_five_seconds(request_):
    own = make_service("shop/a", **request_)
    w = world(ONE).apply(own).apply(make_service("blog/a", **request_))
    assert w.delete("shop/a").wait(4.9).apply(own).wait(10).ips("shop/a") == [ONE]
    assert w.delete("shop/a").wait(5.2).ips("blog/a") == [ONE]


def test_its_own_namespace_gets_it_at_once():
    w = world(ONE).apply(make_service("shop/a")).apply(*map(make_service, ["blog/a", "shop/b"]))
    assert w.delete("shop/a").ips("shop/b") == [ONE]


@pytest.mark.parametrize(
    ("lister", "request_", "ips"),
    [("blog/x", ONE, [ONE]), ("blog/x", "", [TWO]), ("shop/x", ONE, [])],
)
def test_external_ips_of_an_outsider_block_no_request(lister, request_, ips):
    w = world(namespaces=["shop"]).apply(several(lister, external=ONE, load_balancer=False))
    assert w.apply(make_service("shop/a", ip=request_)).ips("shop/a") == ips


@pytest.mark.parametrize("key", [None, "mine"])
@pytest.mark.parametrize("request_", ["", ONE])
def test_no_event_shows_the_key_of_another_namespace(key, request_):
    w = world(ONE).apply(sharer("shop/a", 80, sharing="7f3a"))
    told = " ".join(w.apply(sharer("blog/b", 81, sharing=key, ip=request_)).told("blog/b"))
    assert "shop/a" in told
    assert "7f3a" not in told
