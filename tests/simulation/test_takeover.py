"""Failover as a client sees it: speakers, gossip and wire in memory, on a virtual clock."""

from dataclasses import replace

import pytest
from tests.support.failover_world import FailoverWorld
from tests.support.switches import Kernel, Switch

FAILOVER_S = 0.38
"""Silence, detection and the questions to the segment, and a question of the client's."""


def world_of(seed: int, **settings) -> tuple[FailoverWorld, int]:
    """Return a cluster at rest, and the node that has the first address."""
    world = FailoverWorld(seed, **settings)
    world.start(settings.get("nodes", 3))
    world.run(0.2 + 0.013 * seed)
    return world, first_owner(world)


def first_owner(world: FailoverWorld) -> int:
    (owner,) = next(iter(world.owners().values()))
    return owner


@pytest.mark.rule("L1", "L2", "C-6", "W-1")
@pytest.mark.parametrize("nodes", [2, 3, 10])
def test_the_addresses_of_a_crashed_node_are_answered_for_after_a_third_of_a_second(nodes):
    world, owner = world_of(nodes, nodes=nodes)
    began = world.now
    world.crash(owner)
    world.run(1)
    assert world.silence(began) <= FAILOVER_S
    assert all(len(owners) == 1 and owner not in owners for owners in world.owners().values())
    assert world.doubles() == []


@pytest.mark.rule("C-6")
@pytest.mark.parametrize("frozen_ms", [200, 250, 280, 300])
def test_a_freeze_of_less_than_a_third_of_a_second_moves_no_address(frozen_ms):
    world, owner = world_of(frozen_ms % 7)
    began = world.now
    world.freeze(owner)
    world.run(frozen_ms / 1000)
    world.thaw(owner)
    world.run(1)
    assert world.moves(began) == []
    assert world.doubles() == []


@pytest.mark.rule("L1", "C-22")
@pytest.mark.parametrize("frozen_s", [0.35, 1.0, 6.0])
def test_an_owner_that_wakes_up_gets_its_addresses_back_and_no_question_two_answers(frozen_s):
    world, owner = world_of(3)
    before = world.owners()
    world.freeze(owner)
    world.run(frozen_s)
    world.thaw(owner)
    woken = world.now
    world.run(1)
    assert world.owners() == before
    assert world.doubles() == []
    assert world.silence(woken) < 0.05


@pytest.mark.rule("C-22")
@pytest.mark.parametrize("ready_s", [0.5, 3.0])
@pytest.mark.parametrize("seed", range(4, 8))
def test_a_node_that_starts_gets_its_addresses_when_it_is_ready_for_them(seed, ready_s):
    world, owner = world_of(seed)
    before = world.owners()
    world.crash(owner)
    world.run(2)
    began, world.ask_s = world.now, 0.001
    others = [number for number in (1, 2, 3) if number != owner]
    world.boot(owner, join=others, ready_s=ready_s)
    world.run(4)
    assert world.owners() == before
    assert world.silence(began) < 3 * world.ask_s
    assert world.doubles() == []


def test_a_speaker_that_restarts_at_once_is_replaced_until_it_is_ready():
    """Its pings are answered again before another node has taken its addresses."""
    world, owner = world_of(4)
    before = world.owners()
    began = world.now
    world.crash(owner)
    world.run(0.3)
    others = [number for number in (1, 2, 3) if number != owner]
    world.boot(owner, join=others, ready_s=3.0)
    world.run(4)
    assert world.owners() == before
    assert world.silence(began) < 1.2
    assert world.doubles() == []


@pytest.mark.rule("L1", "C-6", "W-3")
def test_a_torn_gossip_makes_no_second_owner():
    world, owner = world_of(5)
    began = world.now
    world.partition([owner], [number for number in (1, 2, 3) if number != owner])
    world.run(10)
    world.heal()
    world.run(3)
    assert world.moves(began) == []
    assert world.doubles() == []


SWITCHES = [
    pytest.param(kernel, has_ipv6, id=f"{'NDP' if has_ipv6 else 'ARP'}-{kernel.value}")
    for has_ipv6 in (False, True)
    for kernel in Kernel
]


def suppressed(kernel: Kernel, seed: int, **settings) -> tuple[FailoverWorld, int]:
    """Return a cluster whose switch answers for others, and the owner of the first address."""
    world = FailoverWorld(seed, **settings)
    world.switch = Switch(kernel)
    world.start(3)
    world.run(0.2)
    return world, first_owner(world)


