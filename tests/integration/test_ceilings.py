"""The speakers' work stays below the counts in `tests/ceilings.toml`."""

import asyncio
import tomllib
from collections import Counter
from pathlib import Path

import pytest
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, pool
from tests.support.fast_cluster import crash, fast_cluster, served, start_after_long_absence

from ferrolb.speaker.layer2.services import ServiceAnnouncer

CEILINGS = tomllib.loads((Path(__file__).parents[1] / "ceilings.toml").read_text())
NODES = ("n1", "n2", "n3")
SERVICES = 90
SETTLE_S = 15


class Meter:
    """Counts the passes and writes of all speakers together."""

    def __init__(self):
        self.passes = Counter()
        self.until_announced = {}

    async def measure(self, cluster, *, addresses):
        """Wait until the cluster rests; return the counts for each address."""
        self.passes.clear()
        self.until_announced.clear()
        writes = cluster.api.writes
        writes.clear()
        await asyncio.sleep(SETTLE_S)
        assert owners(cluster).keys() <= cluster.tasks.keys()
        return {
            "passes": self.passes.total() / addresses,
            "passes_until_announced": sum(self.until_announced.values()) / addresses,
            "writes": (writes["events"] + writes["servicel2statuses"]) / addresses,
        }


@pytest.fixture
def meter(monkeypatch):
    replace_sockets_with_segment(monkeypatch)
    meter = Meter()
    reconcile = ServiceAnnouncer.reconcile

    async def counting(announcer, key):
        before = len(announcer.announced)
        again = await reconcile(announcer, key)
        meter.passes[announcer] += 1
        if len(announcer.announced) > before:
            meter.until_announced[announcer] = meter.passes[announcer]
        return again

    monkeypatch.setattr(ServiceAnnouncer, "reconcile", counting)
    return meter


def owners(cluster):
    return Counter(each["layer2"] for each in cluster.observe().values())


def three_nodes(**gossip):
    services = (obj for number in range(SERVICES) for obj in served(f"s{number}"))
    return fast_cluster(NODES, (pool("a", "10.0.0.0/24"), advertisement(), *services), **gossip)


async def start(cluster, meter):
    for name in NODES:
        cluster.start_speaker(name)
    counts = await meter.measure(cluster, addresses=SERVICES)
    await asyncio.sleep(1)  # speakers publish the interfaces on which a client has just asked
    return counts


def excesses(section, counts):
    return {name: counts[name] for name, most in CEILINGS[section].items() if counts[name] > most}


def test_a_start_and_a_move(meter):
    async def main():
        async with three_nodes(restart_grace_s=0) as cluster:
            of_start = await start(cluster, meter)
            moving = owners(cluster)["n1"]
            crash(cluster, "n1")
            return of_start, await meter.measure(cluster, addresses=moving)

    of_start, of_move = run_virtual(main())
    assert excesses("start", of_start) == {}
    assert excesses("move", of_move) == {}


def test_a_restart(meter):
    async def main():
        async with three_nodes() as cluster:
            await start(cluster, meter)
            kept = owners(cluster)["n1"]
            crash(cluster, "n1")
            await asyncio.sleep(SETTLE_S)
            start_after_long_absence(cluster, "n1")
            return await meter.measure(cluster, addresses=kept)

    assert excesses("restart", run_virtual(main())) == {}
