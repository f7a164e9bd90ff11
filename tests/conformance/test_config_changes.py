"""Pools come, go, change, and may be invalid."""

import copy

import pytest
from tests.support.builders import make_key, make_pool, make_pools, make_service
from tests.support.world import World, make_engine

from ferrolb.model import IPFamilyPolicy

A = make_pool("a", "10.1.0.0/24")
B = make_pool("b", "10.2.0.0/24")
FAILED = 'Warning AllocationFailed Failed to allocate IP for "default/svc": '
CLEARED = (
    'Normal ClearAssignment current IP for "default/svc" not allowed by config, '
    "will attempt for new IP assignment: "
)
SEE_STATES = "`kubectl get configurationstates -n metallb-system -o yaml` says why"


@pytest.mark.rule("S-50")
def test_before_the_first_configuration_nothing_happens():
    engine = make_engine()
    service = make_service(status="1.2.3.4")
    engine.adopt([service])
    outcome = engine.converge(service)
    assert (outcome.is_changed, outcome.events, outcome.wake) == (False, (), frozenset())
    assert engine.set_pools(make_pools(A)) == {service.key}


@pytest.mark.rule("S-50")
def test_no_address_is_given_before_adoption():
    engine = make_engine()
    engine.set_pools(make_pools(A))
    outcome = engine.converge(make_service())
    assert (outcome.is_changed, outcome.events) == (False, ())
    assert engine.usage()[A.name].assigned == 0


@pytest.mark.rule("S-51")
def test_empty_configuration_clears_and_says_why():
    w = World()
    w.put(make_service(status="10.1.0.5", from_pool="a"))
    w.put(make_service("none"))
    w.set_pools()
    assert (w.ips(), w.told()) == (["10.1.0.5"], [])
    w.wait_out_delay()
    assert (w.ips(), w.ips("none"), w.mark()) == ([], [], None)
    text = "no address pools are configured"
    assert w.told()[:2] == [CLEARED + text, FAILED + text]
    assert w.reasons()[2:] == ["NoAddressPool"]
    assert w.reasons("none") == ["AllocationFailed", "NoAddressPool"]
    w.forget_history().rerun()
    assert (w.writes, w.events) == ([], [])


@pytest.mark.rule("S-51", "C-73")
def test_empty_configuration_leaves_the_status_of_another_load_balancer():
    w = World()
    w.put(make_service(hostnames=["x"]))
    w.set_pools().wait_out_delay()
    assert (w.writes, w.events) == ([], [])


@pytest.mark.rule("S-51")
def test_without_cluster_ip_nobody_is_told_of_missing_pools():
    w = World().set_pools().apply(make_service(cluster_ips=""))
    assert w.told() == []


@pytest.mark.rule("S-52")
def test_deleting_the_only_pool_clears_and_wakes_nobody_else():
    w = World().set_pools(make_pool("a", "10.1.0.0/32"))
    w.apply(make_service()).apply(make_service("pending")).forget_history()
    w.set_pools()
    assert w.ips() == ["10.1.0.0"]
    assert w.passes == [make_key("pending"), make_key("svc")]
    assert w.forget_history().wait_out_delay().ips() == []
    assert w.passes == [make_key("svc")]


@pytest.mark.rule("S-53")
def test_deleting_the_pool_in_use_moves_to_another():
    w = World().set_pools(A, B).apply(make_service())
    assert w.mark() == "a"
    w.forget_history().set_pools(B)
    assert (w.ips(), w.told()) == (["10.1.0.0"], [])
    w.wait_out_delay()
    assert (w.ips(), w.mark()) == (["10.2.0.0"], "b")
    assert w.told()[0] == CLEARED + '"10.1.0.0" is not allowed in config'


@pytest.mark.rule("S-54")
def test_adding_a_pool_runs_no_pass_over_assigned_services():
    w = World().set_pools(B)
    w.apply(*(make_service(f"s{n}") for n in range(100))).forget_history()
    w.set_pools(A, B).wait_out_delay()
    assert (w.passes, w.writes) == ([], [])


@pytest.mark.rule("S-54")
def test_adding_a_pool_serves_pending_services():
    w = World().set_pools(make_pool("b", "10.2.0.0/32")).apply(make_service("a"), make_service())
    assert w.ips() == []
    w.forget_history().set_pools(A, make_pool("b", "10.2.0.0/32"))
    assert w.ips() == ["10.1.0.0"]
    assert w.passes == [make_key("svc")]


