"""calico-node restarts under whole speakers, which announce on layer 2 and by BGP."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from tests.programs.cluster import bare, in_virtual_time
from tests.programs.manifests import network_down
from tests.programs.operations import drain
from tests.programs.places import observe
from tests.support.cluster import advertisement, node, pool, service
from tests.support.observing import endpoints
from tests.support.routing import bgp_ad, peer_object

from ferrolb.decisions.election import elect
from ferrolb.model import parse_address

NODES = ("n1", "n2")
ADDRESSES = (f"10.0.0.{host}" for host in range(1, 30))
OF_N1 = [ip for ip in ADDRESSES if elect(parse_address(ip), NODES, scores={})[0] == "n1"]
KEPT = ("n1", {"n1", "n2"})
MOVED = ("n2", {"n2"})
NOT_READY = {"type": "Ready", "status": "False"}


def add(cluster, name, **spec):
    """Create a Service whose address the hash gives to n1, where its Pod runs."""
    ip = OF_N1[len(cluster.server.objects["services"])]
    cluster.apply(endpoints(name, "n1"))
    cluster.apply(service(name, ipFamilyPolicy="SingleStack", loadBalancerIP=ip, **spec))


def set_conditions(cluster, *conditions, **more):
    cluster.change({"Node n1": {"status": {"conditions": [*conditions]}, **more}})


async def after(cluster, seconds, name="web"):
    """Return the node that answers for a Service, and those with routes."""
    await asyncio.sleep(seconds)
    found = observe(cluster)[f"default/{name}"]
    return found["layer2"], set(found["bgp"])


@asynccontextmanager
async def started():
    async with bare(NODES) as cluster:
        cluster.add_router("10.99.0.1", asn=64513)
        cluster.apply(pool("a", "10.0.0.0/24"), advertisement(), bgp_ad(), peer_object())
        add(cluster, "web")
        cluster.start("c1")
        cluster.deploy(*NODES)
        assert await after(cluster, 9) == KEPT
        yield cluster


@pytest.mark.parametrize(("age_s", "left_s"), [(0, 60), (30, 30), (-3600, 60)])
@in_virtual_time
async def test_the_node_keeps_address_and_route_for_a_minute_that_nothing_extends(age_s, left_s):
    async with started() as cluster:
        set_conditions(cluster, network_down(age_s=age_s))
        assert await after(cluster, 10) == KEPT
        set_conditions(cluster, network_down())
        assert await after(cluster, left_s - 15) == KEPT
        assert await after(cluster, 8) == MOVED
        set_conditions(cluster)
        assert await after(cluster, 3) == KEPT
        set_conditions(cluster, network_down())
        assert await after(cluster, 10) == KEPT


@in_virtual_time
async def test_the_node_gets_only_those_new_addresses_that_no_other_can_take():
    async with started() as cluster:
        set_conditions(cluster, network_down())
        await asyncio.sleep(1)
        add(cluster, "new")
        add(cluster, "local", externalTrafficPolicy="Local")
        assert await after(cluster, 5, "new") == MOVED
        assert await after(cluster, 0, "local") == ("n1", {"n1"})
        assert await after(cluster, 0) == KEPT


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
@in_virtual_time
async def test_anything_but_a_restart_moves_address_and_route_at_once(condition, others, more):
    async with started() as cluster:
        set_conditions(cluster, network_down())
        assert await after(cluster, 3) == KEPT
        set_conditions(cluster, network_down() | condition, *others, **more)
        assert await after(cluster, 3) == MOVED


@in_virtual_time
async def test_speakers_without_records_move_the_address_at_once(monkeypatch):
    monkeypatch.setattr("ferrolb.speaker.members.metadata.PROTOCOL", 0)
    async with started() as cluster:
        set_conditions(cluster, network_down())
        assert await after(cluster, 3) == MOVED


@in_virtual_time
async def test_a_rebooted_node_announces_nothing_until_calico_is_up():
    async with started() as cluster:
        await drain(cluster, "n1")
        add(cluster, "local", externalTrafficPolicy="Local")
        assert await after(cluster, 10) == MOVED
        cluster.apply(node("n1"))
        set_conditions(cluster, network_down())
        cluster.deploy("n1")
        assert await after(cluster, 15) == MOVED
        assert await after(cluster, 0, "local") == (None, set())
        set_conditions(cluster)
        assert await after(cluster, 5) == KEPT
