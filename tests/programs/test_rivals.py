"""Whole speakers that the gossip does not connect, and that may answer for the same address."""

import asyncio

import pytest
from tests.programs.cluster import REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.objects import node

from ferrolb.platform import clock

ANNOUNCING_S = 10
"""By then, the announcements of an address and the probe for a foreign host have ended."""


@pytest.mark.parametrize("has_spare_node", [False, True])
@in_virtual_time
async def test_a_node_without_a_speaker_causes_no_frame(has_spare_node):
    """Until the first periodic announcement, 0.11.0 sends none either."""
    spare = node("n3") | {"Pod n3": None} if has_spare_node else {}
    async with running(SPEAKERS, spare, for_s=ANNOUNCING_S) as cluster:
        assert (cluster.get("Node n3") is not None) == has_spare_node
        since = clock.now()
        await asyncio.sleep(100)
        assert [frame for at, _, frame in cluster.network.frames if at >= since] == []


@pytest.mark.parametrize("have_met", [True, False])
@in_virtual_time
async def test_a_node_that_returns_without_gossip_does_not_answer_beside_its_successor(have_met):
    async with running(SPEAKERS, for_s=0) as cluster:
        cluster["n1"].drops_gossip = not have_met
        (owner,) = (await cluster.after(ANNOUNCING_S + REPORT_S)).owners
        cluster.unplug(owner)
        cluster["n1"].drops_gossip = True
        (successor,) = (await cluster.after(ANNOUNCING_S + REPORT_S)).owners
        assert successor != owner
        cluster.plug(owner)
        assert (await cluster.after(10)).owners == [successor]