@pytest.mark.rule("S-55")
@pytest.mark.parametrize(
    ("ranges", "is_kept"),
    [
        (["10.1.0.0/24", "1000::/64"], True),
        (["10.1.0.0/16", "1000::/48"], True),
        (["10.1.0.5-10.1.0.5", "1000::5/128"], True),
        (["10.1.0.6-10.1.0.9", "1000::/64"], False),
        (["10.1.0.0/24", "1000::6/127"], False),
    ],
)
def test_address_is_kept_while_the_pool_contains_it(ranges, is_kept):
    policy = IPFamilyPolicy.REQUIRE_DUAL_STACK
    w = World().set_pools(make_pool("a", "10.1.0.0/24", "1000::/64"))
    w.apply(
        make_service("x", cluster_ips="10.96.0.2,fd00::2", policy=policy),
        make_service(
            cluster_ips="10.96.0.1,fd00::1", policy=policy, status="10.1.0.5,1000::5", from_pool="a"
        ),
    )
    w.forget_history().set_pools(make_pool("a", *ranges)).wait_out_delay()
    if is_kept:
        assert (w.ips(), w.told()) == (["10.1.0.5", "1000::5"], [])
    else:
        assert w.told()[0].startswith(CLEARED)
        assert w.ips() != ["10.1.0.5", "1000::5"]
        assert len(w.ips()) == 2


@pytest.mark.rule("S-56")
def test_renamed_pool_keeps_the_address():
    w = World().set_pools(A).apply(make_service()).forget_history()
    w.set_pools(make_pool("renamed", "10.1.0.0/24")).wait_out_delay()
    assert (w.ips(), w.mark(), w.told()) == (["10.1.0.0"], "renamed", [])
    assert w.usage("renamed").services == 1


@pytest.mark.rule("S-56")
def test_split_pool_keeps_the_address():
    w = World().set_pools(A).apply(make_service(ip="10.1.0.200")).forget_history()
    w.set_pools(make_pool("a", "10.1.0.0/25"), make_pool("z", "10.1.0.128/25")).wait_out_delay()
    assert (w.ips(), w.mark(), w.told()) == (["10.1.0.200"], "z", [])


@pytest.mark.rule("S-57")
@pytest.mark.parametrize("ip", ["10.1.0.0", "10.1.0.255"])
def test_turning_on_avoid_buggy_ips_replaces_the_address(ip):
    w = World().set_pools(A)
    w.apply(make_service(status=ip, from_pool="a")).forget_history()
    w.set_pools(make_pool("a", "10.1.0.0/24", avoid_buggy_ips=True)).wait_out_delay()
    assert w.ips() == ["10.1.0.1"]
    assert w.told()[0] == CLEARED + (
        f'"{ip}" is not allowed in config: "{ip}" is in address pool "a", whose avoidBuggyIPs '
        "leaves out addresses that end in .0 or .255; request another address"
    )


@pytest.mark.rule("S-58")
def test_without_a_new_configuration_the_last_one_stays_in_force():
    w = World().set_pools(A).apply(make_service()).forget_history()
    assert w.engine.set_pools(make_pools(A)) == frozenset()
    assert w.engine.pools_touched() == {"a"}
    assert w.engine.set_pools(make_pools(A)) == frozenset()
    assert w.engine.pools_touched() == frozenset()
    assert w.apply(make_service("other")).ips("other") == ["10.1.0.1"]


@pytest.mark.rule("S-59")
def test_the_configuration_is_never_modified():
    pools = make_pools(A, make_pool("p", "10.3.0.0/24", namespaces=["x"], priority=3))
    before = copy.deepcopy(dict(pools.pools))
    engine = make_engine()
    engine.set_pools(pools)
    engine.adopt([])
    for name in ("default/a", "x/b"):
        engine.converge(make_service(name))
    assert dict(pools.pools) == before


@pytest.mark.rule("S-60")
def test_invalid_pool_with_a_last_good_version_stays_in_force():
    w = World().set_pools(A, B).apply(make_service()).forget_history()
    w.set_pools(A, B, invalid=["a"]).wait_out_delay()
    assert (w.ips(), w.writes, w.events) == (["10.1.0.0"], [], [])
    assert w.apply(make_service("new")).ips("new") == ["10.1.0.1"]


# C-17: frozen


def frozen(**service) -> World:
    """A restart with a pool that cannot be read and a Service that holds an address of it."""
    w = World()
    w.put(make_service(**{"status": "10.1.0.5", "from_pool": "a", **service}))
    return w.set_pools(B, invalid=["a"]).wait_out_delay()


