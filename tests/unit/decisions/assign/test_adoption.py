"""Adoption after a lost connection, and addresses that two statuses show."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World

FIRST, SECOND, THIRD = "10.0.0.0", "10.0.0.1", "10.0.0.2"
LAN = make_pool("lan", "10.0.0.0/29")

pytestmark = pytest.mark.rule("K2")


def world() -> World:
    return World().set_pools(LAN)


def held(name: str, shown: str, **fields):
    return make_service(name, status=shown, from_pool="lan", **fields)


def listed(w: World, *services) -> World:
    """Let a list show exactly these Services."""
    before, w.services = w.services, {one.key: one for one in services}
    w.queue |= {key for key, one in w.services.items() if before.get(key) != one}
    w.queue = (w.queue | w.engine.adopt(services)) & w.services.keys()
    return w.forget_history()


def test_a_restored_service_keeps_the_address_that_a_lost_one_had():
    w = world().apply(make_service("lost"))
    listed(w, make_service("a-new"), held("restored", FIRST)).run()
    assert (w.ips("restored"), w.ips("a-new"), w.told("restored")) == ([FIRST], [SECOND], [])


def test_services_that_have_swapped_addresses_are_not_written():
    w = world().apply(make_service("a"), make_service("b"))
    assert listed(w, held("a", SECOND), held("b", FIRST)).run().wait(9).writes == []


@pytest.mark.parametrize(("restored", "expected"), [(FIRST, SECOND), (SECOND, FIRST)])
def test_a_service_that_is_pending_again_gets_its_address_unless_a_status_shows_it(
    restored, expected
):
    w = world().apply(make_service("a"))
    listed(w, make_service("a"), held("restored", restored)).run()
    assert (w.ips("a"), w.ips("restored")) == ([expected], [restored])


def test_a_service_that_is_pending_again_does_not_get_the_first_free_address():
    w = world().apply(make_service("a"), make_service("b")).delete("a")
    assert listed(w, make_service("b")).run().ips("b") == [SECOND]


def test_an_address_whose_write_may_still_land_is_given_to_no_other():
    w = world()
    w.put(make_service("z"))
    w.step(make_key("z"), is_lost=True)
    listed(w, make_service("a"), make_service("z")).run()
    assert (w.ips("z"), w.ips("a")) == ([FIRST], [SECOND])


def test_nobody_joins_an_address_on_terms_that_the_restore_has_undone():
    w = world().apply(make_service("z", sharing="k"))
    listed(w, make_service("a", sharing="k", ports=[81]), held("z", FIRST)).run().wait(9)
    assert (w.ips("z"), w.ips("a")) == ([FIRST], [SECOND])


def test_an_unchanged_cluster_costs_no_pass_and_keeps_what_is_remembered():
    w = world().apply(make_service("a"), make_service("b"), make_service("c")).delete("a", "b")
    assert listed(w, *w.services.values()).run().passes == []
    assert w.apply(make_service("b")).ips("b") == [SECOND]


def test_a_removal_that_was_decided_gets_no_second_delay():
    w = world().apply(make_service()).set_pools(make_pool("other", "10.9.0.0/29"))
    w.now += 5
    w.step(make_key("svc"), is_lost=True)
    assert listed(w, *w.services.values()).run().ips() == ["10.9.0.0"]


def test_an_address_that_was_being_removed_is_free_if_its_service_is_gone():
    w = world().apply(make_service("lost"))
    w.put(make_service("lost", ip="4.3.2.1"))
    w.step(make_key("lost"), is_lost=True)
    assert listed(w, held("restored", FIRST)).run().wait(9).writes == []


@pytest.mark.parametrize("cause", ["list", "write", "start"])
@pytest.mark.parametrize("fields", [{}, {"ip": FIRST}, {"sharing": "k"}, {"ips": "junk"}], ids=str)
def test_a_duplicate_is_resolved_counted_and_reported(cause, fields):
    w = world().apply(make_service("keeps", age=10))
    twin = held("a-twin", FIRST, **fields)
    if cause == "list":
        listed(w, replace(twin, created=None), w.services[make_key("keeps")]).run()
    elif cause == "write":
        w.apply(twin)
    else:
        w.services[twin.key] = twin
        w.restart()
    assert w.ips("keeps") == [FIRST] != w.ips("a-twin")
    (told,) = (one for one in w.rerun().told("a-twin") if "DuplicateAddress" in one)
    assert told.startswith(f'Warning DuplicateAddress "{FIRST}" was also assigned to default/keeps')
    assert w.engine.duplicates_resolved == 1


def test_a_duplicate_is_reported_also_if_something_else_is_wrong_with_the_status():
    w = world().apply(make_service("keeps"), make_service("twin"))
    w.foreign_write("twin", FIRST, THIRD)
    assert (w.ips("twin"), "DuplicateAddress" in w.reasons("twin")) == ([SECOND], True)


CHANGES = st.lists(
    st.tuples(
        st.sampled_from("abcde"),
        st.sampled_from([None, "", FIRST, SECOND]),
        st.sampled_from([None, "k"]),
        st.sampled_from([80, 81]),
    ),
    max_size=8,
)


def change(w: World, changes) -> None:
    for name, ip, sharing, port in changes:
        if ip is not None:
            w.apply(make_service(name, ip=ip, sharing=sharing, ports=[port]))
        elif make_key(name) in w.services:
            w.delete(name)


@given(CHANGES, CHANGES)
def test_no_address_of_a_backup_changes_whatever_happened_after_it(before, after):
    w = world()
    change(w, before)
    backup = dict(w.wait(9).wait(9).services)
    change(w, after)
    listed(w, make_service("0-new"), *backup.values()).run().wait(9)
    for key, service in backup.items():
        if service.ingress:
            assert w.services[key].ingress == service.ingress
            assert w.services[make_key("0-new")].ingress != service.ingress
