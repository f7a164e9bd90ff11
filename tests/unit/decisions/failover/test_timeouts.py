"""When clients see an address move: the manual's timeouts, each neither sooner nor later."""

import pytest
from tests.support.frames import CLIENT_IP
from tests.support.ownership.firewall import Rule
from tests.support.ownership_world import add_service, started, time_to_move

from ferrolb.decisions.election import elect

SLACK_S = 0.2
"""For the API's delay and the probes before an announcement."""


def assert_changes_after(world, seconds, look):
    before = look()
    world.run(seconds - 0.01)
    assert look() == before
    world.run(SLACK_S)
    assert look() != before


@pytest.mark.parametrize(
    ("stale", "timeout_s", "heir"),
    [
        pytest.param([0], 0.5, 1, id="the owner does not hand over"),
        pytest.param([1], 2, 2, id="the successor does not take over"),
        pytest.param([1, 2], 4, 3, id="nor does the next"),
        pytest.param([1, 2, 3, 4], 6, 1, id="no node asks"),
    ],
)
def test_speakers_that_miss_the_loss_of_the_owners_pod_are_passed_over(stale, timeout_s, heir):
    world, ip, nodes = started(nodes=5, addresses=1)
    for place in stale:
        world.strike(nodes[place], "stale")
    world.strike(nodes[0], "no_endpoint")
    assert_changes_after(world, timeout_s, lambda: nodes[heir].name in world.announcers(ip))


@pytest.mark.parametrize(("stale", "timeout_s"), [(1, 4), (2, 6)])
def test_speakers_that_miss_a_new_address_are_passed_over(stale, timeout_s):
    world, _, _ = started(addresses=1)
    [ip] = add_service(world, "10.20.200.1")
    for name in elect(ip, world.nodes, scores={})[:stale]:
        world.strike(world.nodes[name], "stale")
    assert_changes_after(world, timeout_s, lambda: world.announcers(ip))


def test_an_elected_node_whose_gossip_port_is_silent_gets_ten_seconds_beyond_its_turn():
    world, _, _ = started(addresses=1)
    [ip] = add_service(world, "10.20.200.1")
    elected, *_ = elect(ip, world.nodes, scores={})
    world.firewall.rules.append(Rule("drop", "tcp", "all", elected))
    world.strike(world.nodes[elected], "stale")
    assert_changes_after(world, 2 + 10, lambda: world.announcers(ip))


def test_without_records_the_former_owner_answers_for_at_most_five_seconds():
    world, ip, (elected, owner, _) = started(addresses=1, protocol=0)
    world.strike(elected, "no_endpoint", 3.0)
    world.run(2.0)
    world.strike(elected, "stale")
    world.run(1.0)
    assert_changes_after(world, 5, lambda: owner.name in world.announcers(ip))


def test_a_node_without_a_witness_takes_over_when_a_client_has_asked_for_ten_seconds():
    world, ip, (owner, _) = started(nodes=2, addresses=1)
    world.no_gateway.add("off")
    world.strike(owner, "down")
    world.run(1)
    world.request(ip, CLIENT_IP)
    del world.hosts[CLIENT_IP]  # it answers no probe
    assert 10 <= 1 + time_to_move(world, ip, within_s=11) <= 10 + 0.3 + SLACK_S


def test_a_node_that_has_long_had_no_witness_takes_over_a_second_after_a_request():
    world, ip, (owner, _) = started(nodes=2, addresses=1)
    world.no_gateway.add("off")
    world.strike(owner, "down")
    world.run(12)
    world.request(ip, CLIENT_IP)
    del world.hosts[CLIENT_IP]
    assert_changes_after(world, 1, lambda: world.announcers(ip))


def test_one_of_two_nodes_without_a_gateway_keeps_the_failover_time():
    world, ip, (owner, _) = started(nodes=2, addresses=1, has_gateway=False)
    world.strike(owner, "down")
    assert 0.3 <= time_to_move(world, ip, within_s=1) <= 0.3 + SLACK_S
