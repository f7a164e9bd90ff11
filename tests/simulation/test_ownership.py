"""What `Ownership` promises beyond pairs of events: times, losses, limits and other speakers."""

from collections import Counter
from statistics import median, quantiles

import pytest
from tests.support.builders import make_service
from tests.support.ownership_pairs import Clients, failover_times
from tests.support.ownership_world import (
    ANNOTATIONS,
    GATEWAY,
    WAY_S,
    Network,
    Setup,
    World,
    add_service,
    ping_interval_s,
    started,
    time_to_move,
)

from ferrolb.decisions.election import PROTOCOL, elect


@pytest.mark.parametrize("network", Network)
@pytest.mark.rule("L2", "W-1", "W-17")
def test_a_dead_node_is_replaced_in_a_third_of_a_second(network):
    times = []
    for seed in range(30):
        annotation = [*ANNOTATIONS][seed % len(ANNOTATIONS)]
        setup = {"nodes": 2 + seed % 5, "annotation": annotation, "has_gateway": seed % 4 > 0}
        world, ip, (owner, *_) = started(network=network, seed=seed, **setup)
        world.strike(owner, "down")
        times.append(time_to_move(world, ip, within_s=1.0))
    assert min(times) >= 0.3
    assert median(times) <= 0.4
    assert quantiles(times, n=100, method="inclusive")[-1] <= 0.5


@pytest.mark.parametrize("network", [Network.PLAIN, Network.ISOLATED])
@pytest.mark.parametrize("failover_s", [0.3, 3.0, 30.0])
@pytest.mark.rule("C-6")
def test_a_shorter_silence_than_the_failover_time_moves_nothing(failover_s, network):
    world, ip, (owner, *_) = started(failover_s=failover_s, network=network)
    for _ in range(3):
        world.strike(owner, "cut", failover_s - 0.01)
        world.strike(owner, "paused", failover_s - 0.01)
        world.run(failover_s + 7.37)
    assert world.moves == []
    world.strike(owner, "down")
    latest_s = failover_s + ping_interval_s(failover_s) + 0.1
    assert failover_s <= time_to_move(world, ip, within_s=failover_s + 1) <= latest_s


@pytest.mark.rule("W-1")
def test_a_large_cluster_keeps_the_failover_time():
    times = failover_times(100, deaths=3)
    assert len(times) == 3
    assert max(times) <= 0.5


def test_the_owner_and_its_successor_die_together():
    world, ip, (owner, successor, third, _) = started(nodes=4)
    world.strike(owner, "down")
    world.strike(successor, "down")
    assert time_to_move(world, ip, within_s=1.0) < 0.8
    assert world.announcers(ip) == [third.name]


@pytest.mark.parametrize("annotation", ANNOTATIONS)
def test_pauses_again_and_again_move_nothing(annotation):
    world, _, nodes = started(annotation=annotation)
    clients = Clients(world)
    for _ in range(12):
        seconds = world.random.uniform(0.3, 3.0)
        world.strike(world.random.choice(nodes), "paused", seconds)
        world.run(seconds + world.random.uniform(0.15, 1.0))
    assert world.moves == []
    assert clients.longest_wait_s <= 2.0


def test_a_fifth_of_all_packets_is_lost_for_five_minutes():
    world, ip, (owner, *_) = started()
    world.loss = 0.2
    world.run(300)
    assert world.moves == []
    world.strike(owner, "down")
    assert time_to_move(world, ip, within_s=5.0) < 5.0


def test_no_arp_frame_leaves_a_cluster_at_rest():
    world, _, nodes = started()
    began = world.now
    world.run(30)
    assert [at for node in nodes for at in node.arp_times if at > began] == []


def test_without_layer_2_addresses_no_node_is_watched():
    world, echoes = World(Setup(addresses=0)), []
    world.echo = lambda *sent: echoes.append(sent)
    world.start().run(5)
    assert echoes == []


