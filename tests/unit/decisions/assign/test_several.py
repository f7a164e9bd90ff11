"""One Service with several addresses of a family."""

from dataclasses import replace

import pytest
from tests.support.builders import make_key, make_pool, make_service
from tests.support.pool_rules import several
from tests.support.world import World

from ferrolb.model import IPFamilyPolicy, MacAddress, NodeName, Reason, parse_address

DUAL = {"cluster_ips": "10.96.0.1,fd00::1", "policy": IPFamilyPolicy.REQUIRE_DUAL_STACK}


def world(*ranges):
    pool = make_pool("p", *(ranges or ["10.0.0.1-10.0.0.20"]))
    return World().set_pools(pool)


def at(*ends):
    return [f"10.0.0.{end}" for end in ends]


def test_raising_keeps_and_lowering_removes_the_newest_also_after_a_restart():
    w = world().apply(make_service("first"), make_service()).delete("first")
    assert w.apply(several(count=3)).ips() == at(2, 1, 3)
    assert w.restart().apply(several(count=2)).ips() == at(2, 1)
    assert w.told()[-1] == 'Normal IPReleased Released IP ["10.0.0.3"]'
    w.put(make_service())
    assert w.restart().ips() == at(2)
    assert not [one for one in w.told() if one.startswith("Warning")]


def test_each_family_gets_the_count_and_a_dropped_family_takes_only_its_own():
    w = world("10.0.0.1-10.0.0.9", "2001:db8::1-2001:db8::9").apply(several(count=2, **DUAL))
    assert w.ips() == [*at(1, 2), "2001:db8::1", "2001:db8::2"]
    assert w.apply(several(count=2)).ips() == at(1, 2)


@pytest.mark.parametrize(
    "text", ["10.0.0.7,10.0.0.5", " 10.0.0.7 ; 10.0.0.5,", "10.0.0.7\n10.0.0.5\n10.0.0.7"]
)
def test_listed_addresses_are_given(text):
    assert world().apply(several(addresses=text)).ips() == at(7, 5)


def test_changing_the_list_keeps_what_stays_on_it():
    w = world().apply(several(addresses="10.0.0.5,10.0.0.6"))
    assert w.apply(several(addresses="10.0.0.9,10.0.0.6")).ips() == at(6, 9)


def test_a_listed_address_of_a_family_that_the_service_lacks_is_not_added():
    w = world("10.0.0.1-10.0.0.9", "2001:db8::/126").apply(several(count=2))
    assert w.apply(several(addresses="10.0.0.1,10.0.0.2,2001:db8::1")).ips() == at(1, 2)
    assert w.last().verdict.shortfall.reason is Reason.FAMILY_MISMATCH


def test_a_service_joins_shared_addresses_once_their_holder_is_out_of_doubt():
    w = world().apply(several(count=3, sharing="k")).set_pools(make_pool("p", "10.0.0.1-10.0.0.2"))
    w.apply(several("second", addresses="10.0.0.1,10.0.0.2", sharing="k", ports=[81]))
    assert w.wait(5).ips("second") == at(1, 2)


def test_the_count_fills_up_what_is_named():
    assert world().apply(several(count=3, ips="10.0.0.2")).ips() == at(2, 1, 3)


def test_a_taken_address_is_reported_and_given_once_it_is_free():
    w = world().apply(make_service("other")).apply(several(addresses="10.0.0.1,10.0.0.2"))
    assert w.ips() == at(2)
    assert "AddressesMissing" in w.told()[-1]
    assert "default/other has this address" in w.told()[-1]
    assert w.delete("other").ips() == at(2, 1)


def test_a_full_pool_gives_what_it_has_and_the_rest_later():
    w = world("10.0.0.1-10.0.0.3").apply(make_service("other")).apply(several(count=3))
    assert w.last().verdict.shortfall.reason is Reason.NO_FREE_ADDRESS
    assert w.delete("other").ips() == at(2, 3, 1)


def test_a_pool_with_room_for_all_is_preferred():
    w = World().set_pools(make_pool("a", "10.0.0.0/31"), make_pool("b", "10.0.1.0/30"))
    assert w.apply(several(count=3)).mark() == "b"


def test_a_shrinking_pool_replaces_only_the_address_that_it_lost():
    w = world().apply(several(count=3)).set_pools(make_pool("p", "10.0.0.2-10.0.0.9"))
    assert w.ips() == at(1, 2, 3)
    assert w.wait(5).ips() == at(2, 3, 4)


def test_a_recreated_service_gets_its_addresses_back():
    w = world().apply(make_service("first"), several(count=2)).delete("first", "svc")
    assert w.apply(several(count=2)).ips() == at(2, 3)


def test_two_services_share_all_their_addresses():
    w = world().apply(
        *(several(p, count=2, sharing="k", ports=[f"{p}/53"]) for p in ("TCP", "UDP"))
    )
    assert w.ips("TCP") == w.ips("UDP") == at(1, 2)


def test_an_address_that_a_host_uses_is_replaced_alone():
    w = world().apply(several(count=3))
    w.queue |= w.engine.set_host(parse_address("10.0.0.2"), MacAddress(bytes(6)))
    assert w.run().ips() == at(1, 3, 4)


@pytest.mark.parametrize(
    ("fields", "remedy"),
    [
        *(({"count": bad}, "from 1 to 16") for bad in ("0", "17", "-1", "three", "", "2.5")),
        ({"addresses": "10.0.0.1-10.0.0.3"}, "list each address by itself"),
        ({"addresses": "10.0.0.1,10.0.0.256"}, '"10.0.0.256"'),
        ({"addresses": ",".join(at(*range(1, 18)))}, "limit of 16"),
        ({"addresses": "10.0.0.1,10.0.0.2", "count": 1}, "raise the count to 2"),
        ({"addresses": "10.0.0.1", "ip": "10.0.0.1"}, "remove spec.loadBalancerIP"),
    ],
)
def test_an_unreadable_request_changes_nothing(fields, remedy):
    w = world().apply(several(count=3)).apply(several(**fields), several("new", **fields))
    assert (w.restart().wait(5).ips(), w.ips("new")) == (at(1, 2, 3), [])
    assert remedy in w.told()[-1]
    assert remedy in w.told("new")[-1]


def test_older_speakers_prevent_further_addresses_and_take_none_away():
    w = world().apply(several("before", count=2))
    w.engine.set_older_speakers([NodeName("n2")])
    w.apply(several(count=2)).rerun()
    assert (w.ips("before"), w.ips()) == (at(1, 2), at(3))
    assert 'the speakers on "n2"' in w.told()[-1]
    assert w.engine.set_older_speakers([]) == {make_key("svc")}
    assert w.rerun().ips() == at(3, 4)


@pytest.mark.parametrize("name", ["ferrolb.io/adress-count", "metallb.io/address-count"])
def test_a_misspelt_count_is_pointed_out(name):
    w = world().apply(replace(make_service(), unknown_annotations=(name,)))
    assert w.told()[-1].endswith("write ferrolb.io/address-count")
