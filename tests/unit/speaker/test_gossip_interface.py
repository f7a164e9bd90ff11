"""When the gossip's interface counts as failed for lack of an address."""

from ipaddress import ip_address, ip_interface

import pytest

from ferrolb.platform.net import KernelInterface
from ferrolb.speaker.members.gossip_interface import GossipInterface

OWN = "192.0.2.11/24"
IP = ip_address("192.0.2.11")


def link(index, *addresses):
    parsed = [*map(ip_interface, addresses)]
    subnets = frozenset(one.network for one in parsed if one.network.num_addresses > 1)
    ips = tuple(one.ip for one in parsed)
    return KernelInterface(index=index, name=f"eth{index}", addresses=ips, subnets=subnets)


@pytest.mark.parametrize(
    ("links", "failed"),
    [
        pytest.param([link(1)], "eth1", id="no address"),
        pytest.param([link(1, "2001:db8::11/64")], "eth1", id="only the other family"),
        pytest.param([link(1, "192.0.2.100/32")], "eth1", id="only a floating address"),
        pytest.param([link(1), link(2, "10.244.1.1/24")], "eth1", id="only the Pods' bridge"),
        pytest.param([link(1, "192.0.2.12/24")], None, id="another address"),
        pytest.param([link(1), link(2, OWN)], None, id="moved to another interface"),
        pytest.param([link(2)], None, id="deleted"),
    ],
)
def test_what_remains_of_the_interface_decides(links, failed):
    interface = GossipInterface()
    assert interface.unaddressed([link(1, OWN)], IP) is None
    assert interface.unaddressed(links, IP) == failed
    assert interface.unaddressed([link(1, OWN)], IP) is None


def test_an_address_that_no_interface_ever_had_fails_none():
    assert GossipInterface().unaddressed([link(1)], IP) is None
