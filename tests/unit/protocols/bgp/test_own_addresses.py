"""Which of a node's addresses become next hops and the router ID."""

from ipaddress import ip_address, ip_interface

import pytest
from tests.support.bgp_peers import V4, V6, node

from ferrolb.protocols.bgp import next_hops, node_identifier, rank_addresses, unnumbered_next_hops


@pytest.mark.rule("B-114")
@pytest.mark.parametrize(
    ("local", "preferred", "of_node", "four", "six"),
    [
        ("10.0.0.1", "fd00::9/64 fd00::1/64", "fd00::1", "10.0.0.1", "fd00::1"),
        ("10.0.0.1", "fd00::9/128 fd00::1/64", "", "10.0.0.1", "fd00::1"),
        ("10.0.0.1", "fd00::1/64 fd00::9/128", "fd00::9", "10.0.0.1", "fd00::9"),
        ("10.0.0.1", "fe80::1/64 fd00::2/64 fd00::1/64", "fd07::1", "10.0.0.1", "fd00::2"),
        ("10.0.0.1", "10.0.0.2/24 fd00::1/128", "10.0.0.2", "10.0.0.1", "fd00::1"),
        ("fd00::1", "10.0.0.9/32 10.0.0.1/24 fd00::2/64 fd00::1/64", "", "10.0.0.1", "fd00::1"),
        ("fd00::9", "fd00::9/64 fd00::1/64", "fd00::1", "fd00::1", "fd00::1"),
        ("fd00::1", "fd07::1/64 fd00::1/64", "fd07::1", "fd00::1", "fd00::1"),
        # the connection's address is temporary or deprecated
        ("fd00::abc", "fd00::1/64", "", "fd00::1", "fd00::1"),
        ("fd00::abc", "fd07::1/64", "", "fd00::abc", "fd00::abc"),
    ],
)
def test_next_hops(local, preferred, of_node, four, six):
    local, of_node = ip_address(local), [ip_address(one) for one in of_node.split()]
    ranked = rank_addresses(local, map(ip_interface, preferred.split()), of_node=of_node)
    assert next_hops(local, ranked) == {V4: ip_address(four), V6: ip_address(six)}


def test_the_router_id_is_the_first_ipv4_host_address_of_the_node():
    addresses = map(ip_address, ("fd00::1", "127.0.0.1", "10.0.0.1", "10.0.0.2"))
    assert str(node_identifier("node2", addresses)) == "10.0.0.1"


def test_a_router_id_from_the_name_is_a_host_address_of_its_own():
    found = {node_identifier(f"node{number}", ()) for number in range(5000)}
    assert len(found) == 5000
    assert {one.packed[0] for one in found} == set(range(1, 224)) - {127}


@pytest.mark.parametrize(
    ("local", "beside", "hops"),
    [
        ("fe80::1", ["10.0.0.1", "fd00::1"], {4: "fe80::1", 6: "fe80::1"}),
        ("10.0.0.1", ["fe80::1", "fd00::1"], {4: "10.0.0.1", 6: "fd00::1"}),
        ("10.0.0.1", ["fd00::2", "fd00::1"], {4: "10.0.0.1", 6: "fd00::2"}),
        ("10.0.0.1", ["10.0.0.5"], {4: "10.0.0.1"}),
    ],
)
def test_the_next_hops_of_a_session_on_an_interface(local, beside, hops):
    found = unnumbered_next_hops(ip_address(local), map(ip_address, beside))
    assert {family.version: str(ip) for family, ip in found.items()} == hops


def test_a_session_without_ipv4_has_the_nodes_latest_id():
    peer, latest = node(router_id=None), ip_address("192.0.2.7")
    peer.set_node_id(latest)
    [dial] = peer.start(now=0)
    peer.on_connected(dial.connection, {V6: ip_address("fd00::1")}, now=0)
    assert latest.packed in peer.data_to_send(dial.connection, now=0)
