"""Services with several addresses, in pools that are too small, limited, or split."""

from dataclasses import replace
from ipaddress import ip_address

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.pool_rules import ruled_pool, several
from tests.support.world import World

from ferrolb.model import MAX_ADDRESS_COUNT, IPFamilyPolicy, MacAddress, Reason

DUAL = {"cluster_ips": "10.96.0.1,fd00::1", "policy": IPFamilyPolicy.REQUIRE_DUAL_STACK}
PREFER = {**DUAL, "policy": IPFamilyPolicy.PREFER_DUAL_STACK}
SIX = {"cluster_ips": "fd00::1"}
LARGE = make_pool("large", "10.1.0.0/24", "fd02::/120")


@pytest.mark.parametrize(
    ("ranges", "rules", "fields", "chosen"),
    [
        (["10.0.0.0/31"], {}, {}, "first"),
        (["10.0.0.0/32", "fd01::/120"], {}, {}, "large"),
        (["10.0.0.0/32", "fd01::/127"], {}, SIX, "first"),
        (["10.0.0.0/24", "fd01::1/128"], {}, SIX, "large"),
        (["10.0.0.0/31", "fd01::/127"], {}, DUAL, "first"),
        (["10.0.0.0/31", "fd01::1/128"], {}, DUAL, "large"),
        (["10.0.0.0/32", "fd01::/127"], {}, DUAL, "large"),
        (["10.0.0.0/24"], {"max_per_namespace": "2"}, {}, "first"),
        (["10.0.0.0/24"], {"max_per_namespace": "1"}, {}, "large"),
    ],
)
def test_the_first_pool_with_room_for_all_addresses_is_chosen(ranges, rules, fields, chosen):
    w = World().set_pools(ruled_pool("first", *ranges, **rules), LARGE)
    assert w.apply(several(count=2, **fields)).mark() == chosen


def test_what_the_namespace_has_already_is_no_room():
    w = World().set_pools(ruled_pool("first", "10.0.0.0/24", max_per_namespace="2"), LARGE)
    assert w.apply(make_service("a"), several(count=2)).mark() == "large"


def test_the_largest_count_is_served_and_so_is_a_list_of_that_length():
    listed = [f"10.1.0.{end}" for end in range(MAX_ADDRESS_COUNT)]
    listed += [f"fd02::{end + 1:x}" for end in range(MAX_ADDRESS_COUNT)]
    w = World().set_pools(LARGE)
    assert (
        w.apply(several(addresses=",".join(listed), count=MAX_ADDRESS_COUNT, **DUAL)).ips()
        == listed
    )


@pytest.mark.parametrize("fields", [{}, SIX], ids=["IPv4", "IPv6"])
def test_a_service_at_the_limit_says_so_and_gets_the_rest_when_another_leaves(fields):
    w = World().set_pools(ruled_pool("p", "10.0.0.0/24", "fd01::/120", max_per_namespace="2"))
    w.apply(make_service("a", **fields), several(count=2, **fields))
    lack = w.last().verdict.shortfall
    assert (len(w.ips()), lack.reason) == (1, Reason.NAMESPACE_LIMIT)
    assert [(one.pool, one.reason) for one in lack.pools] == [("p", Reason.NAMESPACE_LIMIT)]
    assert len(w.delete("a").ips()) == 2


@pytest.mark.parametrize(("fields", "family"), [({}, "ipv4"), (SIX, "ipv6")])
def test_a_full_pool_names_the_family_that_is_missing(fields, family):
    w = World().set_pools(make_pool("p", "10.0.0.1/32", "fd01::1/128"))
    lack = w.apply(several(count=2, **fields)).last().verdict.shortfall
    assert lack.explanation == f"no available IPs in pool p for {family} IPFamily"


@pytest.mark.parametrize(
    ("rules", "reason"),
    [({"retired": "true"}, Reason.POOL_RETIRED), ({"classes": "x"}, Reason.CLASS_NOT_ADMITTED)],
)
def test_a_closed_pool_adds_no_address(rules, reason):
    w = World(lb_class="ours").set_pools(make_pool("p")).apply(make_service(lb_class="ours"))
    w.set_pools(ruled_pool("p", "10.0.0.0/24", **rules)).apply(several(count=2, lb_class="ours"))
    assert (w.ips(), w.last().verdict.shortfall.reason) == (["10.0.0.0"], reason)


