"""After a long absence, a speaker repeats `nodeAssigned` only if another Event may be newer."""

import asyncio

from tests.programs.cluster import bare, in_virtual_time
from tests.programs.manifests import served
from tests.programs.objects import (
    flags,
)
from tests.programs.operations import deploy_after_long_absence
from tests.programs.places import observe
from tests.support.cluster import advertisement, pool

NODES = ("n1", "n2")


async def is_repeated(*, grace_s=60, do_all_crash=False, **service):
    async with bare(NODES, flags("gossip", restart_grace_s=grace_s)) as cluster:
        cluster.apply(pool("a", "10.0.0.0/24"), advertisement(), *served("web", **service))
        cluster.start("c1")
        await asyncio.sleep(3)
        cluster.deploy(*NODES)
        await asyncio.sleep(3)
        owner = observe(cluster)["default/web"]["layer2"]
        [other] = set(NODES) - {owner}
        cluster.kill(owner)
        if do_all_crash:
            cluster.kill(other)
        await asyncio.sleep(15)
        if do_all_crash:
            deploy_after_long_absence(cluster, other)
            await asyncio.sleep(5)
        cluster.server.event_messages.clear()
        deploy_after_long_absence(cluster, owner)
        await asyncio.sleep(5)
        assert observe(cluster)["default/web"]["layer2"] == owner
        return f'announcing from node "{owner}"' in cluster.server.event_messages


@in_virtual_time
async def test_an_address_that_has_stayed_gets_no_event():
    assert not await is_repeated()


@in_virtual_time
async def test_an_address_that_has_moved_and_returns_gets_an_event():
    assert await is_repeated(grace_s=5)


@in_virtual_time
async def test_an_address_that_no_other_node_may_announce_gets_an_event():
    assert await is_repeated(externalTrafficPolicy="Local", homes=["n1"])


@in_virtual_time
async def test_an_address_gets_an_event_after_all_speakers_were_down():
    assert await is_repeated(do_all_crash=True)
