"""A plan lists exactly what the running programs then do, for random clusters and changes."""

from collections import Counter

import pytest
from tests.programs import asking
from tests.programs.authors import Author, RuleAuthor
from tests.programs.cluster import run_programs
from tests.programs.objects import (
    NO_GOSSIP,
    SLOW_FAILOVER,
)
from tests.programs.places import NOWHERE
from tests.programs.planned_changes import carry_out, installed, recover, settle
from tests.support.repetitions import amount

from ferrolb.diagnostics.collect import Intent

CHANGES = 10
"""Made to each cluster, one after the other."""
BATCHES = amount(1, long=10)
CLUSTERS = amount(8, long=100)

ORDER = "the exact order in which Services get free addresses"


def count(counts, changes):
    counts["cases"] += 1
    counts["something changes"] += bool(changes)
    counts["something moves"] += any(
        one["code"] in ("addressMoved", "addressChanged") for one in changes
    )
    counts.update({one["code"] for one in changes})


async def compare(seed, counts, kind=Author):
    author = kind(seed)
    async with installed(author, SLOW_FAILOVER if author.random() < 0.8 else NO_GOSSIP) as cluster:
        then, intent = await settle(cluster), Intent()
        for number in range(CHANGES):
            now = await settle(cluster) if await recover(cluster, intent) else then
            intent = author.intent(cluster.server.objects)
            answer = await asking.plan(cluster, intent)
            changes = answer.details["changes"]
            await carry_out(cluster, intent)
            then = await settle(cluster)
            happened = {
                name: (now.get(name, NOWHERE), then.get(name, NOWHERE))
                for name in now | then
                if now.get(name) != then.get(name, NOWHERE)
            }
            planned = {one["service"]: (one["now"], one["then"]) for one in changes}
            if planned != happened and author.has_races and ORDER in answer.unknown:
                counts["another order"] += 1
                continue
            assert planned == happened, f"seed {seed}, change {number}: {intent}"
            count(counts, changes)


@pytest.mark.rule("PLAN-1")
@pytest.mark.parametrize("batch", range(BATCHES))
@pytest.mark.parametrize("author", [Author, RuleAuthor])
def test_a_plan_lists_exactly_what_the_programs_then_do(
    author, batch, memory_hosts, only_errors_logged, record_property
):
    counts = Counter()
    for seed in range(batch * CLUSTERS, (batch + 1) * CLUSTERS):
        run_programs(compare(seed, counts, author))
    record_property("counts", dict(counts))
    assert {one["event"] for one in only_errors_logged} <= {"configuration error"}
    assert counts["something moves"] >= counts["cases"] / 3, counts
    assert counts["another order"] <= counts["cases"] / 30, counts
