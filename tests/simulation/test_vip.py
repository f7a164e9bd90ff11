"""`ferrolb vip` on a virtual clock: every pair of events, cold starts, and the promised times."""

from itertools import combinations, combinations_with_replacement, permutations
from math import inf

import pytest
from tests.support.ownership.firewall import Rule
from tests.support.ownership.planted import VIP_FAULTS
from tests.support.ownership_pairs import ROLES, Case, case_of
from tests.support.ownership_world import GATEWAY_MAC, Network, Setup, time_to_move
from tests.support.repetitions import variants
from tests.support.vip_pairs import VIP_EVENTS, case_at, faults_of
from tests.support.vip_world import LIFETIME_S, VIP, VIP6, VipWorld


def started(*, is_routed=False, **setup):
    world = VipWorld(Setup(**setup), is_routed=is_routed).start()
    world.run(1.0 + world.random.random())
    world.moves.clear()
    return world, world.holders[0]


@pytest.mark.parametrize(
    ("first", "second"),
    variants(
        *combinations_with_replacement(VIP_EVENTS, 2), long=combinations(reversed(VIP_EVENTS), 2)
    ),
)
def test_a_pair_of_events(first, second):
    """The roles take turns; the long profile tries all, and both orders."""
    turn = sum(map([*VIP_EVENTS].index, (first, second)))
    for seed in variants(0, long=range(1, 12)):
        case = case_of(first, second, ROLES[(turn + seed) % 3], seed=seed)
        assert faults_of(case) == [], case


@pytest.mark.parametrize("seed", range(30))
def test_a_generated_pair_with_any_settings(seed):
    assert faults_of(case := case_at(seed)) == [], case


@pytest.mark.parametrize(
    ("planted", "event", "promise"),
    [
        ("a failover takes 5 s", "reboot", "in time"),
        ("a restart moves the address", "restart", "it stays"),
        ("both nodes have the address", "endpoint goes", "never both"),
    ],
)
def test_the_judge_finds_a_planted_fault(planted, event, promise):
    case = Case(Setup(), ((0.0, event, 0),))
    assert faults_of(case) == []
    with VIP_FAULTS[planted]:
        assert any(found.startswith(promise) for found in faults_of(case))


def test_a_node_that_was_paused_while_all_servers_became_slow_does_not_seem_better():
    case = Case(Setup(nodes=4, seed=910675), ((0.0, "all are slow", 0), (0.9, "pause", 1)))
    assert faults_of(case) == []


def test_a_crash_just_after_a_cables_return_leaves_the_address_with_the_successor():
    events = ((0.0, "cable, then a port that blocks", 0), (4.1, "crash", 0))
    assert faults_of(Case(Setup(nodes=4, network=Network.ISOLATED, seed=518256), events)) == []


def test_a_shutdown_just_after_a_quick_reboot_is_no_pause():
    setup = Setup(network=Network.SUPPRESSING, failover_s=4.5, seed=661318)
    assert faults_of(Case(setup, ((0.0, "reboot", 0), (2.9, "shutdown", 0)))) == []


@pytest.mark.parametrize("nodes", [2, 3])
@pytest.mark.parametrize("network", Network)
@pytest.mark.parametrize(
    ("silence", "least_s", "most_s"), [("down", 3.0, 3.7), ("cut", LIFETIME_S + 2, LIFETIME_S + 6)]
)
def test_an_absent_program_is_awaited_after_a_short_silence_only_if_the_address_is_still_there(
    nodes, network, silence, least_s, most_s
):
    world, owner = started(nodes=nodes, network=network, failover_s=3.0)
    world.strike(owner, silence, 2.0)
    world.strike(owner, "stopped")
    assert least_s <= time_to_move(world, VIP, within_s=30.0) <= most_s
    assert world.doubles == []


def test_a_node_that_is_cut_off_does_not_take_its_own_kernel_for_a_witness():
    world, owner = started(nodes=2, has_gateway=False, failover_s=3.0)
    (other,) = (node for node in world.nodes.values() if node is not owner)
    world.strike(other, "cut", 10.0)
    world.run(9.0)
    assert other in world.holders
    world.run(15.0)
    assert world.holders == [owner]


@pytest.mark.parametrize(("own_s", "others_s"), [(3, 0.3), (0.3, 3)])
def test_the_failover_time_of_the_holder_applies(own_s, others_s):
    world, owner = started(failover_s=others_s)
    world.failover_times[owner.name] = own_s
    world.strike(owner, "stopped", 1.0)
    world.run(10)
    assert world.holders == [owner]
    world.strike(owner, "down")
    assert time_to_move(world, VIP, within_s=5) == pytest.approx(own_s + 0.3, abs=0.3)


