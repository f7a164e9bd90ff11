"""Handovers, vetoes, and answers in an owner's name."""

import pytest
from tests.support.frames import CLIENT_IP, mac_of
from tests.support.ownership.fabric import Target
from tests.support.ownership_world import Network, started, time_to_move

from ferrolb.decisions.announce import Announce
from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.failover import NodeSilent, Probe


@pytest.mark.rule("L1", "C-22")
@pytest.mark.parametrize(
    ("protocol", "network"), [(0, Network.PLAIN), *((PROTOCOL, network) for network in Network)]
)
def test_a_former_owner_answers_until_the_new_one_does_and_stops_without_a_pass(protocol, network):
    world, ip, (owner, other) = started(nodes=2, protocol=protocol, network=network)
    world.strike(other, "paused", 0.5)
    world.strike(owner, "maintenance")
    for _ in range(6000):
        if other.name not in world.announcers(ip):
            assert world.announcers(ip) == [owner.name]
            world.run(0.0001)
    owner.process.hold_passes()
    world.run(0.001)
    assert world.announcers(ip) == [other.name]


@pytest.mark.rule("C-6", "W-17")
@pytest.mark.parametrize("sender", ["its speaker", "a switch", "another host"])
def test_only_its_speaker_has_a_veto_for_a_silent_node(sender):
    world, ip, (owner, other) = started(nodes=2)
    world.strike(owner, "cut")
    mac = mac_of(99) if sender == "another host" else owner.mac
    for _ in range(50):
        world.tell(other, ip, mac, is_answer=sender == "a switch")
        world.run(0.01)
    assert world.cache[ip] == (owner if sender == "its speaker" else other).name


def test_a_death_is_reported_with_the_time_of_the_first_lost_echo():
    world, _, (owner, _) = started(nodes=2, addresses=1)
    began, world.actions = world.now, []
    world.strike(owner, "down")
    world.run(1)
    [silent] = {action for action in world.actions if isinstance(action, NodeSilent)}
    assert silent.node == owner.name
    assert began <= silent.since <= began + 0.1


def test_only_the_owner_checks_an_address_for_other_hosts():
    world, ip, _ = started()
    world.actions = []
    for process in world.processes:
        process.deliver(process.machine.services.check_held, ip)
    world.run(2)
    assert [each for each in world.actions if isinstance(each, Probe)] == [Probe("eth0", ip, None)]


@pytest.mark.parametrize(("pause_s", "is_answered"), [(0.05, False), (0.9, True)])
def test_a_stand_in_answers_a_repeated_request_but_no_polling(pause_s, is_answered):
    world, ip, (owner, _) = started(nodes=2)
    world.strike(owner, "paused")
    assert world.answers(ip) == set()
    world.run(pause_s)
    request = world.request(ip, CLIENT_IP)
    world.run(0.2)
    assert request.answers == ({owner.name} if is_answered else set())


@pytest.mark.parametrize(("pause_s", "moves"), [(0.05, False), (1.0, True), (2.5, False)])
def test_only_a_client_that_retries_in_vain_ends_the_grace(pause_s, moves):
    world, ip, (owner, _) = started(nodes=2)
    world.strike(owner, "stopped")
    for _ in range(int(16 / pause_s)):
        world.run(pause_s)
        world.request(ip, CLIENT_IP)
    assert bool(world.moves) == moves


@pytest.mark.rule("C-12")
def test_a_speaker_that_stops_on_a_cordoned_node_hands_over_and_ends_at_once():
    world, ip, (owner, _) = started(nodes=2, network=Network.ISOLATED)
    world.strike(owner, "cordoned")
    world.run(0.05)  # until the watches bring it
    world.restart_speaker(owner, 60)
    assert time_to_move(world, ip, within_s=0.1) < 0.02
    assert owner.process is None


@pytest.mark.rule("C-22")
def test_an_address_returns_to_a_rebooted_node_only_with_its_service_proxy():
    world, ip, (owner, _) = started(nodes=2, is_local=False)
    world.strike(owner, "down", 1.0)
    world.run(1.0)
    world.moves.clear()
    assert 2.0 <= time_to_move(world, ip, within_s=3) < 2.1


@pytest.mark.rule("W-45")
def test_at_rest_two_nodes_send_ten_echoes_a_second_to_the_owner_alone():
    world, _, (owner, *_) = started(nodes=6, addresses=1)
    echoes, send = [], world.echo
    world.echo = lambda asker, echo: echoes.append(echo) or send(asker, echo)
    world.run(1)
    assert echoes == [Target(owner.name)] * 20


def test_a_node_without_a_carrier_takes_nothing_and_knows_that_it_is_cut_off():
    world, ip, (owner, *_) = started(annotation="address-count")
    world.strike(owner, "no_carrier")
    world.run(20)
    announced = [d for d in owner.process.decisions.values() if isinstance(d, Announce)]
    assert [(d.addresses, d.is_cut_off) for d in announced] == [((ip,), True)]


def test_a_speaker_that_cannot_stand_in_listens_for_the_clients_of_a_missing_owner():
    """A switch or card that filters multicast would else hide their NDP requests."""
    world, ip, (owner, other) = started(nodes=2, addresses=1)
    world.strike(owner, "stopped")
    world.strike(other, "stopped", 1.0)
    world.run(5)
    assert other.process.machine.services.overheard(world.services[0].key) == ((ip,), ("eth0",))
