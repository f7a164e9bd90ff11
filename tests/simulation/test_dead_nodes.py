"""Each node has its own failover time, and `--drop-dead-endpoints` takes only the dead for dead.

The long profile plays 2,000 stories. No node may count as dead while one of its watchers reaches
it.
"""

from dataclasses import replace
from itertools import product
from math import inf

import pytest
from tests.support.ownership.dead_nodes import MarkingRun, marks_of
from tests.support.ownership.generator import story_at
from tests.support.ownership.stored import read
from tests.support.ownership.story import parse_story
from tests.support.ownership_world import ping_interval_s, started, time_to_move
from tests.support.repetitions import amount

from ferrolb.decisions.election import MARK, PROTOCOL, Report, with_report
from ferrolb.decisions.liveness.speakers import _position


def tell_time(node, seconds):
    report = Report(protocol=PROTOCOL, failover_s=seconds)
    node.process.machine.own_facts.set_metadata(with_report(MARK, report))
    node.process.act()


@pytest.mark.parametrize(
    ("watchers_s", "told_s", "expected_s"),
    [(0.3, 3, 3), (3, 0.3, 0.3), (2, None, 2), (0.3, 20, 20), (1, 0.001, 0.3)],
)
def test_the_time_of_the_watched_node_applies(watchers_s, told_s, expected_s):
    world, ip, (owner, *_) = started(failover_s=watchers_s)
    tell_time(owner, told_s)
    world.run(1)
    world.strike(owner, "down")
    latest_s = expected_s + ping_interval_s(expected_s) + 0.05
    assert expected_s <= time_to_move(world, ip, within_s=25) <= latest_s


def test_a_node_keeps_its_time_while_its_speaker_is_down_even_for_new_speakers():
    world, ip, (owner, *others) = started()
    tell_time(owner, 3)
    world.run(1)
    for node, seconds in ((owner, inf), *product(others, [2])):
        world.restart_speaker(node, seconds)
        world.run(8)
    world.strike(owner, "cut", 2)
    assert time_to_move(world, ip, within_s=5) == inf


@pytest.mark.parametrize(
    "story",
    [
        "n1 n2; at 0 off n2",
        "n1 n2 n3; at 0 off n2",
        "n1 n2 n3 n4 n5 n6 n7; at 0 off n2",
        "n1 n2 n3; at 0 unplug n2 for 11",
        "n1 n2 n3; at -1 crash n1; at 0 off n2",
        "n1 n2 n3; at -1 no-api n1; at 0 off n2",
        "n1 n2 n3; drop echo all all; at 0 off n2",
    ],
)
def test_a_dead_node_is_found_once_a_second_after_its_failover_time(story):
    [mark] = marks_of(parse_story(story))
    assert mark.node == "n2"
    assert 1.3 <= mark.at <= 1.6


@pytest.mark.parametrize("places", [(0, 1), (0, 2), (0, 3), (0, 1, 2), (0, 2, 4)])
def test_all_nodes_of_a_dead_host_are_found(places):
    """`places` are in the ring of watchers, so the third of three neighbours has none left."""
    ring = sorted(("n1", "n2", "n3", "n4", "n5", "n6"), key=_position)
    dead = sorted(ring[place] for place in places)
    story = "; ".join((" ".join(ring), *(f"at 0 off {node}" for node in dead)))
    assert sorted(mark.node for mark in marks_of(parse_story(story))) == dead


def test_a_second_death_is_found_too():
    marks = marks_of(parse_story("n1 n2 n3 n4; at 0 off n2; at 10 off n3"))
    assert [mark.node for mark in marks] == ["n2", "n3"]


@pytest.mark.parametrize(
    "steps",
    [
        "at 0 restart n2 for 12",
        "at 0 crash n2",
        "at 0 pause n2 for 12",
        "at 0 no-gossip n2",
        "at 0 drop echo all n2",
        "at 0 drop echo all n2; at 2 crash n2",
        "at 0 silence n2 for 0.9",
        "at 0 no-api n2; at 0 drop ip n1 n2",
        "at 0 no-api n2; at 0 no-gossip n3; at 0 drop ip n1 n2",
    ],
)
def test_a_node_that_lives_is_not(steps):
    assert marks_of(parse_story(f"n1 n2 n3; {steps}")) == []


def partition(nodes, side):
    cuts = (f"at 0 drop ip {a} {b}" for a, b in product(nodes, nodes) if (a in side) != (b in side))
    return parse_story("; ".join((" ".join(nodes), *cuts)))


@pytest.mark.parametrize(("size", "cut_off"), [(2, 1), (3, 1), (4, 2), (7, 3)])
def test_no_partition_in_which_all_reach_the_api_has_a_dead_node(size, cut_off):
    """Neighbours in the ring of watchers are the worst side: they miss the fewest nodes."""
    ring = sorted((f"n{number}" for number in range(1, size + 1)), key=_position)
    assert marks_of(partition(ring, ring[:cut_off])) == []


def test_a_physical_node_cut_off_from_virtual_ones_speaks_in_time():
    run = MarkingRun(partition(["n1", "n2", "n3"], ["n2"]))
    run.play(until=-1)
    for name, seconds in {"n1": 3, "n2": 0.3, "n3": 3}.items():
        tell_time(run.nodes[name], seconds)
    run.play(until=40)
    assert run.marks == []


def test_no_generated_story_marks_a_node_that_a_watcher_reaches():
    marks = []
    for story in map(story_at, range(amount(40, long=2000))):
        steps = tuple(step for step in story.steps if step.kind not in {"clients", "arping"})
        marks += ((mark, str(story)) for mark in marks_of(replace(story, steps=steps)))
    assert marks
    assert [(mark, story) for mark, story in marks if mark.reached_by] == []
    assert [(mark, story) for mark, story in marks if mark.emptied] == []


@pytest.mark.long
@pytest.mark.parametrize("stored", read("promised"), ids=lambda each: each.title)
def test_the_further_pings_break_no_promise_of_failover(stored, monkeypatch):
    monkeypatch.setattr("tests.support.ownership.judge.Run", MarkingRun)
    assert stored.breaches() == {}
