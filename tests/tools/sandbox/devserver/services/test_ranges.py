"""Cluster IP and node port ranges."""

from ipaddress import ip_address, ip_network

from ferrolb.sandbox.devserver.services.ranges import (
    AddressRange,
    PortRange,
)


def test_every_address_is_given_once():
    addresses = AddressRange(ip_network("10.0.0.0/27"))
    given = []
    while (picked := addresses.pick()) is not None:
        addresses.add(picked)
        given.append(picked)
    assert sorted(given) == list(ip_network("10.0.0.0/27").hosts())
    assert given[0] == ip_address("10.0.0.17"), "the first 16 are left to explicit requests"


def test_ports_are_given_around_those_taken_and_excluded():
    ports = PortRange(range(30000, 30004))
    ports.add(30000)
    ports.add(80)
    assert ports.problem(30000) == "provided port is already allocated"
    assert ports.pick(frozenset({30001})) == 30002
    assert ports.pick(frozenset({30001, 30002, 30003})) is None
    ports.discard(30000)
    ports.discard(80)
    assert ports.pick(frozenset({30001, 30002, 30003})) == 30000
