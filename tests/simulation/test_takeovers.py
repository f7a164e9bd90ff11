"""A node with dozens of addresses fails: batches change when they move, and not where to."""

import pytest
from tests.support import takeovers
from tests.support.ownership_world import started
from tests.support.repetitions import amount

from ferrolb.decisions.failover import batches
from ferrolb.decisions.failover.turns import SERVICES_PER_S, TURN_S

ADDRESSES = 240
"""The owner has about 80, and each successor gets half of them."""


@pytest.mark.parametrize("seed", range(amount(len(takeovers.MEANWHILE), long=200)))
def test_the_addresses_end_where_single_decisions_put_them(seed):
    faults = takeovers.faults_of(takeovers.case_at(seed))
    assert faults == [], f'make soak ARGS="--program takeovers --seed {seed}"'


def test_a_failback_does_not_wait_for_a_dead_node_whose_addresses_have_moved_in_batches():
    case = takeovers.case_at(2314182897)
    assert (case.failure, case.meanwhile) == ("off", "pause")
    assert takeovers.faults_of(case) == []


def test_the_second_successor_keeps_its_turn_if_the_first_dies_during_a_takeover():
    case = takeovers.case_at(303811259)
    assert (case.failure, case.meanwhile) == ("off", "second death")
    assert takeovers.faults_of(case) == []


def test_the_comparison_finds_a_batch_that_ignores_the_successors(monkeypatch):
    monkeypatch.setattr(batches.Batches, "_likeness_of", lambda *_: "all alike")
    assert takeovers.faults_of(takeovers.case_at(7)) != []


def dying_owner():
    """Return a cluster whose first node has just died, its addresses, and the two others."""
    world, _, (owner, *others) = started(addresses=ADDRESSES)
    lost = [*owner.process.answers_for]
    world.strike(owner, "down")
    return world, lost, *others


def test_a_busy_successor_keeps_its_turn():
    world, lost, busy, _ = dying_owner()
    busy.process.hold_passes()
    world.run(2 * TURN_S)
    busy.process.hold_passes(are_held=False)
    world.run(10)
    assert sorted(ip for _, ip, *_ in world.moves) == sorted(lost)
    assert busy.name in {new for *_, new in world.moves}


@pytest.mark.parametrize("after_s", [0, 1])
def test_a_paused_successor_loses_its_turn_as_with_one_address(after_s):
    world, lost, paused, other = dying_owner()
    paused.process.hold_passes()
    world.run(after_s)
    world.strike(paused, "paused")
    world.run(TURN_S + 0.5)
    assert {world.cache[ip] for ip in lost} == {other.name}


def test_a_successor_that_answers_and_never_acts_loses_its_turn_later():
    world, lost, stuck, other = dying_owner()
    stuck.process.hold_passes()
    world.run(len(lost) / SERVICES_PER_S + TURN_S + 0.5)
    assert {world.cache[ip] for ip in lost} == {other.name}


def test_an_owner_that_answers_for_other_addresses_than_the_first_vetoes():
    world, _, (owner, *_) = started(addresses=30)
    kept = [*owner.process.answers_for]
    world.strike(owner, "no_gossip")
    owner.answers_echoes = False
    firsts = {}
    for key, part in world.api.parts.items():
        decision = owner.process.decisions[key]
        if decision.verdict.leader == owner.name:
            firsts.setdefault(decision.verdict.order[1], (key, part))
    for key, _ in firsts.values():
        owner.process.announcer.withdraw(key, now=world.now)
    world.run(1)
    assert len(kept) > 2 * len(firsts)
    assert world.moves == []
