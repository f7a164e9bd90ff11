"""An interface loses its carrier, and gets it back."""

import pytest
from tests.support.frames import CLIENT_IP
from tests.support.ownership_world import TICK_S, Network, started, time_to_move


@pytest.mark.rule("L2")
@pytest.mark.parametrize(
    "setup",
    [{}, {"annotation": "failback=never"}, {"annotation": "spread"}, {"protocol": 0}],
    ids=str,
)
def test_an_address_leaves_a_failed_interface_after_the_failover_time(setup):
    world, ip, (owner, other) = started(nodes=2, has_second_card=True, **setup)
    world.strike(owner, "no_carrier")
    assert 0.3 <= time_to_move(world, ip, within_s=0.6) < 0.3 + TICK_S + 0.1
    assert world.announcers(ip) == [other.name]


def test_it_also_leaves_one_that_fails_while_the_speaker_is_absent():
    world, ip, (owner, _) = started(nodes=2, has_second_card=True)
    world.strike(owner, "stopped")
    world.run(2)
    world.strike(owner, "no_carrier")
    assert 0.3 <= time_to_move(world, ip, within_s=1) < 0.6


def test_it_stays_if_the_port_that_fails_is_that_of_the_successor():
    world, ip, (owner, other) = started(nodes=2, has_second_card=True)
    world.strike(owner, "stopped")
    world.run(2)
    world.strike(other, "cut", 3.0)
    world.run(6)
    assert (world.moves, world.answers(ip)) == ([], {owner.name})


def test_it_stays_if_the_successor_loses_its_only_port():
    world, ip, (owner, other) = started(nodes=2)
    world.strike(owner, "stopped")
    world.run(2)
    world.strike(other, "cut", 5.0)
    world.run(10)
    assert (world.moves, world.answers(ip)) == ([], {owner.name})


@pytest.mark.parametrize("cut_s", [0.0, 5.0])
@pytest.mark.parametrize("setup", [{"has_second_card": True}, {}], ids=str)
def test_it_leaves_an_owner_without_rules_once_the_successor_is_connected(setup, cut_s):
    world, ip, (owner, other) = started(nodes=2, **setup)
    world.strike(owner, "stopped")
    world.run(2)
    world.strike(owner, "no_rules")
    world.strike(other, "cut", cut_s)
    assert cut_s + 2.5 < time_to_move(world, ip, within_s=cut_s + 6) < cut_s + 6


def test_it_does_not_return_to_a_port_that_does_not_forward_yet():
    world, ip, (owner, other) = started(nodes=2, has_second_card=True, is_local=False)
    world.strike(owner, "no_carrier", 2.0)
    world.strike(owner, "cut", 30.0)
    world.run(29.9)
    assert world.announcers(ip) == [other.name]
    world.run(1.5)
    assert world.announcers(ip) == [world.cache[ip]] == [owner.name]


@pytest.mark.rule("L1")
@pytest.mark.parametrize("network", Network)
@pytest.mark.parametrize("away_s", [1.0, 15.0])
def test_a_former_owner_that_returns_neither_claims_nor_answers(away_s, network):
    world, ip, (owner, other) = started(nodes=2, annotation="failback=never", network=network)
    world.strike(owner, "no_carrier", away_s)
    world.run(away_s)
    world.moves.clear()
    request = world.request(ip, CLIENT_IP)
    world.run(8)
    assert (world.moves, request.answers) == ([], {other.name})
    assert world.announcers(ip) == [other.name]


def test_an_owner_answers_again_when_it_has_caught_up():
    world, ip, (owner, _) = started(nodes=2)
    world.strike(owner, "no_carrier", 0.1)
    world.run(0.2)
    assert (world.answers(ip), world.moves) == ({owner.name}, [])


def test_it_waits_two_seconds_for_the_records_of_speakers_that_are_gone():
    world, ip, (owner, other) = started(nodes=2)
    world.strike(other, "down")
    world.strike(owner, "no_carrier", 0.1)
    world.run(2.0)
    assert world.answers(ip) == set()
    world.run(0.2)
    assert world.answers(ip) == {owner.name}


def test_it_does_not_wait_for_a_client_that_is_gone_while_a_node_answers():
    world, ip, (owner, _) = started(nodes=2, has_gateway=False)
    world.request(ip, CLIENT_IP + 1)
    world.run(0.1)
    world.hosts.clear()
    world.strike(owner, "no_carrier", 0.1)
    world.run(0.3)
    assert world.answers(ip) == {owner.name}


@pytest.mark.parametrize("setup", [{"nodes": 1}, {"protocol": 0}], ids=str)
def test_without_records_to_wait_for_nothing_is_muted(setup):
    world, ip, (owner, *_) = started(**setup)
    world.hosts.clear()
    world.strike(owner, "no_carrier", 0.1)
    world.run(0.1)
    assert world.answers(ip) == {owner.name}
