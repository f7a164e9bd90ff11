"""Where simulated speakers put addresses, as a client on the segment sees it."""

from random import Random

import pytest
from tests.support.placement_world import PlacementWorld, run_with_placement
from tests.support.repetitions import IS_LONG

from ferrolb.decisions.election import elect

SEEDS = range(10 if IS_LONG else 1)


def started(seed, nodes, **annotations):
    world = PlacementWorld(seed, nodes=nodes)
    world.annotate(**annotations)
    world.start(nodes)
    world.run(3)
    return world


def moved(before, after):
    return {ip for ip in before if before[ip] != after[ip]}


def crash(world, node):
    """Let a node die: its addresses and no others move, and none has two nodes."""
    before, since = world.places(), world.now
    world.crash(node)
    world.run(1.5)
    assert moved(before, world.places()) == {ip for ip in before if before[ip] == node}
    assert not world.doubles(since)
    assert world.silence(since) < 0.6


def reboot(world, node):
    since = world.now
    world.boot(node, join=[n for n in world.kernels if n != node])
    world.run(3)
    assert world.silence(since) < 0.11


def is_even(loads, nodes):
    return max(loads[n] for n in nodes) - min(loads[n] for n in nodes) <= 1


@pytest.mark.parametrize("seed", SEEDS)
def test_siblings_stay_apart_and_in_place_while_one_node_after_another_dies(seed):
    world, random = started(seed, 5), Random(seed)
    world.create("web", 3)
    world.run(2)
    for _ in range(3):
        assert len(world.loads()) == 3
        crash(world, random.choice(sorted(world.loads())))
    assert sorted(world.loads().values()) == [1, 2]


@pytest.mark.parametrize("seed", SEEDS)
def test_local_siblings_stay_when_the_endpoint_of_a_dead_node_goes(seed):
    world = started(seed, 5)
    dead, *others = Random(seed).sample(range(1, 6), 4)
    world.run_pods_on(dead, *others[:2])
    world.create("web", 3, is_local=True)
    world.run(2)
    assert set(world.loads()) == {dead, *others[:2]}
    crash(world, dead)
    before = world.places()
    world.run_pods_on(*others[:2])
    world.run(1)
    assert world.places() == before
    world.run_pods_on(*others)
    world.run(1)
    assert set(world.loads()) == set(others)
    assert len(moved(before, world.places())) == 1


@pytest.mark.parametrize(
    ("failback", "at_first", "later"), [("immediate", 3, 3), ("5s", 2, 3), ("never", 2, 2)]
)
def test_failback_says_when_a_returned_node_gets_one_of_two_siblings(failback, at_first, later):
    world = started(1, 3, failback=failback)
    world.create("web", 3)
    world.run(2)
    crash(world, 2)
    world.run(8)
    reboot(world, 2)
    assert len(world.loads()) == at_first
    world.run(4)
    assert len(world.loads()) == later


@pytest.mark.parametrize("annotations", [{}, {"placement": "spread"}])
@pytest.mark.parametrize("end", ["kill", "stop"])
def test_no_address_moves_while_the_speakers_restart_in_turn(annotations, end):
    world = started(2, 3, **annotations)
    world.create("web", 3)
    for number in range(4):
        world.create(f"s{number}")
    world.run(2)
    before, since = world.places(), world.now
    for node in (1, 2, 3):
        getattr(world, end)(node)
        world.run(2.5)
        reboot(world, node)
    assert world.places() == before
    answers = (one for one in world.questions if one.at > since)
    assert all(node == before[one.ip] for one in answers for _, node in one.answers)


@pytest.mark.parametrize("pause_s", [0.002, 0, 0.02] if IS_LONG else [0.002])
def test_spread_gives_five_nodes_twenty_each_and_four_nodes_twenty_five(pause_s):
    world = started(3, 5, placement="spread")
    world.ask_s = 0.09
    for number in range(100):
        world.create(f"s{number}")
        world.run(pause_s)
    world.run(2)
    assert set(world.loads().values()) == {20}
    crash(world, 4)
    assert set(world.loads().values()) == {25}


def test_spread_moves_nothing_and_fills_the_emptiest_nodes_first():
    world = started(4, 3)
    for number in range(7):
        world.create(f"old{number}")
    world.run(1)
    crash(world, 1)
    before = world.places()
    world.annotate(placement="spread")
    world.run(8)
    reboot(world, 1)
    assert world.places() == before
    for number in range(11):
        world.create(f"new{number}")
    world.run(2)
    assert not moved(before, world.places())
    assert world.loads() == {1: 6, 2: 6, 3: 6}


@pytest.mark.parametrize("seed", SEEDS)
def test_spread_keeps_siblings_apart(seed):
    world = started(seed, 5, placement="spread")
    services = [world.create(f"s{number}", 3) for number in range(6)]
    world.run(3)
    assert is_even(world.loads(), range(1, 6))
    crash(world, 1 + seed % 5)
    places = world.places()
    assert all(len({places[ip] for ip in ips}) == 3 for ips in services)


@pytest.mark.parametrize("seed", SEEDS)
def test_every_address_gets_one_node_although_speakers_missed_claims(seed):
    world = started(seed, 4, placement="spread")
    world.frame_loss = 0.6
    for number in range(12):
        world.create(f"s{number}", 1 + number % 3)
        world.run(0.2)
    world.frame_loss = 0
    world.run(6)
    world.crash(1 + seed % 4)
    world.run(4)
    assert 1 + seed % 4 not in world.loads()


def test_speakers_find_out_where_addresses_are_that_were_served_before_spread():
    world = started(5, 5)
    for number in range(15):
        world.create(f"s{number}")
    world.run(6)
    world.annotate(placement="spread")
    world.run(2)
    before = world.loads()
    fullest = before.most_common(1)[0][0]
    crash(world, fullest)
    after = world.loads()
    assert len(after) == 4
    assert all(after[node] <= min(after.values()) + 1 for node in after - before)


def test_the_hash_decides_if_the_emptiest_node_does_not_take_an_address():
    world = started(6, 2, placement="spread")
    world.create("s0")
    world.run(1)
    [first] = world.loads()
    world.without_api = {3 - first}
    ips = [ip for number in range(1, 7) for ip in world.create(f"s{number}")]
    world.run(4)
    own = [ip for ip in ips if elect(ip, ("n1", "n2"), scores={})[0] == f"n{first}"]
    assert own
    assert all(world.owners()[ip] == {first} for ip in own)


@pytest.mark.rule("L1", "L2")
@pytest.mark.parametrize("seed", range(20) if IS_LONG else [3])
@pytest.mark.parametrize("annotations", [{"placement": "spread"}, {"failback": "never"}], ids=str)
def test_random_faults_leave_each_address_with_one_node(seed, annotations):
    breaches, trace = run_with_placement(seed, **annotations)
    assert breaches == [], "\n".join(trace)
