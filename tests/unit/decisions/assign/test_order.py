"""Which rule gives a Service its address when it is created again, or before its reservation."""

from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.builders import EPOCH, make_key, make_pool, make_selector, make_service
from tests.support.pool_rules import loaded, pool_object
from tests.support.world import World

from ferrolb.model import AddressRule, IPFamilyPolicy

ONE, TWO, NINE = "10.0.0.1", "10.0.0.2", "10.0.0.9"
PLAIN = make_pool("p", f"{ONE}-{NINE}")
EDGE = make_pool("edge", "10.1.0.1/32", selectors=[make_selector(tier="edge")])
LINE = f"default/svc = {NINE}"


def pools(*others, **rules):
    return loaded(pool_object("p", f"{ONE}-{NINE}", "fd00::1-fd00::9", **rules), *others)


def test_the_manual_has_the_rules_in_their_order():
    manual = (Path(__file__).parents[4] / "docs/allocation.md").read_text()
    places = [manual.index(f"| {rule} |") for rule in AddressRule]
    assert places == sorted(places)


@pytest.mark.parametrize("is_deletion_seen", [True, False])
@pytest.mark.parametrize(
    ("change", "ip"),
    [
        ({}, NINE),
        ({"labels": {"version": "2"}, "ports": [81]}, NINE),
        ({"sharing": "k"}, ONE),
        ({"pool": "p"}, ONE),
        ({"labels": {"tier": "edge"}}, "10.1.0.1"),
    ],
)
def test_created_again_it_keeps_its_address_unless_it_asks_otherwise(change, ip, is_deletion_seen):
    w = World().set_pools(PLAIN, EDGE).apply(make_service(status=NINE, from_pool="p")).restart()
    if is_deletion_seen:
        w.delete("svc")
    else:
        w.services.clear()
    assert w.apply(make_service(uid="new", **change)).ips() == [ip]


def test_a_new_pool_is_no_change_of_the_manifest():
    service = make_service(labels={"tier": "edge"})
    w = World().set_pools(PLAIN).apply(service).delete("svc").set_pools(PLAIN, EDGE)
    assert w.apply(replace(service, uid="new")).ips() == [ONE]


@pytest.mark.parametrize("rules", [{}, {"reuse_after": "1h"}])
def test_a_pair_that_is_installed_again_with_a_key_shares(rules):
    w = World().configure(pools(**rules)).apply(*map(make_service, "ab")).delete("a", "b")
    w.apply(make_service("a", sharing="k"), make_service("b", sharing="k", ports=["UDP/80"]))
    assert w.ips("a") == w.ips("b") != []


def started(*services, **rules):
    return World(started=EPOCH).configure(pools(**rules)).apply(*services or [make_service()])


@pytest.mark.parametrize(("after_s", "ip"), [(0, NINE), (59, NINE), (61, ONE)])
def test_a_reservation_may_come_a_minute_late(after_s, ip):
    w = started().wait(after_s).configure(pools(reserve=LINE, max_per_namespace="1"))
    assert w.restart().wait(100).ips() == [ip]


def test_it_may_come_with_another_pool():
    late = pool_object("q", "10.1.0.0/30", reserve="default/svc = 10.1.0.2")
    assert started().configure(pools(late)).ips() == ["10.1.0.2"]


def test_it_replaces_only_its_family():
    dual = make_service(cluster_ips="10.96.0.1,fd96::1", policy=IPFamilyPolicy.REQUIRE_DUAL_STACK)
    assert started(dual).configure(pools(reserve=LINE)).ips() == [NINE, "fd00::1"]


@pytest.mark.parametrize(
    "services",
    [
        [make_service(ip=ONE)],
        [make_service(sharing="k"), make_service("z", sharing="k", ports=[1])],
        [make_service(), make_service("z", ip=NINE)],
    ],
    ids=["requested", "shared", "taken"],
)
def test_when_it_replaces_nothing(services):
    assert started(*services).configure(pools(reserve=LINE)).wait(10).ips() == [ONE]


def test_it_replaces_no_earlier_reservation():
    assert started(reserve=LINE).configure(pools(reserve=f"default/svc = {TWO}")).ips() == [NINE]


def test_one_move_makes_room_for_the_next():
    w = started(make_service("a"), make_service())
    w.configure(pools(reserve=f"default/a = {TWO}\n{LINE}"))
    assert (w.ips("a"), w.ips()) == ([TWO], [NINE])


def test_the_move_outlasts_a_failed_write():
    w = started()
    w.engine.set_pools(pools(reserve=LINE))
    w.step(make_key("svc"), is_lost=True)
    assert w.run().ips() == [NINE]
