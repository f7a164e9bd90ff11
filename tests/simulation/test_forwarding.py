"""The forwarding check moves addresses off a node that does not serve them, and no others."""

import pytest
from tests.support.forwarding_world import FAULTS, settled
from tests.support.repetitions import amount

from ferrolb.model import FaultCause, ProbeOutcome

pytestmark = pytest.mark.parametrize("seed", range(amount(2, long=20)))


class TestNothingMoves:
    @pytest.mark.parametrize("kind", [{}, {"is_local": True}, {"is_sticky": True}], ids=str)
    @pytest.mark.parametrize("hung", [2, 4])
    def test_when_pods_hang_and_recover(self, seed, kind, hung):
        world, app, _ = settled(seed, 4, pods=4, **kind)
        app.hung = set(app.homes[-hung:])
        world.run(200)
        app.hung = set()
        world.run(20)
        assert (world.moves, world.ever_named) == ({}, set())

    @pytest.mark.parametrize("admitted", [0, 1])
    def test_when_a_policy_drops_probers(self, seed, admitted):
        world, app, _ = settled(seed)
        app.refused = set(world.random.sample([*world.nodes], 5 - admitted))
        world.run(120)
        assert (world.moves, world.ever_named) == ({}, set())

    @pytest.mark.parametrize("port", [80, 0])
    @pytest.mark.parametrize("is_everywhere", [False, True])
    def test_with_a_fifth_of_the_frames_lost(self, seed, is_everywhere, port):
        world, _, owner = settled(seed, 3, port=port)
        for node in world.nodes.values() if is_everywhere else [owner]:
            node.loss = 0.2
        world.run(600)
        assert (world.moves, world.ever_named) == ({}, set())

    @pytest.mark.parametrize("fault", FAULTS)
    def test_when_most_nodes_fail_and_recover(self, seed, fault):
        world, app, owner = settled(seed)
        others = [
            each for each in world.nodes.values() if each.name not in {owner.name, *app.homes}
        ]
        failing = [owner, *others[:2]]
        for node in failing:
            node.faults.add(fault)
        world.run(30)
        assert owner.name in world.named()
        for node in failing:
            node.faults.clear()
        world.run(30)
        assert (world.moves, world.named()) == ({}, {})

    def test_when_probes_overrule_a_sign(self, seed):
        world, _, owner = settled(seed, 2)
        owner.faults.add("seemingly no-forwarding")
        world.run(120)
        assert (world.moves, world.ever_named) == ({}, set())

    def test_when_a_local_service_loses_the_way_to_other_pods(self, seed):
        world, _, owner = settled(seed, 3, pods=3, is_local=True, port=0)
        owner.faults.add("no-overlay")
        world.run(30)
        assert (world.moves, world.ever_named) == ({}, set())

    @pytest.mark.parametrize("fault", FAULTS)
    def test_when_a_node_has_never_passed(self, seed, fault):
        world, _, _ = settled(seed, 3)
        world.add_node()
        world.nodes["n4"].faults.add(fault)
        world.run(60)
        assert not world.ever_named
        assert world.nodes["n3"].check.by_pool()["n4", "p"] is ProbeOutcome.SILENT

    def test_when_probes_fail_without_a_control(self, seed):
        world, _, owner = settled(seed, 2)
        owner.faults.add("no-rules")
        world.run(60)
        assert not world.moves

    @pytest.mark.parametrize("is_metallb", [False, True], ids=["report", "MetalLB"])
    def test_while_the_check_only_reports(self, seed, is_metallb):
        world, app, owner = settled(seed, may_move=is_metallb)
        world.nodes[app.homes[0]].is_metallb = is_metallb
        owner.faults.add("no-rules")
        world.run(30)
        assert (world.moves, world.ever_named) == ({}, {owner.name})


