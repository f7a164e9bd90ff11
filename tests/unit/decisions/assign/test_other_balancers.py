"""Another load balancer's address stays in the status until there is a replacement."""

from dataclasses import replace

import pytest
from tests.support.announcing import ad, leader, make_view
from tests.support.builders import make_key, make_pool, make_service
from tests.support.world import World

from ferrolb.model import IPFamilyPolicy

pytestmark = pytest.mark.rule("C-73")

THEIRS = "192.168.3.5"
LAN = make_pool("lan", "10.0.0.0/28")
MANUAL = make_pool("lan", "10.0.0.0/28", auto_assign=False)
RESERVED = make_pool("lan", f"{THEIRS}/32", namespaces=["other"])


def world(*pools, invalid=()) -> World:
    return World().set_pools(LAN).set_pools(*pools, invalid=invalid)


@pytest.mark.parametrize("invalid", [(), ("broken",)])
@pytest.mark.parametrize("pools", [[], [MANUAL], [RESERVED], [make_pool("six", "fd00::/64")]])
@pytest.mark.parametrize("status", [[THEIRS], [THEIRS, "192.168.3.6", "192.168.3.7"]])
def test_it_stays_until_a_pool_is_for_the_service(pools, invalid, status):
    """Two Services, as ServiceLB of k3s writes the addresses of the nodes into all of them."""
    w = world(*pools, invalid=invalid).apply(*(make_service(n, status=status) for n in "ab"))
    w.wait(60).restart().wait(60)
    assert w.writes == []
    assert "ClearAssignment" not in w.reasons("a") + w.reasons("b")
    w.set_pools(LAN).wait(5)
    assert sorted(w.ips("a") + w.ips("b")) == ["10.0.0.0", "10.0.0.1"]


@pytest.mark.parametrize("requested", [THEIRS, "0.0.0.0", "nonsense"])  # noqa: S104
def test_a_request_that_cannot_be_served_removes_nothing(requested):
    w = world(LAN).apply(make_service(status=[THEIRS], ip=requested)).wait(60)
    assert w.writes == []


def test_a_host_name_stays():
    assert world(MANUAL).apply(make_service(hostnames=["lb.example.org"])).writes == []


def test_it_is_replaced_when_a_full_pool_has_room():
    w = world(make_pool("lan", "10.0.0.0/32")).apply(make_service("first"))
    assert w.apply(make_service(status=[THEIRS])).ips() == [THEIRS]
    assert w.delete("first").ips() == ["10.0.0.0"]


def test_it_is_not_assigned_to_another_service():
    w = world(RESERVED).apply(make_service(status=[THEIRS])).apply(make_service("other/web"))
    assert w.ips("other/web") == []


def test_a_copy_of_an_address_that_we_assigned_is_removed():
    w = world(RESERVED).apply(make_service("other/web")).apply(make_service(status=[THEIRS]))
    assert (w.ips("other/web"), w.ips()) == ([THEIRS], [])


def test_our_address_is_removed_even_without_the_annotation():
    w = world(LAN).apply(make_service())
    key = make_key("svc")
    w.services[key] = replace(w.services[key], annotations={})
    assert w.set_pools().wait(5).ips() == []


def test_speakers_do_not_announce_it_from_a_pool_for_others():
    view = make_view(ad(), pools=[RESERVED])
    assert leader(view, make_service(status=THEIRS)) is None
    assert leader(view, make_service(status=THEIRS, from_pool="lan"))
    assert leader(view, make_service("other/web", status=THEIRS))


def test_foreign_status_is_cleared_once_another_service_holds_its_address_validly():
    w = World().set_pools(make_pool("a", "10.0.0.0/30", auto_assign=False))
    pair = {"cluster_ips": "10.96.0.1,fd00::1", "policy": IPFamilyPolicy.PREFER_DUAL_STACK}
    w.apply(make_service("a", **pair), make_service("b"))
    w.foreign_write("a", "10.9.0.1", "2001:db8::").foreign_write("b", "2001:db8::").restart()
    w.set_pools(make_pool("b", "2001:db8::/127", auto_assign=False)).wait_out_delay()
    assert (w.ips("a"), w.ips("b")) == (["2001:db8::"], [])
