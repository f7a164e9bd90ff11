"""Which Pods the announcing node, n1, keeps new connections from."""

import asyncio

import pytest
from tests.programs.cluster import in_virtual_time, running
from tests.programs.objects import NODES, WEB, flags, node, pod_ip, pods, spec

THREE = node("n3") | pods(*NODES)
CALM_S = 10
"""Until the pings have slowed down."""


def three(*patches):
    return running(NODES, THREE, *patches, for_s=CALM_S)


async def avoided(cluster, *, after_s):
    await asyncio.sleep(after_s)
    rules = cluster["n1"].rules.get("steering")
    return {str(pod) for _, pod in rules.pairs} if rules else set()


@in_virtual_time
async def test_a_node_without_addresses_is_avoided_while_it_is_dead():
    async with three() as cluster:
        assert not await avoided(cluster, after_s=0)
        cluster.unplug("n3")
        assert await avoided(cluster, after_s=1) == {pod_ip("n3")}
        assert await avoided(cluster, after_s=40) == {pod_ip("n3")}
        cluster.plug("n3")
        assert not await avoided(cluster, after_s=1)


@in_virtual_time
async def test_a_pod_is_avoided_until_the_proxy_has_had_time_to_drop_it():
    async with three() as cluster:
        cluster.unplug("n3")
        await asyncio.sleep(20)
        cluster.change(pods("n1", "n2"))
        assert await avoided(cluster, after_s=3) == {pod_ip("n3")}
        assert not await avoided(cluster, after_s=12)


@pytest.mark.parametrize(
    "patch",
    [spec(WEB, sessionAffinity="ClientIP"), pods("n3"), flags("speaker", avoids_dead_pods=False)],
    ids=["session affinity", "no living endpoint", "turned off"],
)
@in_virtual_time
async def test_some_services_are_left_alone(patch):
    async with three(patch) as cluster:
        cluster.unplug("n3")
        assert not await avoided(cluster, after_s=3)


@in_virtual_time
async def test_a_node_that_is_cut_off_avoids_nothing():
    async with three() as cluster:
        cluster.unplug("n1")
        for _ in range(20):
            assert not await avoided(cluster, after_s=0.2)