@pytest.mark.rule("L2", "C-6", "W-17")
@pytest.mark.parametrize(("kernel", "has_ipv6"), SWITCHES)
def test_a_switch_that_answers_for_a_dead_owner_holds_nobody_back_for_long(kernel, has_ipv6):
    world, owner = suppressed(kernel, 3, has_ipv6=has_ipv6)
    world.crash(owner)
    world.run(8)
    assert all(len(owners) == 1 and owner not in owners for owners in world.owners().values())
    settled = world.now
    world.run(10)
    assert world.moves(settled) == []


# the ARP probes of others do not reach an owner behind a bridge before Linux 7.2.4
@pytest.mark.rule("L1", "C-6")
@pytest.mark.parametrize(("kernel", "has_ipv6"), [one for one in SWITCHES if one.id != "ARP-6.18"])
def test_an_owner_whom_the_gossip_takes_for_dead_objects_where_a_switch_answers_for_all(
    kernel, has_ipv6
):
    world, owner = suppressed(kernel, 3, has_ipv6=has_ipv6)
    began = world.now
    world.partition([owner], [number for number in (1, 2, 3) if number != owner])
    world.run(30)
    assert world.moves(began) == []


def strangers_to_each_other(seed: int, **settings) -> FailoverWorld:
    """Start two speakers whose gossip has never met, on one segment."""
    world = FailoverWorld(seed, nodes=2, **settings)
    world.partition([1], [2])
    world.boot(1, join=())
    world.run(3)
    world.boot(2, join=[1])
    return world


@pytest.mark.rule("L1")
@pytest.mark.parametrize("seed", range(3))
def test_speakers_that_only_see_each_others_frames_agree_as_if_they_gossiped(seed):
    world = strangers_to_each_other(seed, services=5)
    world.run(0.05)  # the second one is ready, and announces
    world.ask_on()
    world.run(1)
    world.questions.clear()
    world.run(20)
    torn = world.owners()
    assert all(len(owners) == 1 for owners in torn.values())
    assert set().union(*torn.values()) == {1, 2}
    assert world.doubles() == []
    assert world.silence() < 0.05
    world.heal()
    world.join(1, [2])
    world.run(6)
    assert world.owners() == torn
    assert world.doubles() == []
    assert world.silence() < 0.05


@pytest.mark.rule("L1")
@pytest.mark.parametrize("metallb", [1, 2])
def test_a_speaker_of_metallb_that_the_gossip_does_not_reach_is_given_way_to(metallb):
    """It does not listen for claims."""
    world = strangers_to_each_other(1, quick={1, 2} - {metallb})
    world.ask_on()
    world.run(1.2)
    world.questions.clear()
    world.run(10)
    assert world.doubles() == []
    assert set().union(*world.owners().values()) == {metallb}


def test_a_fifth_of_all_frames_lost_moves_no_address():
    world, _ = world_of(6, loss=0.2, frame_loss=0.2, services=1)
    began = world.now
    world.run(30)
    assert any("suspects" in line for line in world.trace)
    assert world.moves(began) == []
    assert world.doubles() == []


@pytest.mark.rule("C-6")
@pytest.mark.parametrize("metallb", [1, 2, 3])
def test_speakers_with_the_timing_of_metallb_and_quick_ones_agree(metallb):
    """Whichever node dies, and whichever is next: one owner, and none but the next in order."""
    quick = {1, 2, 3} - {metallb}
    for victim in (1, 2, 3):
        world, _ = world_of(victim, quick=quick, services=1)
        before = world.owners()
        began = world.now
        world.crash(victim)
        world.run(9)
        assert world.doubles() == []
        assert all(len(owners) == 1 for owners in world.owners().values())
        successors = [owners for ip, owners in world.owners().items() if before[ip] == {victim}]
        bound = 10.0 if {metallb} in successors else FAILOVER_S
        assert world.silence(began) <= bound


@pytest.mark.rule("L1")
def test_a_former_owner_stops_soon_although_the_first_claim_of_the_new_one_was_lost():
    world, former = world_of(1, services=1)
    world.run(6)  # until no speaker counts as starting
    for speaker in world.speakers.values():
        node = speaker.view.nodes[f"n{former}"]
        nodes = {**speaker.view.nodes, node.name: replace(node, is_in_maintenance=True)}
        speaker.view = replace(speaker.view, nodes=nodes)
        world.wake(speaker, None)
    world.cut(former, frames="in")
    world.run(0.01)
    world.heal()
    assert world.speakers[f"n{former}"].announcer.addresses
    world.run(0.06)
    assert not world.speakers[f"n{former}"].announcer.addresses
