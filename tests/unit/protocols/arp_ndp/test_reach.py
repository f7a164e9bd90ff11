"""Which addresses a node reports as unserved when an interface or a socket fails."""

from dataclasses import replace
from ipaddress import ip_address, ip_network

import pytest
from tests.support.frames import interface_of

from ferrolb.model import ClosedSocket, InterfaceRule
from ferrolb.protocols.arp_ndp import Reach, segment_of

V4, V6, UNPOOLED = "10.0.0.0/24", "fd00::/64", "192.168.0.0/24"
IP = ip_address("10.0.0.9")


def card(number, *subnets):
    return replace(interface_of(1, number + 1), subnets=frozenset(map(ip_network, subnets)))


def follow(reach, *working, down=(), closed=()):
    reach.follow(
        working,
        down={each.name: each.subnets for each in down},
        existing={each.name for each in (*working, *down)},
        closed=[ClosedSocket("eth0", version, "denied") for version in closed],
    )
    return reach


def failures(reach):
    return reach.failed(lambda network: network != ip_network(UNPOOLED))


def unserved(reach):
    return {each.name: [*map(str, each.networks)] for each in failures(reach)}


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_lost_interface_costs_its_pooled_subnets_until_it_is_back(is_deleted):
    lan = card(0, V6, V4, UNPOOLED)
    reach = follow(follow(Reach(), lan), down=[] if is_deleted else [lan])
    assert unserved(reach) == {"eth0": [V4, V6]}
    assert failures(reach)[0].segments == follow(reach, lan).segments()
    assert unserved(reach) == {}


def test_a_second_interface_in_the_subnet_makes_up_for_it():
    assert unserved(follow(Reach(), card(1, V4), down=[card(0, V4)])) == {}
    assert unserved(follow(Reach(), card(1, V6), down=[card(0, V4)])) == {"eth0": [V4]}


@pytest.mark.parametrize(("was_there", "lost"), [(False, {}), (True, {"eth0": [V4]})])
def test_so_does_a_new_interface_that_gets_its_requests(was_there, lost):
    reach = follow(Reach(), card(0, V4), *([card(1)] if was_there else []))
    follow(reach, card(1)).requested("eth1").add(IP.packed)
    assert unserved(reach) == lost


@pytest.mark.parametrize(
    ("hosts", "networks"),
    [([1, 2, 3, 8], ["1/32", "2/32", "3/32", "8/32"]), ([1, 2, 3, 8, 9], ["0/31", "2/31", "8/31"])],
)
def test_without_a_subnet_the_requested_addresses_count_as_at_most_four_networks(hosts, networks):
    reach = follow(Reach(), card(0))
    assert not reach.segments()
    reach.requested("eth0").update(ip_address(f"10.0.0.{host}").packed for host in hosts)
    assert reach.segments() == {segment_of("eth0")}
    assert unserved(follow(reach)) == {"eth0": [f"10.0.0.{each}" for each in networks]}


def test_a_request_is_forgotten_with_the_addresss_last_service():
    reach = Reach()
    for service in "ab":
        reach.watch(service, [IP])
    reach.requested("eth0").add(IP.packed)
    for service, left in ("a", {IP.packed}), ("b", set()):
        reach.watch(service, [])
        assert reach.requested("eth0") == set(reach.watched) == left


def test_the_latest_64_failures_are_remembered():
    reach = follow(Reach(), down=[card(number, V4) for number in range(65)])
    assert unserved(reach).keys() == {f"eth{number}" for number in range(1, 65)}


@pytest.mark.parametrize(("closed", "networks"), [([4], [V4]), ([6], [V6]), ([4, 6], [V4, V6])])
def test_a_refused_socket_costs_the_subnets_of_its_family(closed, networks):
    lan, other = card(0, V4, V6), card(1, UNPOOLED)
    reach = follow(Reach(), lan, other, closed=closed)
    assert unserved(reach) == {"eth0": networks}
    assert failures(reach)[0].lacks_ndp == (closed == [6])
    assert (reach.has_no_socket(lan), reach.has_no_socket(other)) == (closed == [4, 6], False)


def test_a_refused_socket_is_named_for_the_addresses_that_depend_on_it():
    reach = follow(Reach(), card(0, V4, V6), card(1), closed=[4])
    refused, outside = ClosedSocket("eth0", 4, "denied"), ip_address("10.9.9.9")
    assert unserved(reach) == {"eth0": ["0.0.0.0/0"]}
    assert reach.missing_socket(IP, InterfaceRule()) == refused
    assert reach.missing_socket(ip_address("fd00::9"), InterfaceRule()) is None
    assert reach.missing_socket(outside, InterfaceRule()) is None
    assert reach.missing_socket(outside, InterfaceRule(frozenset({"eth0"}))) == refused
