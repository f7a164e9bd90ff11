"""Who answers after Services come and go, after a dispute, and when a Pod ends."""

from collections import Counter
from dataclasses import replace

import pytest
from tests.support.ownership_world import Setup, World, add_service, started

from ferrolb.decisions.announce import Sharers
from ferrolb.decisions.election import elect


@pytest.mark.parametrize(("pause_s", "is_remembered"), [(1.8, True), (2.2, False)])
def test_a_service_that_is_back_within_two_seconds_keeps_its_node(pause_s, is_remembered):
    world, ip, (elected, other) = started(nodes=2, addresses=1, annotation="failback=never")
    world.strike(elected, "maintenance", 1.0)
    world.run(2)
    for services, seconds in ([], pause_s), (world.services, 3):
        world.services = services
        world.on_api_changed()
        world.run(seconds)
    world.strike(elected, "stopped", 1.0)  # its next process needs the other's record
    world.run(4)
    owner = other if is_remembered else elected
    assert world.answers(ip) == {owner.name}
    assert [each.machine.records[ip].node for each in world.processes] == [owner.name] * 2


def test_speakers_that_never_met_leave_an_address_to_the_elected_one():
    class NoStatuses(dict):
        def __setitem__(self, ip, name):
            pass

    world = World(Setup(nodes=2))
    world.strike(world.nodes["n1"], "no_gossip")
    world.statuses = NoStatuses()
    world.start().run(15)
    for ip in world.addresses:
        assert world.announcers(ip) == [world.cache[ip]] == [elect(ip, world.nodes, scores={})[0]]


def test_an_owner_whose_terminating_pod_refuses_hands_over_at_once():
    world, ip, (owner, successor, _) = started(addresses=1)
    world.strike(owner, "terminating")
    world.run(1)
    assert world.answers(ip) == {owner.name}
    refusing = replace(world.api.endpoints, refusing=frozenset({owner.name}))
    api = replace(world.api, endpoints=refusing, sharers=Sharers(lambda _: refusing))
    owner.process.call(owner.process.on_api, api)
    world.run(0.01)
    assert world.answers(ip) == {successor.name}


def test_spread_gives_each_node_its_share_and_a_death_moves_only_that_nodes_addresses():
    world = World(Setup(annotation="spread", addresses=0)).start()
    for number in range(6):
        add_service(world, f"10.20.200.{number}")
    world.run(2)
    assert Counter(world.cache.values()) == {"n1": 2, "n2": 2, "n3": 2}
    world.moves.clear()
    world.strike(world.nodes["n1"], "down")
    world.run(1.5)
    assert (Counter(world.cache.values()), len(world.moves)) == ({"n2": 3, "n3": 3}, 2)


@pytest.mark.parametrize(
    ("annotation", "loads"), [("spread", [1, 5]), ("spread, failback=immediate", [3, 3])]
)
def test_a_late_node_gets_a_sibling_and_with_failback_its_share(annotation, loads):
    world = World(Setup(nodes=2, annotation=annotation, addresses=4))
    siblings = add_service(world, "10.20.200.1", "10.20.200.2")
    world.start(apart_s=5.0)
    assert len({world.cache[ip] for ip in siblings}) == 2
    assert sorted(Counter(world.cache.values()).values()) == loads


@pytest.mark.parametrize(
    ("faults", "after_s", "state", "why"),
    [
        ([], 0, "standby", ""),
        (["stopped"], 2, "standing in", "the speaker of {} has ended"),
        (["paused"], 4, "standing in", "the speaker of {} is not heard"),
        (["stale", "no_endpoint"], 0.2, "asking", "{} has not agreed to a handover yet"),
        (["maintenance"], 0.2, "owning", "{} has handed the address over"),
        (["down"], 1, "owning", "no speaker reaches {} by ICMP echo or at the gossip's port"),
    ],
)
def test_what_the_successor_tells_the_administrator(faults, after_s, state, why):
    world, _, (owner, successor) = started(nodes=2, addresses=1)
    for fault in faults:
        world.strike(owner, fault)
    world.run(after_s)
    told = successor.process.machine.services.describe(world.services[0].key)
    assert told == (state, why.format(owner.name))
