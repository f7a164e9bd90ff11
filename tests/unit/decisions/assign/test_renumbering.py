"""A pool gets a new IPv6 prefix, or loses an IP family."""

import pytest
from tests.support.builders import make_pool, make_pools
from tests.support.pool_rules import loaded, pool_object, several
from tests.support.world import World

from ferrolb.model import IPFamilyPolicy

V4, OLD, NEW = "10.0.0.0/29", "fd0a::1-fd0a::9", "fd0b::1-fd0b::9"
PREFER = {"cluster_ips": "10.96.0.1,fd96::1", "policy": IPFamilyPolicy.PREFER_DUAL_STACK}
REQUIRE = PREFER | {"policy": IPFamilyPolicy.REQUIRE_DUAL_STACK}


def holding(name, status="", **fields):
    fields = {"cluster_ips": "fd96::1"} | fields
    return several(name, status=status, from_pool="p" if status else None, **fields)


def world(*services):
    return World().set_pools(make_pool("p", V4, OLD)).apply(*services)


@pytest.mark.parametrize("is_running", [True, False])
def test_each_service_keeps_its_last_64_bits_and_new_ones_get_the_rest(is_running):
    w = world(
        holding("c", "fd0a::6,fd0a::4", count=2),
        holding("d", "10.0.0.5,fd0a::3", **REQUIRE),
        holding("e", "10.0.0.3,fd0a::2", **PREFER),
        holding("f", "fd0a::1", sharing="k"),
        holding("g", "fd0a::1", sharing="k", ports=[1]),
    )
    wanted = {name: [ip.replace("fd0a", "fd0b") for ip in w.ips(name)] for name in "cdefg"}
    w.pools = make_pools(make_pool("p", V4, NEW))
    w = w.configure(w.pools) if is_running else w.restart()
    w.apply(holding("a")).wait_out_delay()
    assert {name: w.ips(name) for name in "acdefg"} == wanted | {"a": ["fd0b::5"]}


@pytest.mark.parametrize(
    ("ranges", "ip"),
    [
        (["fd0b::/64"], "fd0b::7"),
        (["fd0b::/126", "fd0c::/120"], "fd0c::7"),
        (["fd0b::/63"], "fd0b::"),
        (["fd0b::/120", "fd0c::/120"], "fd0b::7"),
        (["fd0b::/126"], "fd0b::"),
    ],
)
def test_the_most_similar_subnet_with_such_an_address_is_taken(ranges, ip):
    w = world(holding("svc", "fd0a::7")).set_pools(make_pool("p", *ranges))
    assert w.wait_out_delay().ips() == [ip]


@pytest.mark.parametrize("rules", [{"exclude": "fd0b::7"}, {"reserve": "a/b = fd0b::7"}])
def test_a_forbidden_address_is_replaced_by_any(rules):
    w = world(holding("svc", "fd0a::7")).configure(loaded(pool_object("p", NEW, **rules)))
    assert w.wait_out_delay().ips() == ["fd0b::1"]


def test_a_request_stays_a_request_and_the_new_address_becomes_free():
    w = world(holding("svc", ip="fd0a::1")).set_pools(make_pool("p", "fd0b::1/128"))
    w.apply(holding("a")).wait_out_delay()
    assert (w.ips(), w.ips("a")) == ([], ["fd0b::1"])


@pytest.mark.parametrize("fields", [PREFER, REQUIRE])
@pytest.mark.parametrize(("name", "v4"), [("renamed", "10.0.0.5"), ("p", "10.1.0.0")])
def test_the_name_or_the_ipv4_range_may_change_too(fields, name, v4):
    w = world(holding("svc", "10.0.0.5,fd0a::7", **fields))
    assert w.set_pools(make_pool(name, f"{v4}/32", NEW)).wait_out_delay().ips() == [v4, "fd0b::7"]


@pytest.mark.parametrize(
    ("left", "other", "fields", "ips"),
    [
        (OLD, ["10.1.0.0/30", NEW], {}, ["10.1.0.0", "fd0b::1"]),
        (V4, ["10.1.0.0/30", NEW], {"ip_families": ["IPv6", "IPv4"]}, ["10.1.0.0", "fd0b::1"]),
        (V4, ["10.1.0.0/30", NEW], {}, ["10.0.0.5"]),
        (OLD, ["10.1.0.0/30", NEW], {"pool": "p"}, ["fd0a::7"]),
        (OLD, ["10.1.0.0/30"], {}, ["fd0a::7"]),
    ],
)
def test_only_the_loss_of_the_first_family_moves_it_to_a_pool_with_both(left, other, fields, ips):
    w = world(holding("svc", "10.0.0.5,fd0a::7", **PREFER, **fields))
    w.set_pools(make_pool("p", left), make_pool("q", *other))
    assert w.wait_out_delay().restart().ips() == ips


def test_a_request_that_was_removed_does_not_bind_it_to_a_pool_without_its_first_family():
    w = world(holding("svc", "10.0.0.5,fd0a::7", ip="10.0.0.5", **PREFER))
    assert w.apply(holding("svc", **PREFER)).ips() == ["10.0.0.5", "fd0a::7"]
    w.set_pools(make_pool("p", OLD), make_pool("q", "10.1.0.0/30", NEW))
    assert w.wait_out_delay().ips() == ["10.1.0.0", "fd0b::1"]


@pytest.mark.parametrize("is_running", [True, False])
def test_services_and_rules_follow_a_public_prefix_beside_a_private_one(is_running):
    def pools(site):
        ranges = (
            f"{net}::1-{net}::9" for net in (f"2001:db8:{site}:1", f"2001:db8:{site}:2", "fd0a")
        )
        rules = {"exclude": "2001:db8:a:1::/126", "reserve": "default/r = 2001:db8:a:2::5"}
        return loaded(pool_object("p", *ranges, **rules))

    w = World().configure(pools("a"))
    w.apply(holding("r"), holding("s", "2001:db8:a:2::7"), holding("t", "fd0a::7"))
    w.pools = pools("b")
    (w.configure(w.pools) if is_running else w.restart()).wait_out_delay().apply(holding("u"))
    wanted = ["2001:db8:b:2::5", "2001:db8:b:2::7", "fd0a::7", "2001:db8:b:1::4"]
    assert [ip for name in "rstu" for ip in w.ips(name)] == wanted
