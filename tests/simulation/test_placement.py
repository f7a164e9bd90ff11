"""Where simulated speakers put siblings and spread addresses, as the router sees it."""

from collections import Counter
from dataclasses import replace

import pytest
from tests.support.ownership_pairs import Clients
from tests.support.ownership_world import Network, Setup, World, add_service
from tests.support.repetitions import amount

SEEDS = range(amount(2, long=10))


def cluster(nodes, annotation="none", seed=0):
    return World(Setup(nodes=nodes, annotation=annotation, addresses=0, seed=seed)).start()


def create(world, count=1, *, then_s=0.0):
    first, subnet = len(world.addresses) + 1, f"10.20.{200 + world.setup.seed}"
    ips = add_service(world, *(f"{subnet}.{first + number}" for number in range(count)))
    world.run(then_s)
    return ips


def loads(world):
    assert all(world.announcers(ip) == [world.cache[ip]] for ip in world.addresses)
    return sorted(Counter(world.cache.values()).values())


def crash(world, name, *seconds):
    """Let a node die: its addresses and no others move, each once."""
    lost = sorted(ip for ip, node in world.cache.items() if node == name)
    world.moves.clear()
    world.strike(world.nodes[name], "down", *seconds)
    world.run(1.5)
    assert sorted(ip for _, ip, _, _ in world.moves) == lost
    world.moves.clear()


@pytest.mark.parametrize("seed", SEEDS)
def test_siblings_stay_apart_and_in_place_while_one_node_after_another_dies(seed):
    world = cluster(5, seed=seed)
    ips = create(world, 3, then_s=2)
    for _ in range(3):
        assert loads(world) == [1, 1, 1]
        crash(world, world.cache[world.random.choice(ips)])
    assert loads(world) == [1, 2]


@pytest.mark.parametrize("seed", SEEDS)
def test_siblings_stay_when_a_dead_nodes_endpoint_goes_and_part_when_another_comes(seed):
    world = cluster(4, seed=seed)
    dead, late = world.random.sample([*world.nodes.values()], 2)
    world.strike(late, "no_endpoint", 5.0)
    create(world, 3, then_s=2)
    crash(world, dead.name)
    world.strike(dead, "no_endpoint")
    world.run(1)
    assert world.moves == []
    world.run(1)
    assert (loads(world), len(world.moves)) == ([1, 1, 1], 1)


@pytest.mark.parametrize(
    ("annotation", "at_first", "later"),
    [("none", 3, 3), ("failback=2s", 2, 3), ("failback=never", 2, 2)],
)
def test_failback_says_when_a_returned_node_gets_one_of_two_siblings(annotation, at_first, later):
    world = cluster(3, annotation)
    create(world, 3, then_s=2)
    crash(world, "n2", 1.5)
    world.run(3)
    assert len(loads(world)) == at_first
    world.run(2)
    assert len(loads(world)) == later


@pytest.mark.parametrize("annotation", ["none", "spread", "spread, failback=immediate"])
def test_no_address_moves_while_the_speakers_restart_in_turn(annotation):
    world = cluster(3, annotation)
    for count in (3, 1, 1, 1, 1):
        create(world, count, then_s=1)
    world.moves.clear()
    clients = Clients(world)
    for node in world.nodes.values():
        world.restart_speaker(node, 2.5)
        world.run(2.8)
    assert (world.moves, clients.double_answers, clients.longest_wait_s) == ([], [], 0)


@pytest.mark.parametrize("pause_s", [0.002, 0.02])
def test_spread_is_even_for_services_that_come_in_quick_succession(pause_s):
    world = cluster(5, "spread")
    for _ in range(30):
        create(world, then_s=pause_s)
    world.run(4)  # a node's six addresses share the ARP rate limit for their 18 probes
    assert loads(world) == [6] * 5


def test_spread_moves_nothing_and_fills_the_emptiest_nodes_first():
    world = cluster(3)
    for _ in range(7):
        create(world, then_s=1)
    crash(world, "n1", 3.0)
    world.setup = replace(world.setup, annotation="spread")
    world.on_api_changed()
    world.run(5)
    for _ in range(11):
        create(world)
    world.run(3)
    assert (loads(world), len(world.moves)) == ([6, 6, 6], 11)


@pytest.mark.parametrize("seed", SEEDS)
def test_spread_keeps_siblings_apart(seed):
    world = cluster(5, "spread", seed)
    services = [create(world, 3) for _ in range(6)]
    world.run(6)
    assert loads(world) == [3, 3, 4, 4, 4]
    crash(world, f"n{1 + seed % 5}")
    assert all(len({world.cache[ip] for ip in ips}) == 3 for ips in services)


@pytest.mark.rule("L1", "L2")
@pytest.mark.parametrize("seed", SEEDS)
def test_every_address_gets_one_node_although_many_packets_were_lost(seed):
    world = cluster(4, "spread", seed)
    world.loss = 0.4
    for number in range(8):
        create(world, 1 + number % 3, then_s=0.2)
    world.loss = 0.0
    world.run(6)
    assert sum(loads(world)) == 15


def test_a_node_without_the_api_holds_back_only_its_share_of_new_addresses():
    world = cluster(2, "spread")
    world.strike(world.nodes["n1"], "no_api")
    for _ in range(6):
        create(world, then_s=1)
    assert len(world.cache) >= 3


@pytest.mark.rule("L1")
@pytest.mark.parametrize("pause_s", [1.0, 1.98, 2.0, 2.02, 3.0])
def test_addresses_that_are_used_again_while_their_records_expire_get_one_node(pause_s):
    world = World(Setup(annotation="failback=never", network=Network.ISOLATED)).start()
    for node in world.nodes.values():
        world.strike(node, "maintenance", 1.0)
        world.run(2)
    services, world.services = world.services, []
    world.on_api_changed()
    world.run(pause_s)
    world.services = services
    world.on_api_changed()
    world.run(0.3)
    assert sum(loads(world)) == 3


def test_a_freed_address_does_not_tie_its_next_service_to_its_former_node():
    world = cluster(2, "failback=never")
    world.strike(world.nodes["n1"], "maintenance", 2.0)
    create(world, 2, then_s=3)
    assert loads(world) == [2]
    world.services.clear()
    world.on_api_changed()
    world.run(3)
    create(world, 2, then_s=1)
    assert loads(world) == [1, 1]
