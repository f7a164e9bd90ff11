"""What a rebooted node leaves to others, for any number of Services and any placement of Pods."""

from itertools import combinations

import pytest
from tests.support.forwarding_world import World
from tests.support.repetitions import variants


class Reboot(World):
    """A cluster whose n1 is about to start. Nothing is elected, so n1 announces nothing."""

    def __init__(self, nodes, placements, *, seed=0):
        super().__init__(nodes, seed=seed)
        for node in self.nodes.values():
            node.judges_probation = True
        self.stop("n1")
        for homes in placements:
            self.add(*homes)
        self.run(12)
        self.n1 = self.nodes["n1"]
        self.released = set()

    def elect(self):
        pass

    def boot(self, seconds):
        """Start n1, and collect all that it releases, even for a moment."""
        self.start("n1")
        self.watch(seconds)

    def watch(self, seconds):
        for _ in range(2 * seconds):
            self.run(0.5)
            check = self.n1.check
            is_waiting = check.probation.failback_obstacle
            self.released |= {ip for ip in self.apps if not (is_waiting and ip in check.held)}

    def without_a_pod_on(self, name):
        return {ip for ip, app in self.apps.items() if name not in app.homes}


def names(first, last):
    return [f"n{number}" for number in range(first, last + 1)]


PLACEMENTS = {
    "alternating": (3, [("n2",), ("n3",)] * 75),
    "only the last": (3, [("n2",)] * 149 + [("n3",)]),
    "nearly all": (4, [("n3",)] * 149 + [("n2",)]),
    "always two": (3, [("n2", "n3")] * 40),
    "on all nodes": (4, [names(1, 4)] * 40),
    "beside its own Pod": (3, [("n2",)] * 120 + [("n1", "n3")]),
    "all pairs": (6, [*combinations(names(1, 6), 2)] * 3),
    "more nodes than first probes": (40, [(name,) for name in reversed(names(2, 40))]),
}


@pytest.mark.parametrize("seed", variants(0, long=range(1, 10)))
@pytest.mark.parametrize("placement", PLACEMENTS)
def test_a_missing_tunnel_holds_just_the_services_that_need_it(placement, seed):
    world = Reboot(*PLACEMENTS[placement], seed=seed)
    world.n1.unreachable = {"n3"}
    world.boot(30)
    assert world.released == world.without_a_pod_on("n3")
    world.n1.unreachable = set()
    world.watch(30)
    assert world.released == world.apps.keys()


@pytest.mark.parametrize("placement", PLACEMENTS)
def test_a_healthy_node_is_released_at_once(placement):
    world = Reboot(*PLACEMENTS[placement])
    world.boot(3)
    assert world.released == world.apps.keys()


def test_a_healthy_node_needs_few_probes_for_many_services():
    world = Reboot(5, [("n2",), ("n3", "n4"), ("n1", "n5")] * 200)
    world.boot(3)
    assert world.released == world.apps.keys()


@pytest.mark.parametrize("seed", variants(0, long=range(1, 10)))
def test_pods_that_hang_for_all_nodes_hold_nothing(seed):
    world = Reboot(5, [("n2", "n3")] * 60, seed=seed)
    for app in world.apps.values():
        app.hung = {"n3"}
    world.boot(20)
    assert world.released == world.apps.keys()
    assert not world.n1.check.findings.faults


def test_once_a_service_fails_each_other_needs_its_own_pass():
    world = Reboot(4, [("n2",)] * 160)
    failing = {*[*world.apps][5::30]}
    world.n1.faults = set(failing)
    world.boot(25)
    assert world.released == world.apps.keys() - failing


def test_services_without_conclusive_probes_wait_for_their_pods_node():
    world = Reboot(4, [("n2",), ("n3",)])
    for home in ("n2", "n3"):
        world.add(home, port=0)
        world.add(home, has_ranges=True)
    world.add("n2", "n3", is_sticky=True)
    world.n1.unreachable = {"n3"}
    world.boot(10)
    assert world.released == world.without_a_pod_on("n3")


def test_more_failing_ranges_than_the_gossip_carries():
    world = Reboot(3, [])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("ferrolb.model.ranges.MAX_RANGES", 5)
        for home in ("n2", "n3") * 20:
            world.add(home)
        world.n1.unreachable = {"n3"}
        world.boot(10)
    assert world.released <= world.without_a_pod_on("n3")