@pytest.mark.parametrize("count", [1, 2])
def test_a_second_family_comes_when_the_namespace_leaves_a_shared_address(count):
    w = World().set_pools(ruled_pool("p", "10.0.0.0/24", "fd01::/120", max_per_namespace="1"))
    w.apply(
        make_service("a", sharing="k", **SIX), make_service("x/b", sharing="k", ports=[81], **SIX)
    )
    assert w.apply(several(count=count, **PREFER)).ips() == ["10.0.0.0"]
    assert len(w.delete("a").ips()) == 2


@pytest.mark.parametrize("count", [1, 2])
def test_a_second_family_comes_when_a_sharer_gives_up_the_port(count):
    w = World().set_pools(make_pool("p", "10.0.0.0/32", "fd01::1/128"))
    w.apply(make_service("a", sharing="k", **SIX), several(count=count, sharing="k", **PREFER))
    assert w.apply(make_service("a", sharing="k", ports=[81], **SIX)).ips() == [
        "10.0.0.0",
        "fd01::1",
    ]


@pytest.mark.parametrize(("cut", "kept", "pool"), [(1, (2, 3, 4), "high"), (2, (1, 2, 0), "low")])
def test_when_its_pool_is_split_a_service_stays_where_most_of_its_addresses_are(cut, kept, pool):
    w = World().set_pools(make_pool("p", "10.0.0.1-10.0.0.9")).apply(several(count=3))
    w.set_pools(
        make_pool("low", f"10.0.0.0-10.0.0.{cut}"), make_pool("high", f"10.0.0.{cut + 1}-10.0.0.9")
    )
    assert (w.wait_out_delay().ips(), w.mark()) == ([f"10.0.0.{end}" for end in kept], pool)


def test_an_address_that_is_kept_for_now_still_counts_in_its_pool():
    w = World().set_pools(make_pool("p")).apply(make_service())
    w.set_pools(make_pool("p", namespaces=["other"]))
    assert (w.last().verdict.reason, w.last().verdict.pool) == (Reason.KEPT_FOR_NOW, "p")
    assert (w.usage("p").services, w.usage("p").assigned) == (1, 1)


@pytest.mark.parametrize(
    ("rules", "what"),
    [
        ({"exclude": "10.0.0.0/31"}, "excluded addresses"),
        ({"retired": "true"}, "addresses of this retired pool"),
        ({"classes": "x"}, "addresses, although their loadBalancerClass is not listed"),
        ({"max_per_namespace": "1"}, "more addresses than their namespace may have"),
        ({"classes": "ours", "max_per_namespace": "2", "exclude": "10.0.0.2"}, None),
    ],
)
def test_a_breach_names_pool_rule_and_services(rules, what):
    w = World(lb_class="ours").set_pools(make_pool("p"))
    w.apply(make_service("b", lb_class="ours")).apply(make_service("a", lb_class="ours"))
    violations = w.set_pools(ruled_pool("p", "10.0.0.0/24", **rules)).engine.violations()
    expected = [] if what is None else [("p", (make_key("a"), make_key("b")))]
    assert [(one.pool, one.services) for one in violations] == expected
    assert all(f"these Services keep {what}, and" in one.text for one in violations)


def test_a_full_pool_for_the_services_class_is_called_full():
    w = World(lb_class="ours").set_pools(ruled_pool("p", "10.0.0.1/32", classes="ours"))
    lack = w.apply(several(count=2, lb_class="ours")).last().verdict.shortfall
    assert lack.reason is Reason.NO_FREE_ADDRESS


def test_an_address_that_is_kept_for_now_breaks_no_rule_about_classes():
    pool = ruled_pool("p", "10.0.0.0/24", classes="ours")
    w = World(lb_class="ours").set_pools(pool).apply(make_service(lb_class="ours"))
    w.set_pools(replace(pool, allocation=make_pool(namespaces=["other"]).allocation))
    assert (w.last().verdict.reason, w.engine.violations()) == (Reason.KEPT_FOR_NOW, ())


@pytest.mark.parametrize("rules", [{}, {"max_per_namespace": "2"}])
def test_a_service_without_ports_does_not_share_an_address_with_itself(rules):
    w = World().set_pools(ruled_pool("p", "10.0.0.0/24", **rules))
    w.apply(make_service(sharing="k", ports=[]))
    w.queue |= w.engine.set_host(ip_address("10.0.0.0"), MacAddress(b"\x02\0\0\0\0\xbb"))
    assert w.run().ips() == ["10.0.0.1"]
    assert w.apply(several(count=2, sharing="k", ports=[])).ips() == ["10.0.0.1", "10.0.0.2"]