@pytest.mark.parametrize(("effect", "grace_s"), [("stopped", 60.0), ("paused", 10.0)])
def test_an_address_moves_when_the_grace_ends(effect, grace_s):
    world, ip, (owner, *_) = started()
    clients = Clients(world)
    world.strike(owner, effect)
    assert grace_s <= time_to_move(world, ip, within_s=grace_s + 4) <= grace_s + 3
    assert clients.longest_wait_s <= 1.0


@pytest.mark.rule("W-40")
def test_without_a_grace_an_address_moves_when_its_speaker_ends():
    world, ip, (owner, *_) = started(grace_s=0.0)
    world.strike(owner, "stopped")
    assert time_to_move(world, ip, within_s=1.0) < 0.02


def test_a_node_that_shuts_down_gets_no_grace():
    world, ip, (owner, *_) = started()
    world.strike(owner, "stopped")
    world.run(5)
    assert world.moves == []
    world.strike(owner, "cordoned")
    assert time_to_move(world, ip, within_s=1.0) < 0.6


def test_a_client_that_hears_no_stand_in_ends_the_grace():
    world, ip, (owner, *_) = started()
    world.drops_stand_ins = True
    world.strike(owner, "stopped")
    for second in range(6):
        assert world.moves == []
        world.run(1.0 if second else 0.1)
        assert not world.request(ip, GATEWAY + 0x4000).answers
    assert time_to_move(world, ip, within_s=1.0) < 0.2


@pytest.mark.parametrize("network", [Network.PLAIN, Network.SUPPRESSING])
@pytest.mark.rule("L1", "C-6")
def test_a_long_partition_of_the_gossip_moves_nothing(network):
    world, _, (owner, *_) = started(network=network)
    world.strike(owner, "no_gossip", 90)
    world.run(100)
    assert world.moves == []


def test_isolated_ports_hide_the_veto_until_the_gossip_heals():
    world, ip, (owner, *_) = started(network=Network.ISOLATED, is_local=False)
    world.strike(owner, "no_gossip", 30)
    world.run(29)
    assert len(world.announcers(ip)) == 2
    world.run(10)
    assert world.announcers(ip) == [world.cache[ip]] == [owner.name]


@pytest.mark.rule("L1", "W-3")
def test_speakers_that_never_met_leave_each_address_to_one_of_them():
    world = World(Setup(nodes=2))
    world.strike(world.nodes["n1"], "no_gossip")
    world.statuses = NoStatuses()
    world.start().run(15)
    for ip in world.addresses:
        assert world.announcers(ip) == [world.cache[ip]] == [elect(ip, world.nodes, scores={})[0]]
    world.moves.clear()
    world.run(90)
    assert world.moves == []


class NoStatuses(dict):
    def __setitem__(self, ip, name):
        pass


def test_a_lone_survivor_answers_but_writes_no_record():
    world, ip, (owner, other) = started(nodes=2, has_gateway=False, annotation="failback=never")
    world.strike(owner, "cut", 2.0)
    world.run(1.5)
    assert other.name in world.announcers(ip)
    assert other.process.machine.records[ip].node == owner.name
    world.run(3)
    assert world.announcers(ip) == [world.cache[ip]] == [owner.name]


def test_a_node_that_drops_echoes_is_watched_by_pings():
    world = World(Setup())
    for node in world.nodes.values():
        node.answers_echoes = False
    world.start().run(10)
    assert world.moves == []
    ip = world.addresses[0]
    world.strike(world.nodes[world.cache[ip]], "down")
    assert time_to_move(world, ip, within_s=1.0) <= 0.5


@pytest.mark.rule("W-19")
def test_an_owner_without_the_api_gives_way_to_a_speaker_that_has_it():
    world, ip, (owner, successor, _) = started()
    world.strike(owner, "no_api")
    world.strike(owner, "no_endpoint")
    world.run(30)
    assert [move[2:] for move in world.moves if move[1] == ip] == [(owner.name, successor.name)]


def test_two_old_views_do_not_outbid_each_other():
    world, _, (owner, *others) = started()
    world.strike(owner, "no_api")
    world.strike(owner, "no_endpoint")
    world.run(0.5)
    for other in others:
        world.strike(other, "no_api")
    world.run(30)
    assert len(world.moves) == len({move[1] for move in world.moves})