def test_the_owner_announces_again_when_a_restarted_node_lets_go():
    events = ((0.0, "long silence", 0), (0.36, "crash", 1))
    assert faults_of(case_of("long silence", "crash", (0, 1), seed=1)) == []
    assert faults_of(Case(Setup(nodes=2, network=Network.ISOLATED), events)) == []


def test_a_restarted_node_does_not_act_at_once_on_the_record_of_one_that_was_frozen():
    events = ((0.0, "long crash", 0), (0.1, "long pause", 1))
    assert faults_of(Case(Setup(nodes=4, seed=1), events)) == []


def test_a_node_that_was_frozen_learns_of_a_takeover_before_it_makes_its_own():
    events = ((0.0, "long crash", 0), (0.1, "long pause", 1))
    assert faults_of(Case(Setup(nodes=4, network=Network.SUPPRESSING, seed=83925), events)) == []


def test_a_node_that_was_frozen_waits_a_whole_lifetime_for_the_address_of_an_absent_one():
    world, owner = started(nodes=2)
    (other,) = (node for node in world.nodes.values() if node is not owner)
    world.strike(other, "paused", 22.0)
    world.after(21.0, world.strike, owner, "stopped")
    assert time_to_move(world, VIP, within_s=60.0) == pytest.approx(22 + LIFETIME_S + 2, abs=0.5)
    assert world.doubles == []


@pytest.mark.parametrize("nodes", [2, 3])
@pytest.mark.parametrize(
    ("effect", "least_s", "most_s"),
    [
        ("down", 0.3, 0.5),
        ("killed", 0.0, 0.6),
        ("no_endpoint", 2.0, 3.1),
        ("hung", 3.0, 3.8),
        ("stopped", LIFETIME_S, LIFETIME_S + 2.5),
        ("paused", LIFETIME_S, LIFETIME_S + 5.0),
    ],
)
def test_the_address_moves_in_time_and_does_not_return(nodes, effect, least_s, most_s):
    world, owner = started(nodes=nodes)
    world.strike(owner, effect, 25.0)
    assert least_s <= time_to_move(world, VIP, within_s=40.0) <= most_s
    assert (len(world.moves), len(world.holders), world.doubles) == (1, 1, [])


@pytest.mark.parametrize(
    ("effect", "seconds"), [("no_api", 60.0), ("hung", 30.0), ("slow", 60.0), ("stopped", 5.0)]
)
@pytest.mark.parametrize("seed", range(4))
def test_it_stays_when_all_servers_fail_or_all_programs_restart(effect, seconds, seed):
    world, first = started(seed=seed)
    world.strike(first, "killed", 3.0)
    world.run(6.0)
    (owner,) = world.holders
    for node in world.nodes.values():
        # the owner is the first to notice, and the last to recover
        wait_s = 0.0 if node is owner or effect == "stopped" else world.random.random()
        more_s = (seed if effect == "stopped" else 1.0) if node is owner else 0.0
        world.after(wait_s, world.strike, node, effect, seconds + more_s)
    for _ in range(int(seconds + 20) * 10):
        world.run(0.1)
        assert world.holders == [owner]


@pytest.mark.parametrize("others", ["ready", "slow", "no_endpoint"])
@pytest.mark.parametrize("later_s", [0.0, 0.9])
def test_a_shutdown_is_a_handover_even_if_the_other_servers_have_just_faltered(others, later_s):
    world, owner = started()
    for node in world.nodes.values():
        if node is not owner and others != "ready":
            world.strike(node, others, 1.2)
    world.run(1.0)
    world.restart_speaker(owner, 60.0)
    world.after(later_s, world.strike, owner, "killed")
    assert time_to_move(world, VIP, within_s=30.0) < later_s + 0.2
    assert world.doubles == []


@pytest.mark.parametrize("was_slow", [False, True])
def test_silence_after_sigterm_is_a_shutdown_unless_the_server_was_slow_before(was_slow):
    world, owner = started()
    for node in world.nodes.values() if was_slow else ():
        world.strike(node, "slow")
    world.run(3.0)
    world.restart_speaker(owner, 6.0)
    world.strike(owner, "hung", 4.0)
    assert time_to_move(world, VIP, within_s=9.0) == pytest.approx(
        inf if was_slow else 1.55, abs=0.1
    )


def test_the_lifetime_decides_if_the_server_ends_much_later():
    world, owner = started()
    world.restart_speaker(owner, 60.0)
    world.after(3.0, world.strike, owner, "killed")
    assert LIFETIME_S + 1 < time_to_move(world, VIP, within_s=30.0) < LIFETIME_S + 4
    assert world.doubles == []


