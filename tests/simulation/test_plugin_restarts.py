"""calico-node restarts under whole speakers, which announce on layer 2 and by BGP."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, node, pool, service
from tests.support.memory_cluster import MemoryCluster, network_down
from tests.support.observing import endpoints
from tests.support.routing import bgp_ad, peer_object

from ferrolb.decisions.election import elect
from ferrolb.model import parse_address
from ferrolb.speaker.options import FailoverProfile

NODES = ("n1", "n2")
ADDRESSES = (f"10.0.0.{host}" for host in range(1, 30))
OF_N1 = [ip for ip in ADDRESSES if elect(parse_address(ip), NODES, scores={})[0] == "n1"]
KEPT = ("n1", {"n1", "n2"})
MOVED = ("n2", {"n2"})
NOT_READY = {"type": "Ready", "status": "False"}


@pytest.fixture(autouse=True)
def _in_memory(monkeypatch, only_errors_logged):
    replace_sockets_with_segment(monkeypatch)


class Cluster(MemoryCluster):
    def add(self, name, **spec):
        """Create a Service whose address the hash gives to n1, where its Pod runs."""
        ip = OF_N1[len(self.api.objects["services"])]
        self.apply(endpoints(name, "n1"))
        self.apply(service(name, ipFamilyPolicy="SingleStack", loadBalancerIP=ip, **spec))

    async def set_conditions(self, *conditions, **more):
        await self.api.patch("/api/v1/nodes/n1", {"status": {"conditions": [*conditions]}, **more})

    async def after(self, seconds, name="web"):
        """Return the node that answers for a Service, and those with routes."""
        await asyncio.sleep(seconds)
        found = self.observe()[f"default/{name}"]
        return found["layer2"], set(found["bgp"])


@asynccontextmanager
async def started():
    async with asyncio.TaskGroup() as group:
        cluster = Cluster(group, has_gossip=True, profile=FailoverProfile.FAST)
        for obj in (pool("a", "10.0.0.0/24"), advertisement(), bgp_ad(), peer_object()):
            cluster.apply(obj)
        cluster.add("web")
        cluster.start_controller()
        for name in NODES:
            cluster.apply(node(name))
            cluster.start_speaker(name)
        assert await cluster.after(9) == KEPT
        yield cluster
        for task in cluster.tasks.values():
            task.cancel()


@pytest.mark.parametrize(("age_s", "left_s"), [(0, 60), (30, 30), (-3600, 60)])
def test_the_node_keeps_address_and_route_for_a_minute_that_nothing_extends(age_s, left_s):
    async def story():
        async with started() as cluster:
            await cluster.set_conditions(network_down(age_s=age_s))
            assert await cluster.after(10) == KEPT
            await cluster.set_conditions(network_down())
            assert await cluster.after(left_s - 15) == KEPT
            assert await cluster.after(8) == MOVED
            await cluster.set_conditions()
            assert await cluster.after(3) == KEPT
            await cluster.set_conditions(network_down())
            assert await cluster.after(10) == KEPT

    run_virtual(story())


def test_the_node_gets_only_those_new_addresses_that_no_other_can_take():
    async def story():
        async with started() as cluster:
            await cluster.set_conditions(network_down())
            await asyncio.sleep(1)
            cluster.add("new")
            cluster.add("local", externalTrafficPolicy="Local")
            assert await cluster.after(5, "new") == MOVED
            assert await cluster.after(0, "local") == ("n1", {"n1"})
            assert await cluster.after(0) == KEPT

    run_virtual(story())


@pytest.mark.parametrize(
    ("condition", "others", "more"),
    [
        ({"reason": "NoRouteCreated"}, [], {}),
        ({"lastTransitionTime": None}, [], {}),
        ({}, [NOT_READY], {}),
        ({}, [], {"spec": {"unschedulable": True}}),
        ({}, [], {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}}),
    ],
    ids=["another reason", "no time", "not ready", "cordoned", "maintenance"],
)
def test_anything_but_a_restart_moves_address_and_route_at_once(condition, others, more):
    async def story():
        async with started() as cluster:
            await cluster.set_conditions(network_down())
            assert await cluster.after(3) == KEPT
            await cluster.set_conditions(network_down() | condition, *others, **more)
            assert await cluster.after(3) == MOVED

    run_virtual(story())


def test_speakers_of_an_older_protocol_move_the_address_at_once(monkeypatch):
    monkeypatch.setattr("ferrolb.speaker.members.metadata.PROTOCOL", 3)

    async def story():
        async with started() as cluster:
            await cluster.set_conditions(network_down())
            assert await cluster.after(3) == MOVED

    run_virtual(story())


def test_a_rebooted_node_announces_nothing_until_calico_is_up():
    async def story():
        async with started() as cluster:
            await cluster.drain("n1")
            cluster.add("local", externalTrafficPolicy="Local")
            assert await cluster.after(10) == MOVED
            cluster.apply(node("n1"))
            await cluster.set_conditions(network_down())
            cluster.start_speaker("n1")
            assert await cluster.after(15) == MOVED
            assert await cluster.after(0, "local") == (None, set())
            await cluster.set_conditions()
            assert await cluster.after(5) == KEPT

    run_virtual(story())