@pytest.mark.rule("C-17")
def test_address_of_an_invalid_pool_is_kept_with_an_event():
    w = frozen()
    assert (w.ips(), w.mark(), w.writes) == (["10.1.0.5"], "a", [])
    assert w.told() == [
        'Warning AddressFrozen Keeping ["10.1.0.5"] for "default/svc", which no valid address '
        "pool holds, until these address pools are valid: a"
    ]
    w.forget_history().rerun()
    assert (w.writes, w.events) == ([], [])


@pytest.mark.rule("C-17")
def test_frozen_service_without_annotation_is_not_written():
    assert frozen(from_pool=None).writes == []


@pytest.mark.rule("C-17")
def test_pool_that_becomes_invalid_freezes_its_addresses():
    w = World().set_pools(A, B).apply(make_service()).forget_history()
    w.set_pools(B, invalid=["a"]).wait_out_delay()
    assert (w.ips(), w.mark(), w.writes) == (["10.1.0.0"], "a", [])
    assert w.reasons() == ["AddressFrozen"]
    w.forget_history().set_pools(A, B).wait_out_delay()
    assert (w.ips(), w.mark(), w.writes, w.events) == (["10.1.0.0"], "a", [], [])


@pytest.mark.rule("C-17")
def test_mended_pool_without_the_address_clears_it():
    w = frozen().set_pools(B).wait_out_delay()
    assert (w.ips(), w.mark()) == (["10.2.0.0"], "b")


@pytest.mark.rule("C-17")
def test_frozen_address_counts_as_taken():
    w = frozen()
    w.put(make_service("late", status="10.1.0.5", from_pool="a"))
    w.run()
    assert w.ips("late") == ["10.2.0.0"]
    w.set_pools(make_pool("a", "10.1.0.5/32", auto_assign=False), B)
    w.apply(make_service("more", pool="a"))
    assert w.ips("more") == []


@pytest.mark.rule("C-17")
def test_frozen_address_is_released_when_the_type_changes():
    assert frozen().apply(make_service(load_balancer=False)).ips() == []


@pytest.mark.rule("C-17")
def test_frozen_address_is_shared_only_where_sharing_is_legal():
    w = World()
    for name, port in (("one", 80), ("two", 443), ("three", 80)):
        w.put(make_service(name, status="10.1.0.5", sharing="k", ports=[port], age=9 - port % 9))
    w.set_pools(B, invalid=["a"]).wait_out_delay()
    kept = [name for name in ("one", "two", "three") if w.ips(name) == ["10.1.0.5"]]
    assert len(kept) == 2
    assert "two" in kept


@pytest.mark.rule("C-17")
def test_invalid_pool_asked_for_by_name_gives_no_fallback():
    w = World().set_pools(B, invalid=["a"]).apply(make_service(pool="a"))
    assert w.ips() == []
    assert w.told() == [FAILED + f"the configuration of address pool a is invalid: {SEE_STATES}"]


@pytest.mark.rule("C-17")
def test_invalid_pool_takes_nothing_from_a_service_that_names_it():
    w = World().set_pools(B).apply(make_service(pool="a")).wait(2).forget_history()
    w.set_pools(B, invalid=["a"]).wait_out_delay()
    assert (w.ips(), w.writes) == (["10.2.0.0"], [])
    w.set_pools(A, B).wait_out_delay()
    assert w.ips() == ["10.1.0.0"]


@pytest.mark.rule("C-17")
def test_requested_ip_outside_an_invalid_named_pool_is_refused():
    w = World().set_pools(B, invalid=["a"]).apply(make_service(pool="a", ip="10.2.0.9"))
    assert w.ips() == []


@pytest.mark.rule("C-17")
def test_invalid_pool_gives_no_addresses():
    w = World().set_pools(invalid=["a"]).apply(make_service(), make_service("ip", ip="10.1.0.5"))
    assert w.told() == [
        FAILED + f"no available IPs; a: its configuration is invalid ({SEE_STATES})"
    ]
    assert w.ips("ip") == []


@pytest.mark.rule("C-17")
def test_buggy_address_of_a_valid_pool_is_not_frozen():
    w = World().set_pools(A).apply(make_service()).forget_history()
    w.set_pools(make_pool("a", "10.1.0.0/24", avoid_buggy_ips=True), invalid=["z"]).wait_out_delay()
    assert w.ips() == ["10.1.0.1"]


def test_changed_pool_is_looked_at_by_its_own_services_only():
    w = World().set_pools(A, B)
    w.apply(make_service("one", pool="a"), make_service("two", pool="b")).forget_history()
    w.set_pools(make_pool("a", "10.1.0.0/16"), B).wait_out_delay()
    assert w.passes == [make_key("one")]
    assert w.writes == []
