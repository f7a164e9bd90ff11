"""The speakers' work stays below the counts in `tests/ceilings.toml`."""

import asyncio
import tomllib
from collections import Counter
from contextlib import asynccontextmanager
from datetime import timedelta
from pathlib import Path

import pytest
from tests.fakes.memory_api import MemoryApi
from tests.fakes.memory_hosts import HOST
from tests.programs.cluster import bare, in_virtual_time, run_programs
from tests.programs.manifests import served
from tests.programs.objects import (
    flags,
    link,
)
from tests.programs.operations import deploy_after_long_absence
from tests.programs.places import observe
from tests.support.cluster import advertisement, pool
from tests.support.work import counting

from ferrolb.protocols.arp_ndp import Announcer
from ferrolb.speaker.layer2.services import ServiceAnnouncer

CEILINGS = tomllib.loads((Path(__file__).parents[1] / "ceilings.toml").read_text())
NODES = ("n1", "n2", "n3")
SERVICES = 90
PODS = 100
STARVED_PASS_S = 0.05
"""A millisecond of CPU, with a quota of 20m."""
SETTLE_S = 15


class Meter:
    """Counts the passes and writes of all speakers together."""

    def __init__(self):
        self.passes = Counter()
        self.until_announced = {}
        self.pass_s = 0
        self.reports = Counter()
        self.reports_until_announced = {}

    async def measure(self, cluster, *, addresses):
        """Wait until the cluster rests; return the counts for each address."""
        self.passes.clear()
        self.until_announced.clear()
        self.reports.clear()
        self.reports_until_announced.clear()
        writes = cluster.server.writes
        writes.clear()
        await asyncio.sleep(SETTLE_S)
        assert owners(cluster).keys() <= cluster.tasks.keys()
        return {
            "passes": self.passes.total() / addresses,
            "passes_until_announced": sum(self.until_announced.values()) / addresses,
            "writes_until_announced": sum(self.reports_until_announced.values()) / addresses,
            "writes": (writes["events"] + writes["servicel2statuses"]) / addresses,
        }


@pytest.fixture
def meter(monkeypatch, memory_hosts):
    meter = Meter()
    reconcile = ServiceAnnouncer.reconcile

    async def count(announcer, key):
        if meter.pass_s:
            await asyncio.sleep(meter.pass_s)
        meter.passes[host()] += 1
        return await reconcile(announcer, key)

    def note_announced(announcer, key, holdings, *, now, announce=Announcer.announce):
        has_changed = announce(announcer, key, holdings, now=now)
        if has_changed and holdings:
            meter.until_announced[host()] = meter.passes[host()]
            meter.reports_until_announced[host()] = meter.reports[host()]
        return has_changed

    async def count_report(api, path, body, create=MemoryApi.create):
        meter.reports[host()] += 1
        return await create(api, path, body)

    monkeypatch.setattr(MemoryApi, "create", count_report)
    monkeypatch.setattr(Announcer, "announce", note_announced)
    monkeypatch.setattr(ServiceAnnouncer, "reconcile", count)
    return meter


def host():
    return HOST.get().name


def owners(cluster):
    return Counter(each["layer2"] for each in observe(cluster).values())


@asynccontextmanager
async def three_nodes(**gossip):
    services = (obj for number in range(SERVICES) for obj in served(f"s{number}"))
    async with bare(NODES, flags("gossip", **gossip)) as cluster:
        cluster.apply(pool("a", "10.0.0.0/24"), advertisement(), *services)
        cluster.start("c1")
        await asyncio.sleep(3)
        yield cluster


async def start(cluster, meter):
    cluster.deploy(*NODES)
    counts = await meter.measure(cluster, addresses=SERVICES)
    await asyncio.sleep(1)  # speakers publish the interfaces on which a client has just asked
    return counts


def excesses(section, counts):
    return {name: counts[name] for name, most in CEILINGS[section].items() if counts[name] > most}


def test_a_start_with_new_addresses(meter):
    async def main():
        async with three_nodes() as cluster:
            return await start(cluster, meter)

    assert excesses("first_start", run_programs(main())) == {}


def test_a_start_and_a_move(meter, monkeypatch):
    monkeypatch.setattr("ferrolb.speaker.layer2.component.NEW_ADDRESS_AGE", timedelta(0))

    async def main():
        async with three_nodes(restart_grace_s=0) as cluster:
            of_start = await start(cluster, meter)
            moving = owners(cluster)["n1"]
            cluster.kill("n1")
            return of_start, await meter.measure(cluster, addresses=moving)

    of_start, of_move = run_programs(main())
    assert excesses("start", of_start) == {}
    assert excesses("move", of_move) == {}


@pytest.mark.parametrize("pass_s", [0, STARVED_PASS_S])
def test_a_death(meter, monkeypatch, pass_s):
    monkeypatch.setattr("ferrolb.speaker.program.DEFAULT_WORKERS", 1)  # passes share one CPU

    async def main():
        async with three_nodes(failover_time_s=3) as cluster:
            await start(cluster, meter)
            moving = owners(cluster)["n1"]
            meter.pass_s = pass_s
            cluster.power_off("n1")
            return await meter.measure(cluster, addresses=moving)

    assert excesses("death", run_programs(main())) == {}


@in_virtual_time
async def test_a_replaced_pod(meter):
    plugins = {
        "Cilium": ("lxc{:012x}", False),
        "Calico": ("cali{:011x}", False),
        "OVN-Kubernetes": ("{:015x}", True),
        "Antrea, before the link joins its bridge": ("web-7d9c-{:06x}", False),
    }

    async def replace_pod(cluster, name, *, has_master):
        meter.passes.clear()
        with counting() as work:
            for links in ({name: {"kind": "veth", "has_master": has_master}}, {name: None}):
                cluster.change({"Links n1": links})
                cluster["n1"].monitor.report_at_once()
        await asyncio.sleep(1)
        return {"passes": meter.passes.total(), "lines": work.lines}

    async with three_nodes() as cluster:
        await start(cluster, meter)
        cluster.change(*(link("n1", f"lxc{number:012x}", kind="veth") for number in range(PODS)))
        await asyncio.sleep(1)
        for plugin, (name, has_master) in plugins.items():
            counts = await replace_pod(cluster, name.format(PODS), has_master=has_master)
            assert excesses("pod", counts) == {}, plugin
        assert excesses("port", await replace_pod(cluster, "vnet7", has_master=True)) == {}
        _, endpoints = served("s0", homes=["n2"])
        cluster.apply(endpoints)
        assert excesses("endpoint", await meter.measure(cluster, addresses=1)) == {}


def test_a_restart(meter):
    async def main():
        async with three_nodes() as cluster:
            await start(cluster, meter)
            kept = owners(cluster)["n1"]
            cluster.kill("n1")
            await asyncio.sleep(SETTLE_S)
            deploy_after_long_absence(cluster, "n1")
            return await meter.measure(cluster, addresses=kept)

    assert excesses("restart", run_programs(main())) == {}
