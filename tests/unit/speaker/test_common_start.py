"""Whole speakers that start at the same moment, as after a power cut, with a slow gossip."""

import asyncio
from collections import defaultdict, deque
from dataclasses import replace

import pytest
from tests.fakes.memory_segment import (
    FastMembership,
    replace_sockets_with_segment,
)
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, node, pool, service
from tests.support.memory_cluster import MemoryCluster

from ferrolb.protocols.arp_ndp import Announcer
from ferrolb.protocols.gossip import MemberUpdated
from ferrolb.speaker.options import FailoverProfile

NODES = ("n1", "n2", "n3")
SERVICES = 9


class SlowMembership(FastMembership):
    """The others learn late what a speaker says of itself."""

    DELAY_S = 0.3

    def __init__(self, *arguments, **named):
        super().__init__(*arguments, **named)
        self.published, self._under_way = self.own, deque()

    @property
    def members(self):
        every = (one.membership for one in self.drivers)
        return [self.own if one is self else one.published for one in every]

    def describe(self, meta, **_):
        self.own = replace(self.own, meta=meta)
        self._under_way.append(self.own)
        asyncio.get_running_loop().call_later(self.DELAY_S, self._publish)

    def _publish(self):
        self.published = self._under_way.popleft()
        self.broadcast(MemberUpdated(self.published))


async def start_together():
    async with asyncio.TaskGroup() as group:
        cluster = MemoryCluster(group, has_gossip=True, profile=FailoverProfile.FAST)
        for obj in (*map(node, NODES), pool("a", "10.0.0.0/24"), advertisement()):
            cluster.apply(obj)
        for name in (f"s{number}" for number in range(SERVICES)):
            cluster.apply(service(name, ipFamilyPolicy="SingleStack"))
            cluster.apply(endpoints_of(name))
        cluster.start_controller()
        await asyncio.sleep(3)
        for name in NODES:
            cluster.start_speaker(name)
        await asyncio.sleep(3)
        for task in cluster.tasks.values():
            task.cancel()


def endpoints_of(name):
    labels = {"kubernetes.io/service-name": name}
    return {
        "kind": "EndpointSlice",
        "metadata": {"namespace": "default", "name": name, "labels": labels},
        "ports": [{"port": 8080}],
        "endpoints": [{"nodeName": "other"}],
    }


@pytest.mark.rule("L1")
def test_each_address_is_claimed_by_one_node_only(monkeypatch):
    replace_sockets_with_segment(monkeypatch)
    monkeypatch.setattr("ferrolb.speaker.members.membership.Membership", SlowMembership)
    claimants, frames_to_send = defaultdict(set), Announcer.frames_to_send

    def record(announcer, *, now):
        frames = frames_to_send(announcer, now=now)
        for one in frames:
            claimants[one.ip].add(announcer)
        return frames

    monkeypatch.setattr(Announcer, "frames_to_send", record)
    run_virtual(start_together())
    assert [len(some) for some in claimants.values()] == [1] * SERVICES
