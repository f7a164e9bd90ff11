"""A plan says where speakers with fast failover then put addresses that they place together."""

from collections import Counter

import pytest
from tests.programs import asking
from tests.programs.authors import RuleAuthor
from tests.programs.cluster import run_programs
from tests.programs.places import NOWHERE
from tests.programs.planned_changes import carry_out, installed, recover, settle
from tests.support.cluster import advertisement, node, pool, service
from tests.support.repetitions import amount

from ferrolb.diagnostics.collect import Intent
from ferrolb.diagnostics.plan import Target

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
    async with installed(author) as cluster:
        then, intent = await settle(cluster), Intent()
        for number in range(CHANGES):
            now = await settle(cluster) if await recover(cluster, intent) else then
            intent = author.intent(cluster.server.objects)
            changes = (await asking.plan(cluster, intent)).details["changes"]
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


@pytest.mark.rule("PLAN-1")
@pytest.mark.usefixtures("memory_hosts")
def test_a_plan_lists_exactly_where_addresses_are_then_placed():
    counts = Counter()
    for seed in range(amount(5, long=100)):
        run_programs(compare(seed, counts))
    assert {"addressMoved", "addressAssigned", "addressChanged"} <= counts.keys()