def test_after_all_speakers_have_restarted_the_statuses_say_who_has_an_address():
    world, ip, (owner, *_) = started(annotation="failback=never")
    world.strike(owner, "maintenance", 1.0)
    world.run(8)
    world.moves.clear()
    for number, node in enumerate(world.nodes.values()):
        world.strike(node, "stopped", 1.0 + number)
    world.run(10)
    assert world.moves == []
    assert world.announcers(ip) == [world.cache[ip]] != [owner.name]


def test_an_address_returns_after_the_time_of_its_failback():
    world, ip, (owner, *_) = started(annotation="failback=2s")
    world.strike(owner, "maintenance", 1.0)
    world.run(1.0)
    world.moves.clear()
    assert 2.0 <= time_to_move(world, ip, within_s=3) <= 2.1


def test_spread_gives_each_node_its_share_also_after_a_death():
    world = World(Setup(nodes=5, annotation="spread", addresses=0)).start()
    world.services = [make_service(f"s{n}", status=f"10.20.200.{n}") for n in range(100)]
    world.on_api_changed()
    world.run(3)
    assert sorted(Counter(world.cache.values()).values()) == [20] * 5
    world.moves.clear()
    world.strike(world.nodes["n1"], "down")
    world.run(0.6)
    assert sorted(Counter(world.cache.values()).values()) == [25] * 4
    assert len(world.moves) == 20


@pytest.mark.parametrize(
    ("annotation", "loads"), [("spread", [1, 1, 7]), ("spread, failback=immediate", [3, 3, 3])]
)
def test_after_a_cold_start_siblings_part_and_a_written_failback_evens_out(annotation, loads):
    world = World(Setup(annotation=annotation, addresses=6))
    siblings = add_service(world, "10.20.200.1", "10.20.200.2", "10.20.200.3")
    world.start(apart_s=5.0)
    assert len({world.cache[ip] for ip in siblings}) == 3
    assert sorted(Counter(world.cache.values()).values()) == loads


def test_a_deleted_service_is_withdrawn_and_its_record_expires():
    world, ip, _ = started()
    del world.services[0]
    world.on_api_changed()
    world.run(0.1)
    assert world.announcers(ip) == []
    world.run(70)
    assert [ip in process.machine.records for process in world.processes] == [False] * 3


@pytest.mark.parametrize("network", Network)
def test_beside_a_speaker_without_records_the_election_decides_until_its_grace_is_over(network):
    world, ip, (owner, successor, old) = started(annotation="failback=never", network=network)

    def node_after_maintenance():
        world.strike(owner, "maintenance", 2.0)
        world.run(1.9)
        assert world.announcers(ip) == [successor.name]
        world.run(2.1)
        return world.announcers(ip)

    old.protocol = 0
    world.strike(old, "no_endpoint")
    world.run(1.0)
    assert node_after_maintenance() == [owner.name]
    old.protocol = PROTOCOL
    world.strike(successor, "stopped", 1.0)  # its next process has never seen the old one
    world.run(50)
    assert node_after_maintenance() == [owner.name]
    world.moves.clear()
    world.run(10)
    assert world.moves == []
    assert node_after_maintenance() == [successor.name]


@pytest.mark.parametrize("nodes", [2, 3, 5])
def test_an_answer_from_before_a_cut_does_not_unmute_the_returned_node(nodes):
    """The cable is cut while the others say that the owner's records are complete."""
    for seed in range(10):
        world, ip, (owner, *others) = started(nodes=nodes, seed=seed, annotation="failback=never")
        names = [other.name for other in others]
        owner.process.deliver(owner.process.machine._replica.catch_up, names)
        world.run(WAY_S / 2)
        world.strike(owner, "no_carrier", 2.0 + world.random.random())
        world.run(6.0)
        assert [to for _, moved, _, to in world.moves if moved == ip] == [others[0].name], seed