@pytest.mark.parametrize("fault", FAULTS)
class TestAFault:
    @pytest.mark.parametrize(("nodes", "version"), [(3, 4), (5, 6)])
    def test_of_the_owner_moves_the_address_until_it_has_passed_for_a_minute(
        self, seed, fault, nodes, version
    ):
        world, app, owner = settled(seed, nodes, version=version)
        owner.faults.add(fault)
        world.run(9)
        assert world.owners[app.ip] != owner.name
        world.run(30)
        assert world.named() == {owner.name: {FAULTS[fault]}}
        owner.faults.clear()
        world.run(59)
        assert (world.moves, world.named()) == ({app.ip: 1}, {})
        world.run(10)
        assert (world.owners[app.ip], world.ever_named) == (owner.name, {owner.name})

    def test_of_a_standby_is_named_and_passed_over(self, seed, fault):
        world, app, owner = settled(
            seed,
            pods=5,
            is_local=fault in ("no-forwarding", "no-vlan"),
            port=0 if fault == "no-overlay" else 80,
        )
        world.maintenance = {owner.name}
        world.elect()
        standby, world.maintenance = world.owners[app.ip], set()
        world.elect()
        world.nodes[standby].faults.add(fault)
        world.run(10)
        assert world.named().keys() == {standby}
        world.maintenance = {owner.name}
        world.elect()
        assert world.owners[app.ip] not in {owner.name, standby}
        world.stop(owner.name)
        assert world.owners[app.ip] != standby

    def test_that_comes_and_goes_moves_the_address_once(self, seed, fault):
        world, app, owner = settled(seed, 3)
        for _ in range(30):
            owner.faults ^= {fault}
            world.run(20)
        assert world.moves == {app.ip: 1}

    def test_outlasts_a_restart_of_each_speaker(self, seed, fault):
        world, app, owner = settled(seed, 4)
        owner.faults.add(fault)
        world.run(15)
        for name in world.nodes:
            world.stop(name)
            world.run(3)
            world.start(name)
            world.run(3)
            assert world.owners[app.ip] != owner.name
        world.run(90)
        assert world.owners[app.ip] != owner.name


@pytest.mark.parametrize("port", [80, 0])
@pytest.mark.parametrize("fault", ["no-forwarding", "no-overlay", "no-vlan"])
def test_signs_and_segments_need_only_two_nodes(seed, fault, port):
    world, app, owner = settled(seed, 2, port=port)
    owner.faults.add(fault)
    world.run(9)
    assert (world.moves, world.ever_named) == ({app.ip: 1}, {owner.name})


def test_a_node_is_found_although_its_own_pod_fails_the_control_too(seed):
    world, app, owner = settled(seed, 3, pods=3)
    owner.faults.add("forward-drop")
    world.run(10)
    assert (world.moves, world.ever_named) == ({app.ip: 1}, {owner.name})


def test_one_failing_address_among_working_ones_stays(seed):
    world, app, owner = settled(seed, 3)
    world.add(*app.homes, count=5)
    world.add(*app.homes, count=10, port=0)
    world.run(20)
    owner.faults.add(app.ip)
    world.run(60)
    assert (world.moves, world.ever_named) == ({}, set())


def test_hundreds_of_addresses_leave_together_but_none_without_probes(seed):
    world, app, owner = settled(seed, 3)
    world.add(*app.homes, count=460, namespace="shop")
    world.add(owner.name, count=30)
    world.add(*app.homes, count=10, port=0)
    world.run(10)
    owner.faults.add("no-rules")
    world.run(8)
    assert {world.apps[ip].port for ip, name in world.owners.items() if name == owner.name} == {0}
    assert all(world.apps[ip].port for ip in world.moves)


@pytest.mark.parametrize(("lost_s", "is_fault"), [(2.5, False), (10, True)])
def test_only_a_confirmed_loss_of_routes_outlasts_a_time_without_pods(seed, lost_s, is_fault):
    world, app, owner = settled(seed, 2)
    owner.faults.add("no-overlay")
    world.run(lost_s)
    owner.unreadable = {FaultCause.PODS}
    world.run(20)
    owner.unreadable = set()
    world.run(90)
    assert (world.owners[app.ip] != owner.name) is is_fault


def test_the_wait_doubles_when_a_fault_repeats(seed):
    world, app, owner = settled(seed, 3)
    for wait_s in (60, 120):
        owner.faults.add("no-forwarding")
        world.run(10)
        owner.faults.clear()
        world.run(wait_s - 1)
        assert world.owners[app.ip] != owner.name
        world.run(5)
        assert world.owners[app.ip] == owner.name


def test_a_speaker_at_rest_sends_one_query_a_second(seed):
    world, _, _ = settled(seed, 12, pods=3)
    world.add("n1", count=50, version=6)
    world.add("n2", count=5, refused=set(world.nodes))
    world.queries.clear()
    world.run(3)
    assert max(world.queries.values()) <= 40, "new lanes get one short burst"
    world.queries.clear()
    world.run(100)
    assert max(world.queries.values()) == 100
