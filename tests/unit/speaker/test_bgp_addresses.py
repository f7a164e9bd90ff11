"""Which of a node's addresses a BGP session uses, and when it must start anew."""

from dataclasses import replace
from ipaddress import ip_address, ip_interface

import pytest

from ferrolb.model import BgpPeer
from ferrolb.platform.net import KernelInterface
from ferrolb.speaker.bgp.addresses import NodeAddresses
from ferrolb.speaker.bgp.router import settings_of


def node_with(text):
    own = ip_interface(text)
    interface = KernelInterface(
        index=1, name="eth0", addresses=(own.ip,), subnets=frozenset({own.network})
    )
    addresses = NodeAddresses("n1")
    addresses.set_interfaces({1: interface})
    return addresses


@pytest.mark.parametrize(
    ("local", "present", "is_replaced"),
    [
        ("10.1.0.1", "10.1.0.1/24", False),
        ("10.1.0.1", "10.1.0.2/24", True),
        ("10.1.0.1", "10.2.0.2/24", True),
        ("10.1.0.1", "10.3.0.2/24", False),
        ("127.0.0.1", "10.2.0.2/24", False),
        ("169.254.0.1", "10.2.0.2/24", False),
    ],
)
def test_only_an_address_in_its_own_or_the_routers_subnet_replaces_one(local, present, is_replaced):
    router = ip_address("10.2.0.254")
    assert node_with(present).is_replaced(ip_address(local), router=router) is is_replaced


@pytest.mark.parametrize(
    ("router", "local", "expected"),
    [
        ("10.1.0.254", "10.1.0.1", "fe80::1"),
        ("10.2.0.254", "10.2.0.1", "fe80::2"),
        ("10.2.0.254", "10.1.0.1", "None"),
        ("10.3.0.254", "10.1.0.1", "None"),
        ("10.1.0.254", "10.1.0.9", "None"),
    ],
)
def test_the_link_local_next_hop_is_of_the_link_that_both_ends_are_on(router, local, expected):
    addresses = NodeAddresses("n1")
    interfaces = {
        index: replace(
            node_with(f"10.{index}.0.1/24").interfaces[1], link_local=ip_address(f"fe80::{index}")
        )
        for index in (1, 2)
    }
    addresses.set_interfaces(interfaces)
    assert str(addresses.link_local_towards(ip_address(router), ip_address(local))) == expected


def test_the_router_id_is_not_an_external_address_that_nodes_may_share():
    addresses = node_with("10.1.0.1/24")
    addresses.set_of_node((ip_address("1.2.3.4"), ip_address("10.1.0.1")))
    assert str(addresses.identifier()) == "10.1.0.1"


def test_a_peers_times_are_limited_to_what_bgp_allows():
    times = {"hold_time_s": 10**6, "keepalive_time_s": 7, "connect_time_s": 0}
    settings = settings_of(
        BgpPeer(name="r", my_asn=1, peer_asn=2, address=ip_address("fd00::1"), **times)
    )
    assert [getattr(settings, name) for name in times] == [0xFFFF, 7, 1]
    assert settings.is_over_ipv6
