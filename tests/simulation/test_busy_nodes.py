"""Speakers that get little CPU, and nodes whose failover time allows fewer pings."""

from math import inf
from statistics import median

import pytest
from tests.support.ownership_world import started, time_to_move

RUN_S = 0.002
"""What a quota of 20m allows at a time."""

PERIODS_S = (0.1, 0.45, 1.5)
"""Between two turns of a starved speaker: the quota's period, or several if it has much to do."""


def starve(world, nodes, *, period_s):
    for node in nodes:
        world.strike(node, "paused", period_s - RUN_S)
    world.after(period_s - RUN_S / 2, world.gossip)
    world.after(period_s, lambda: starve(world, nodes, period_s=period_s))


def time_after_death(**setup):
    world, ip, (owner, *_) = started(**setup)
    world.strike(owner, "down")
    return time_to_move(world, ip, within_s=4)


@pytest.mark.parametrize("failover_s", [0.3, 3])
@pytest.mark.parametrize("period_s", PERIODS_S)
class TestStarvedSpeakers:
    @pytest.mark.parametrize("loss", [0, 0.2])
    def test_take_nothing_from_each_other(self, period_s, failover_s, loss):
        world, _, nodes = started(failover_s=failover_s)
        world.loss = loss
        for node in nodes:
            starve(world, [node], period_s=period_s)
            world.run(period_s / len(nodes))
        world.run(30)
        assert world.moves == []

    def test_take_nothing_from_a_node_that_pauses_again_and_again(self, period_s, failover_s):
        world, _, (owner, *others) = started(failover_s=failover_s)
        starve(world, others, period_s=period_s)
        for _ in range(10):
            world.strike(owner, "cut", 0.8 * failover_s)
            world.run(failover_s + world.random.random())
        assert world.moves == []

    def test_replace_a_dead_node_late_and_once(self, period_s, failover_s):
        world, ip, (owner, successor) = started(nodes=2, failover_s=failover_s)
        starve(world, [successor], period_s=period_s)
        world.strike(owner, "down")
        assert failover_s <= time_to_move(world, ip, within_s=100 * period_s) < inf
        assert [moved for _, moved, _, _ in world.moves].count(ip) == 1


@pytest.mark.parametrize("nodes", [3, 7])
@pytest.mark.parametrize(("failover_s", "promised_s"), [(0.3, 0.4), (3, 3.5)])
def test_a_death_takes_the_promised_time_at_the_median(nodes, failover_s, promised_s):
    times = [time_after_death(nodes=nodes, failover_s=failover_s, seed=seed) for seed in range(7)]
    assert min(times) >= failover_s
    assert median(times) <= promised_s


@pytest.mark.parametrize("seed", range(5))
def test_a_physical_node_is_replaced_in_time_if_the_only_witness_is_virtual(seed):
    world, _, _ = started(
        failover_s=3, other_failover_s=0.3, has_gateway=False, addresses=12, seed=seed
    )
    physical = world.nodes["n2"]
    moving = [*physical.process.answers_for]
    world.strike(physical, "down")
    world.run(0.5)
    assert moving
    assert all(map(world.announcers, moving))


@pytest.mark.parametrize(("failover_s", "per_s"), [(0.3, 10), (1.2, 5), (3, 2), (30, 2)])
def test_pings_follow_the_failover_time_of_the_watched_node(failover_s, per_s, monkeypatch):
    world, _, _ = started(nodes=2, other_failover_s=failover_s, addresses=12)
    pinged, send = [], world.echo

    def count(node, echo):
        pinged.append(echo.node)
        return send(node, echo)

    monkeypatch.setattr(world, "echo", count)
    world.run(10)
    assert pinged.count("n1") == pytest.approx(100, abs=1)
    assert pinged.count("n2") == pytest.approx(10 * per_s, abs=1)
