"""A plan says where speakers with fast failover then put addresses that they place together."""

import asyncio
from collections import Counter

import pytest
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.property.test_plan import (
    RuleAuthor,
    ask,
    carry_out,
    recover,
    settle,
)
from tests.support.cluster import advertisement, node, pool, service
from tests.support.memory_cluster import NOWHERE, MemoryCluster
from tests.support.repetitions import amount

from ferrolb.diagnostics.collect import Intent
from ferrolb.diagnostics.plan import Target
from ferrolb.speaker.options import FailoverProfile

CHANGES = 8


class Placer(RuleAuthor):
    """Makes one change at a time, in a cluster with room for all."""

    def service(self, key):
        obj = service(key[1], ipFamilyPolicy="SingleStack")
        return self.annotated(obj, 0.5, address_count=str(self.randint(1, 3)))

    def new(self):
        key = "default", self.new_key()[1]
        return [self.slice(key) | {"endpoints": [{"nodeName": "other"}]}, self.service(key)]

    def layer2(self):
        return self.annotated(advertisement(), 0.7, placement="spread")

    def cluster(self):
        yield from map(node, self.nodes)
        yield from (pool("a", "10.0.0.0/24"), self.layer2())
        for _ in range(self.randint(3, 6)):
            yield from self.new()

    def intent(self, objects):
        key = self.choice(sorted(objects["services"]))
        action = self.choice(["create", "count", "count", "advertise", "drain", "drain", "delete"])
        if action == "drain":
            return Intent(drained=[self.choice(self.nodes)])
        if action == "delete" and len(objects["services"]) > 1:
            return Intent(deleted=[Target("Service", *key)])
        if action == "create":
            return Intent(applied=self.new())
        return Intent(applied=[self.layer2() if action == "advertise" else self.service(key)])


async def compare(seed, counts):
    author = Placer(seed)
    async with asyncio.TaskGroup() as group:
        cluster = MemoryCluster(group, has_gossip=True, profile=FailoverProfile.FAST)
        for obj in author.cluster():
            cluster.apply(obj)
        cluster.start_controller()
        for name in author.nodes:
            cluster.start_speaker(name)
        then, intent = await settle(cluster), Intent()
        for number in range(CHANGES):
            now = await settle(cluster) if await recover(cluster, intent) else then
            intent = author.intent(cluster.api.objects)
            changes = (await ask(cluster, intent)).details["changes"]
            await carry_out(cluster, intent)
            then = await settle(cluster)
            happened = {
                name: (now.get(name, NOWHERE), then.get(name, NOWHERE))
                for name in now | then
                if now.get(name) != then.get(name, NOWHERE)
            }
            planned = {one["service"]: (one["now"], one["then"]) for one in changes}
            assert planned == happened, f"seed {seed}, change {number}: {intent}"
            counts.update(one["code"] for one in changes)
        for task in cluster.tasks.values():
            task.cancel()


@pytest.mark.rule("PLAN-1")
@pytest.mark.usefixtures("only_errors_logged")
def test_a_plan_lists_exactly_where_addresses_are_then_placed(monkeypatch):
    replace_sockets_with_segment(monkeypatch)
    counts = Counter()
    for seed in range(amount(5, long=100)):
        run_virtual(compare(seed, counts))
    assert {"addressMoved", "addressAssigned", "addressChanged"} <= counts.keys()
