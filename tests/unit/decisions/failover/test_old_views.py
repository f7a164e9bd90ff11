"""A speaker has lost the API, and does not know that another one should have its address."""

import pytest
from tests.support.frames import mac_of
from tests.support.ownership_world import started

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.failover import CheckApi

pytestmark = pytest.mark.rule("L1", "K1", "W-19")


def outdated(protocol=0):
    world, ip, (owner, other) = started(nodes=2, addresses=1, protocol=protocol, is_local=False)
    world.strike(owner, "no_api")
    world.strike(owner, "maintenance")
    world.run(5.5)
    return world, ip, owner, other


@pytest.mark.parametrize("protocol", [PROTOCOL, 0])
def test_it_gives_way_and_returns_with_the_api(protocol):
    world, ip, owner, other = outdated(protocol)
    for _ in range(20):
        assert world.announcers(ip) == [world.cache[ip]] == [other.name]
        world.run(0.7)
    owner.no_api.clear()
    owner.maintenance.clear()
    world.on_api_changed()
    world.run(13)
    assert world.announcers(ip) == [world.cache[ip]] == [owner.name]


def test_by_the_plain_rule_it_returns_when_the_other_stops_answering():
    world, ip, owner, other = outdated()
    world.strike(other, "stopped")
    world.run(1.2)
    assert world.announcers(ip) == [owner.name]


def test_a_switch_that_answers_for_a_dead_speaker_does_not_keep_it_silent():
    world, ip, owner, other = outdated()
    world.hosts[ip] = other.mac
    world.strike(other, "down")
    world.run(8)
    assert world.announcers(ip) == [owner.name]


@pytest.mark.parametrize("protocol", [PROTOCOL, 0])
@pytest.mark.parametrize("claimant", ["a foreign host", "a speaker that withdraws", "a speaker"])
def test_other_claims_withdraw_nothing(claimant, protocol):
    world, ip, (owner, other) = started(nodes=2, addresses=1, protocol=protocol)
    mac = mac_of(99) if claimant == "a foreign host" else other.mac
    if claimant != "a speaker":
        world.strike(owner, "no_api")
    if claimant != "a speaker that withdraws":
        world.hosts[ip] = mac
    world.tell(owner, ip, mac, is_answer=False)
    for _ in range(100):
        world.run(0.05)
        assert world.announcers(ip) == [owner.name]


def test_speakers_that_agree_hand_over_without_a_request_to_the_api():
    world, ip, (owner, other) = started(nodes=2)
    world.actions = []
    world.strike(owner, "maintenance")
    world.run(3)
    assert world.announcers(ip) == [other.name]
    assert CheckApi() not in world.actions
