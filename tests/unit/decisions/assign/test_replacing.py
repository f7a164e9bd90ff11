"""An automatically assigned address that another host uses is replaced."""

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World
from tests.unit.decisions.assign.used_addresses import FIRST, PRINTER, SECOND, report

from ferrolb.decisions.assign.replacing import MAX_REPLACEMENTS
from ferrolb.model import IPFamilyPolicy

pytestmark = pytest.mark.rule("C-74")

LAN, SINGLE = make_pool("lan", "10.0.0.0/24", "fd00::/64"), make_pool("lan", f"{FIRST}/32")


def world(*pools) -> World:
    return World().set_pools(*pools or [LAN])


def test_the_service_gets_another_address_and_later_ones_avoid_it():
    w = report(world().apply(make_service()).forget_history()).run()
    assert (w.ips(), w.reasons()) == ([SECOND], ["AddressReplaced", "IPAllocated"])
    assert f'02:00:00:00:00:bb, already uses "{FIRST}"' in w.told()[0]
    assert report(w, mac=None).apply(make_service("next")).ips("next") == ["10.0.0.2"]
    w.apply(make_service("asks", ip=FIRST))
    assert (w.ips("asks"), w.reasons("asks")) == ([FIRST], ["IPAllocated"])


@pytest.mark.parametrize(
    "history",
    [[{"ip": FIRST}], [{}, {"ip": FIRST}], [{"ip": FIRST}, {}], [{"status": [FIRST]}]],
    ids=["requested", "requested later", "requested earlier", "adopted"],
)
def test_an_address_that_was_not_chosen_automatically_stays(history):
    w = world()
    for fields in history:
        w.apply(make_service(**fields))
    assert report(w).rerun().ips() == [FIRST]


def test_without_a_free_address_it_stays_for_good():
    w = report(world(SINGLE).apply(make_service())).run()
    assert w.set_pools(LAN).rerun().ips() == [FIRST]


@pytest.mark.parametrize(("fields", "expected"), [({}, "10.9.0.0"), ({"pool": "lan"}, FIRST)])
def test_another_pool_is_used_unless_the_service_names_one(fields, expected):
    closed = make_pool("manual", "10.8.0.0/24", auto_assign=False)
    w = world(SINGLE, closed, make_pool("more", "10.9.0.0/24")).apply(make_service(**fields))
    assert report(w).run().rerun().ips() == [expected]


def test_the_address_of_the_other_family_stays():
    w = world().apply(
        make_service(cluster_ips=["10.96.0.1", "fd96::1"], policy=IPFamilyPolicy.REQUIRE_DUAL_STACK)
    )
    assert report(w).run().ips() == [SECOND, "fd00::"]
    assert report(w, "fd00::").run().ips() == [SECOND, "fd00::1"]


def test_services_that_share_the_address_move_together():
    w = world().apply(*(make_service(f"s{n}", sharing="k", ports=[n]) for n in (1, 2)))
    report(w).run()
    assert w.ips("s1") == w.ips("s2") == [SECOND]


@pytest.mark.parametrize(("mac", "expected"), [(PRINTER, SECOND), (None, FIRST)])
def test_a_failed_write_is_repeated_only_while_the_report_stands(mac, expected):
    w = report(world().apply(make_service()))
    for _ in range(2 * MAX_REPLACEMENTS):
        w.step(make_key("svc"), is_lost=True)
    assert report(w, mac=mac).run().ips() == [expected]


def test_a_host_that_answers_for_everything_causes_few_writes():
    w = world().apply(make_service()).forget_history()
    for _ in range(50):
        report(w, w.ips()[0]).run()
    assert len(w.writes) == MAX_REPLACEMENTS
