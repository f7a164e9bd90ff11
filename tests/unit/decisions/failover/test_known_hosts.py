"""Which known hosts are witnesses, and that none gets lasting ARP probes from 0.0.0.0."""

from dataclasses import replace

import pytest
from tests.support.frames import CLIENT_IP
from tests.support.ownership_world import Setup, World, started

from ferrolb.protocols.arp_ndp import decode_arp


class Vlan(World):
    """Nodes of which only the `numbered` have an address on the VLAN. Its only client has left."""

    def __init__(self, *, numbered=()):
        setup = Setup(nodes=2, addresses=1, is_local=False, has_gateway=False, has_second_card=True)
        super().__init__(setup)
        self.conflicts = 0
        for name in self.nodes.keys() - numbered:
            self.nodes[name].port = replace(self.nodes[name].port, addresses=())
        self.start()
        [self.ip] = self.addresses
        self.owner = self.nodes[self.answers(self.ip).pop()]
        self.run(5)
        del self.hosts[CLIENT_IP]

    def probe(self, node, sent, mac):
        self.conflicts += sent.ip == CLIENT_IP and not any(decode_arp(sent.frame).sender_ip)
        super().probe(node, sent, mac)

    def lasting_conflicts(self):
        self.run(4)
        self.conflicts = 0
        self.run(12)
        return self.conflicts


@pytest.mark.parametrize("numbered", [(), ("n1",)], ids=["for itself", "as a control"])
def test_the_forwarding_check_sends_no_probe(numbered):
    world = Vlan(numbered=numbered)
    world.run(15)
    assert world.conflicts == 0


def test_a_returned_interface_stops_probing_and_serves_once_a_client_asks():
    world = Vlan()
    world.strike(world.owner, "no_carrier", 1.0)
    assert world.lasting_conflicts() == 0
    world.answers(world.ip)
    world.run(1)
    assert world.answers(world.ip) == {world.owner.name}


def test_a_takeover_stops_probing_and_asks_a_client_that_is_back():
    world = Vlan()
    world.strike(world.owner, "down")
    assert world.lasting_conflicts() == 0
    [machine] = (each.machine for each in world.processes)
    assert machine.services.describe(world.services[0].key)[0] == "provisional"
    world.answers(world.ip)
    world.run(2)
    assert machine.services.describe(world.services[0].key)[0] == "owning"


def test_a_returned_interface_waits_for_its_gateway_although_a_node_answers():
    world, ip, (owner, other) = started(nodes=2, has_second_card=True)
    world.no_gateway.add("off")
    world.strike(owner, "no_carrier", 1.0)
    world.run(3)
    assert world.announcers(ip) == [other.name]
