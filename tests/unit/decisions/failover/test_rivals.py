"""An owner's probes for its own addresses: what they find, and what they cost."""

from unittest.mock import patch

import pytest
from tests.support.ownership import process
from tests.support.ownership_world import Network, add_service, started

from ferrolb.decisions.failover import Probe

INSPECTION_LIMIT = 15
"""A switch with ARP inspection disables a port that sends more frames in a second."""


def probes_within(world, seconds):
    world.actions = []
    world.run(seconds)
    probes = (each for each in world.actions if isinstance(each, Probe) and each.mac is None)
    return [each for each in probes if each.ip in world.addresses]


def return_without_gossip(world, node, *, after_s=8):
    """Cut a node off until its successors' announcements have ended."""
    world.strike(node, "cut", after_s)
    world.strike(node, "no_gossip")
    world.run(after_s - 0.001)
    assert any(len(world.announcers(ip)) > 1 for ip in world.addresses)
    world.moves.clear()


def is_settled(world):
    return all(world.announcers(ip) == [world.cache[ip]] for ip in world.addresses)


def test_a_complete_cluster_sends_no_probe():
    world, _, _ = started()
    assert probes_within(world, 10) == []


def test_a_speaker_that_says_goodbye_causes_no_probe():
    world, _, (_, other, _) = started(addresses=1)
    world.restart_speaker(other, 20)
    assert probes_within(world, 19) == []


def test_the_probes_for_a_node_that_is_off_become_rarer_and_end_with_its_pod():
    world, _, (owner, other) = started(nodes=2, addresses=1)
    world.strike(other, "down")
    counts = [len(probes_within(world, 60)) for _ in range(3)]
    assert 30 > counts[0] > counts[1] > counts[2] > 0
    owner.process.deliver(owner.process.machine.on_listed, {owner.name})
    assert probes_within(world, 60) == []


def test_many_owners_share_two_probes_a_second():
    world, _, (*_, last) = started(nodes=7, addresses=12)
    world.strike(last, "down")
    world.run(10)
    assert len({*world.cache.values()}) > 4
    assert 0 < len(probes_within(world, 10)) <= 22


@pytest.mark.parametrize("network", [Network.PLAIN, Network.SUPPRESSING])
@pytest.mark.parametrize("addresses", [3, 30])
def test_the_former_owner_gives_way_without_tripping_arp_inspection(network, addresses):
    """A periodic announcement would begin an ordinary dispute, with more frames and a move."""
    with patch.object(process, "DEFAULT_REFRESH_S", 0):
        world, _, (owner, _) = started(nodes=2, addresses=addresses, network=network)
    return_without_gossip(world, owner)
    for node in world.nodes.values():
        node.most_arp = 0
    world.run(20)
    assert is_settled(world)
    assert world.moves == []
    assert max(node.most_arp for node in world.nodes.values()) <= INSPECTION_LIMIT


def test_a_rival_is_asked_also_for_an_address_that_the_switch_knows_on_this_node():
    world, ip, (owner, _) = started(nodes=2, addresses=6, network=Network.SUPPRESSING)
    return_without_gossip(world, owner)
    world.cache[ip] = owner.name
    world.run(12)
    assert len(world.announcers(ip)) == 1


@pytest.mark.parametrize("network", [Network.PLAIN, Network.SUPPRESSING])
def test_a_rival_is_found_for_an_ipv6_address(network):
    world, _, _ = started(nodes=2, addresses=1, network=network)
    (ip,) = add_service(world, "fd00::7")
    world.run(7)
    return_without_gossip(world, world.nodes[world.cache[ip]])
    world.run(8)
    assert is_settled(world)


def test_a_node_that_was_cut_off_for_long_probes_when_it_reaches_the_api_server_again():
    world, _, (owner, _) = started(nodes=2, addresses=1)
    return_without_gossip(world, owner, after_s=400)
    world.run(12)
    assert is_settled(world)


@pytest.mark.parametrize("older", ["former owner", "successor"])
def test_one_speaker_settles_it_if_the_other_is_older_and_sends_no_probes(older):
    world, _, nodes = started(nodes=2, addresses=3)
    machine = nodes[older == "successor"].process.machine
    with patch.object(machine.services, "check_held"):
        return_without_gossip(world, nodes[0])
        world.run(20)
    assert is_settled(world)


def test_a_node_that_receives_nothing_draws_no_client_by_its_probes():
    world, ip, (owner, successor, _) = started(addresses=1)
    world.strike(owner, "deaf")
    world.run(2)
    world.moves.clear()
    assert probes_within(world, 20)
    assert (world.cache[ip], world.moves) == (successor.name, [])
