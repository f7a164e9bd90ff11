"""A plan for the changed addresses equals a plan from scratch, and ignores all others."""

import tomllib
from ipaddress import ip_address
from pathlib import Path
from random import Random

import pytest
from tests.support.forwarding_world import App, World
from tests.support.repetitions import variants
from tests.support.work import counting

from ferrolb.decisions.forwarding import Target

CEILINGS = tomllib.loads((Path(__file__).parents[1] / "ceilings.toml").read_text())["moved_pod"]
NODES = ("n1", "n2", "n3", "n4")


class Recorded(World):
    """Notes all that the speakers send and tell."""

    def __init__(self, seed, *, from_scratch):
        self.from_scratch = from_scratch
        self.trace = []
        super().__init__(len(NODES), seed=seed)
        for node in self.nodes.values():
            node.judges_probation = True
        self._gossip()

    def _step(self, node):
        check = node.check
        check._must_plan |= self.from_scratch and bool(check._changed)
        super()._step(node)
        facts = (check.findings, check.by_pool(), check.lane_facts(), check._segments.serving)
        self.trace.append((self.now, node.name, check._queries, *facts))

    def elect(self):
        pass


def random_app(ip, random):
    homes = tuple(random.sample(NODES, random.choice([1, 1, 2, 3])))
    return App(
        ip,
        homes,
        is_local=random.random() < 0.2,
        port=random.choice([80, 80, 80, 443, 0]),
        has_ranges=random.random() < 0.2,
        namespace=random.choice("aaabcd"),
        hung=set(homes) if random.random() < 0.2 else set(),
    )


def play(seed, *, from_scratch):
    world = Recorded(seed, from_scratch=from_scratch)
    random = Random(seed)
    ips = [ip_address("10.20.128.1") + n for n in range(30)] + [ip_address("fd00::1")]
    for _ in range(80):
        for ip in random.sample(ips, random.choice([1, 1, 2, 8])):
            world.apps[ip] = random_app(ip, random)
            if random.random() < 0.25:
                del world.apps[ip]
        world.update()
        node = world.nodes[random.choice(NODES)]
        if (chance := random.random()) < 0.1:
            node.faults = set() if node.faults else {"no-rules"}
        elif chance < 0.15 and node.check:
            world.stop(node.name)
        elif not node.check:
            world.start(node.name)
        world.run(random.choice([0.25, 1, 3]))
    return world.trace


@pytest.mark.parametrize("seed", variants(0, 1, long=range(2, 40)))
def test_speakers_act_as_if_they_planned_from_scratch(seed):
    for ours, expected in zip(
        play(seed, from_scratch=False), play(seed, from_scratch=True), strict=True
    ):
        assert ours == expected


def test_a_moved_pod_costs_the_same_among_many_services():
    world = Recorded(0, from_scratch=False)
    world.add("n2", count=300)
    ip = world.add("n3", count=300).ip
    world.run(10)
    world.add("n3")  # the first change after the start lets each sample keep a Service that passes
    world.run(2)
    node = world.nodes["n1"]
    moved = Target(ip, "p", "eth1", 80, frozenset({"n2"}), namespace="default")
    with counting() as work:
        node.check.update_targets({ip: moved})
        node.check.step(node.answers, now=world.now)
    assert work.calls["Sample.add"]
    assert work.lines <= CEILINGS["plan_lines"]
