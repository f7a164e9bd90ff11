"""Whole speakers that start at the same moment, as after a power cut, with a slow gossip."""

import asyncio

import pytest
from tests.programs.cluster import bare, in_virtual_time
from tests.programs.manifests import served
from tests.programs.places import announcers
from tests.support.cluster import advertisement, pool

NODES = ("n1", "n2", "n3")
SERVICES = 9
GOSSIP_DELAY_S = 0.3
"""The others learn so late what a speaker says of itself."""


@pytest.mark.rule("L1")
@in_virtual_time
async def test_each_address_is_claimed_by_one_node_only():
    async with bare(NODES) as cluster:
        cluster.apply(pool("a", "10.0.0.0/24"), advertisement())
        for number in range(SERVICES):
            cluster.apply(*served(f"s{number}"))
        cluster.start("c1")
        await asyncio.sleep(3)
        for name in NODES:
            cluster[name].gossip_delay_s = GOSSIP_DELAY_S
        cluster.deploy(*NODES)
        await asyncio.sleep(10)
        assert [len(nodes) for nodes in announcers(cluster).values()] == [1] * SERVICES