def test_a_hung_server_loses_it_to_a_slow_one_in_the_end():
    world, owner = started()
    for node in world.nodes.values():
        world.strike(node, "hung" if node is owner else "slow")
    assert 10.0 < time_to_move(world, VIP, within_s=60.0) < 60.0


@pytest.mark.parametrize("apart_s", [0.0, 0.05, 1.0, 2.05, 5.0])
@pytest.mark.parametrize("order", [*permutations(("n1", "n2", "n3"))])
def test_one_node_takes_it_after_a_cold_start_without_any_server(order, apart_s):
    world = VipWorld(Setup())
    world.nodes = {name: world.nodes[name] for name in order}
    for node in world.nodes.values():
        world.strike(node, "no_api")
    world.start(apart_s=apart_s).run(3.0)
    assert (len(world.holders), world.doubles) == (1, [])


def test_it_stays_while_only_the_gossip_fails():
    world, owner = started()
    world.strike(owner, "no_gossip")
    world.run(60.0)
    assert (world.holders, world.moves) == ([owner], [])


def test_it_stays_until_a_successor_asks_for_it():
    world, owner = started()
    world.strike(owner, "no_gossip")
    world.strike(owner, "killed")
    for _ in range(50):
        world.run(0.1)
        assert world.holders == [owner]


def test_it_leaves_a_card_without_carrier_while_the_gossip_uses_another():
    world, owner = started(has_second_card=True)
    world.strike(owner, "no_carrier")
    assert time_to_move(world, VIP, within_s=1.0) < 0.1


def test_it_is_withheld_until_a_foreign_host_has_gone():
    world = VipWorld(Setup())
    world.hosts[VIP] = GATEWAY_MAC
    assert not world.start().holders
    del world.hosts[VIP]
    world.run(30.0)
    assert len(world.holders) == 1


def test_with_bgp_each_ready_node_has_it_and_the_last_one_keeps_it():
    world, _ = started(is_routed=True)
    nodes = [*world.nodes.values()]
    for number, node in enumerate(nodes):
        assert {*world.holders} == {*nodes[number:]}
        world.strike(node, "no_endpoint")
        world.run(3.5)
    assert world.holders == nodes[-1:]


BOTH = (VIP, VIP6)


def started_with(addresses, **setup):
    """Return the world, and its nodes with the holder first."""
    world = VipWorld(Setup(**setup))
    world.vips = dict.fromkeys(world.nodes, addresses)
    world.start().run(5)
    return world, sorted(world.nodes.values(), key=lambda node: node not in world.holders)


def restart_and_expect_no_move(world, node, addresses):
    holders = world.holders
    world.restart_speaker(node, 2.0)
    for _ in range(200):
        world.run(0.05)
        assert [world.holders_of(ip) for ip in addresses] == [holders] * len(addresses)


def fail_over_through_all(world):
    """Let the holder's server end, until each node has had its addresses."""
    effects = []
    for _ in range(len(world.nodes) - 1):
        (holder,) = world.holders
        world.strike(holder, "killed", 4.0 * (len(world.nodes) - 1 - len(effects)))
        effects.append(holder)
        world.run(1.5)
        (successor,) = world.holders
        assert successor not in effects
        for _ in range(50):
            assert all(world.holders_of(ip) == [successor] for ip in world.vips[successor.name])
            world.run(0.05)
    assert world.doubles == []
    world.run(5)


@pytest.mark.parametrize("order", [1, -1], ids=["holder first", "holder last"])
@pytest.mark.parametrize("has_failovers", [False, True])
def test_both_families_stay_together_through_a_rollout(order, has_failovers):
    world, nodes = started_with(BOTH)
    for node in nodes[::order]:
        restart_and_expect_no_move(world, node, BOTH)
        if has_failovers:
            fail_over_through_all(world)
    assert world.holders[0].process.machine.records[VIP6].node == world.holders[0].name


@pytest.mark.parametrize("order", [1, -1], ids=["holder first", "holder last"])
@pytest.mark.parametrize("first", BOTH, ids=str)
def test_the_address_moves_while_a_family_is_added_node_by_node(first, order):
    world, nodes = started_with((first,))
    for node in nodes[::order]:
        world.vips[node.name] = BOTH
        restart_and_expect_no_move(world, node, [first])
        fail_over_through_all(world)


def test_a_node_that_hears_no_udp_gets_the_address_by_a_detour():
    world, (holder, other) = started_with(BOTH, nodes=2)
    world.firewall.rules.append(Rule("drop", "udp", "all", "all"))
    world.strike(holder, "killed")
    world.run(6)
    assert world.holders == [other]
