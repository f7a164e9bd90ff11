"""No cost of the programs grows with a product of two counts; see `tests/ceilings.toml`."""

import asyncio
import gc
import tomllib
import tracemalloc
from pathlib import Path
from random import Random

import pytest
from tests.programs.cluster import CONTROLLER, REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.objects import (
    LAYER2,
    POOL,
    SELECTED,
    SHARING,
    annotated,
    assigned,
    joined,
    labelled,
    pods,
    service,
    spec,
)
from tests.support.work import counting

from ferrolb.model import ServiceKey
from ferrolb.speaker.forwarding.component import Forwarding
from ferrolb.speaker.forwarding.targets import Targets

CEILINGS = tomllib.loads((Path(__file__).parents[1] / "ceilings.toml").read_text())
RULES = tracemalloc.Filter(inclusive=True, filename_pattern="*/ferrolb/decisions/*")


def team_pool(number, **fields):
    return spec(f"IPAddressPool t{number}", addresses=[f"10.0.1.{number}/32"], **fields)


def team_service(number):
    name = f"s{number}"
    return joined(service(name), assigned(f"Service default/{name}", f"10.0.1.{number}"))


async def lines_for(programs, before, change):
    async with running(programs, *before, for_s=15) as cluster:
        with counting() as work:
            cluster.change(change)
            await asyncio.sleep(REPORT_S)
    return work.lines


async def cost_of_pairs(measure, first, second):
    """Return what each pair of the two counts adds, beyond what each count costs alone."""
    both, neither = await measure(first, second), await measure(1, 1)
    each = await measure(first, 1) + await measure(1, second)
    return (both + neither - each) / ((first - 1) * (second - 1))


@in_virtual_time
async def test_the_status_of_a_pool_counts_no_other():
    few, many = [
        await lines_for(CONTROLLER, (), joined(*map(team_pool, range(count))))
        for count in (30, 120)
    ]
    assert many / few <= CEILINGS["pools"]["growth"]


@pytest.mark.parametrize("is_per_team", [False, True], ids=["for everybody", "for each team"])
@in_virtual_time
async def test_an_assignment_passes_neither_each_full_pool_nor_each_of_other_teams(is_per_team):
    def pool(number):
        fields = {"serviceAllocation": {"namespaces": [f"t{number}"]}} if is_per_team else {}
        return spec(f"IPAddressPool t{number:03}", addresses=[f"10.1.{number}.0/30"], **fields)

    async def measure(pools):
        usual = service("s")["Service default/s"]
        services = {f"Service t{n // 4}/s{n}": usual for n in range(4 * pools)}
        return await lines_for(CONTROLLER, ({POOL: None}, *map(pool, range(pools))), services)

    assert await measure(80) / await measure(20) <= CEILINGS["services"]["growth"]


@pytest.mark.parametrize(
    "selector",
    [
        lambda n: {"matchLabels": {"team": f"t{n}"}},
        lambda n: {"matchLabels": {f"t{n}": "yes"}},
        lambda n: {"matchExpressions": [{"key": f"t{n}", "operator": "Exists"}]},
    ],
    ids=["by value", "by key", "by existence"],
)
@in_virtual_time
async def test_a_new_namespace_costs_no_pools_times_namespaces(selector):
    def namespace(number):
        key = f"Namespace t{number}"
        return joined(labelled(key, "team", f"t{number}"), labelled(key, f"t{number}"))

    async def measure(pools, namespaces):
        rules = ({"namespaceSelectors": [selector(n)]} for n in range(pools))
        before = [team_pool(n, serviceAllocation=rule) for n, rule in enumerate(rules)]
        return await lines_for(
            CONTROLLER, (*before, *map(namespace, range(namespaces))), namespace(999)
        )

    assert await cost_of_pairs(measure, 30, 200) <= CEILINGS["namespace"]["lines_per_pair"]


@pytest.mark.parametrize(
    "rules",
    [
        lambda key: spec(key, nodeSelectors=[*SELECTED, {"matchLabels": {"a": "b"}}]),
        lambda key: spec(key, preferredNodeSelectors=[{"weight": 1, "preference": SELECTED[0]}]),
        lambda key: annotated(key, "placement", "spread"),
    ],
    ids=["selectors", "preferences", "spread"],
)
@in_virtual_time
async def test_advertisements_for_the_same_nodes_share_them(rules):
    def team(number):
        key = f"L2Advertisement t{number}"
        advertisement = joined(spec(key, ipAddressPools=[f"t{number}"]), rules(key))
        return joined(team_pool(number), advertisement, team_service(number))

    async def measure(teams, nodes):
        workers = (labelled(f"Node w{n}") for n in range(nodes))
        gc.collect()  # empties Python's free lists, whose reused objects are not traced
        tracemalloc.start()
        try:
            async with running(CONTROLLER, {LAYER2: None}, *map(team, range(teams)), *workers):
                gc.collect()  # garbage is not kept, however late it is collected
                kept = tracemalloc.take_snapshot().filter_traces([RULES]).traces
        finally:
            tracemalloc.stop()
        return sum(trace.size for trace in kept)

    await measure(2, 2)  # what is made once for the process belongs to no pair
    assert await cost_of_pairs(measure, 20, 150) <= CEILINGS["advertisements"]["bytes_per_pair"]


@in_virtual_time
async def test_speakers_look_at_no_other_address_when_a_pod_moves():
    async def measure(count):
        pool = spec("IPAddressPool t", addresses=["10.0.1.0/24"])
        async with running(SPEAKERS, pool, *map(team_service, range(count)), for_s=15) as cluster:
            for home in ("n1", "n2", "n1"):  # the first moves change the samples
                with counting() as work:
                    cluster.change(pods(home, of=f"s{count - 1}"))
                    await asyncio.sleep(REPORT_S)
        return sum(calls for name, calls in work.calls.items() if name.startswith("Target"))

    assert await measure(200) / await measure(10) <= CEILINGS["moved_pod"]["growth"]


@in_virtual_time
async def test_the_checked_addresses_equal_those_of_a_fresh_reading(monkeypatch):
    checks = set()

    def note(forwarding, key, view, reconcile=Forwarding.reconcile):
        checks.add(forwarding)
        reconcile(forwarding, key, view)

    monkeypatch.setattr(Forwarding, "reconcile", note)
    random = Random(0)
    pool = spec("IPAddressPool t", addresses=["10.0.1.0/24"])
    async with running(SPEAKERS, pool) as cluster:
        for _ in range(25):
            for number in random.sample(range(6), 2):
                name, key = f"s{number}", f"Service default/s{number}"
                homes = random.sample(SPEAKERS, random.randrange(3))
                address = assigned(key, f"10.0.1.{random.randrange(3)}")
                shared = joined(service(name, port=80 + number), annotated(key, SHARING), address)
                is_deleted = cluster.get(key) and random.random() < 0.3
                cluster.change({key: None} if is_deleted else joined(shared, pods(*homes, of=name)))
            await asyncio.sleep(REPORT_S)
            assert len(checks) == len(SPEAKERS)
            for each in checks:
                fresh = Targets(each._shared, each._targets._reach)
                fresh.set_interfaces(each._targets._interfaces)
                fresh.outdated.update(ServiceKey("default", f"s{n}") for n in range(6))
                fresh.outdated.add(ServiceKey("default", "web"))
                assert each._check._ctx.targets == await fresh.read(each._view)
