"""A node that has an address of a Service on an interface reports it, as long as it lasts."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.support.announcing_speaker import IP, NODE, AnnouncingSpeaker, view

from ferrolb.decisions.announce import Sharers
from ferrolb.model import MacAddress
from ferrolb.platform.net import KernelInterface
from ferrolb.protocols.arp_ndp import Interface
from ferrolb.speaker.layer2.leftovers import MAX_REPORTED, LeftoverAddresses

MAC = MacAddress(bytes.fromhex("020000000001"))
ETH0 = Interface(index=2, name="eth0", mac=MAC, link_local=None, has_arp=True, has_ndp=True)


class Node:
    """A speaker's caches, and the interfaces of its node."""

    def __init__(self):
        self.speaker = AnnouncingSpeaker()
        self.arp_ignore = 0
        self.recorder = self.speaker.recorder
        self.leftovers = LeftoverAddresses(
            node=NODE,
            services=self.speaker.services,
            sharers=Sharers(self.speaker.endpoints.endpoints),
            recorder=self.recorder,
            arp_ignore=lambda _: self.arp_ignore,
        )
        self.leftovers.set_view(view(), own=frozenset())

    def look(self, *ips, name="eth0"):
        index = ETH0.index if name == ETH0.name else 9
        links = {index: KernelInterface(index=index, name=name, addresses=ips)}
        self.leftovers.set_interfaces(links, {ETH0.index: ETH0})
        asyncio.run(self.leftovers.look())

    def standing(self):
        return [one.note.message for one in self.recorder.held.values()]


@pytest.fixture
def node():
    return Node()


def test_event_names_node_interface_and_remedy_until_the_address_is_removed(node):
    node.look(IP, ip_address("198.51.100.1"))
    node.look(IP)
    [(subject, note)] = node.recorder.events
    assert (subject.name, note.type, note.reason) == ("web", "Warning", "addressClaimed")
    for part in ('"n1"', f'"{IP}"', '"eth0"', "remove it there"):
        assert part in note.message
    assert node.standing() == [note.message]
    node.look()
    assert node.standing() == []


def test_what_kube_proxy_keeps_is_reported_until_strict_arp_is_set(node):
    node.look(IP, name="kube-ipvs0")
    [message] = node.standing()
    assert "strictARP: true" in message
    assert "remove" not in message
    node.arp_ignore = 1
    node.look(IP, name="kube-ipvs0")
    assert node.standing() == []


def test_address_that_moves_to_another_interface_is_reported_anew(node):
    node.look(IP)
    node.look(IP, name="br0")
    [message] = node.standing()
    assert '"br0"' in message


def test_what_no_node_announces_by_layer_2_is_not_reported(node):
    node.leftovers.set_view(view(nodes=frozenset()), own=frozenset())
    node.look(IP)
    assert node.standing() == []


def test_service_that_was_given_the_nodes_own_address_is_not_reported(node):
    node.leftovers.set_view(view(), own=frozenset({str(IP)}))
    node.look(IP)
    assert node.standing() == []


def test_of_thousands_of_addresses_some_are_reported(node):
    ips = [IP + number for number in range(3 * MAX_REPORTED)]
    node.speaker.set_service(*map(str, ips))
    node.look(*ips)
    assert len(node.standing()) == MAX_REPORTED
