"""Planned work is quiet, and a fault during it is not."""

import asyncio
import shutil
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from itertools import cycle

import pytest
from tests.fakes.memory_api import merge
from tests.programs.cluster import bare, run_programs
from tests.programs.manifests import service_at, slice_of
from tests.programs.objects import (
    OWN,
    condition,
    flags,
)
from tests.programs.operations import cordon, metrics_of
from tests.programs.places import observe
from tests.support.cluster import advertisement, pool
from tests.support.prometheus import fired_alerts
from tests.support.repetitions import variants
from tests.support.routing import bgp_ad, peer_object

from ferrolb.diagnostics.collect import ApiSource, SnapshotReader
from ferrolb.diagnostics.collect.checking import read_everything
from ferrolb.diagnostics.explain import cluster_status
from ferrolb.diagnostics.report import render_text

NODES = ("n1", "n2", "n3")
STEP_S = 10
"""Prometheus scrapes one speaker in each step, so its view of them is never from one moment."""

POOLS = (
    pool("lan", "10.0.0.0/24", "fd00::/120"),
    pool("routed", "192.0.2.0/24"),
    advertisement(ipAddressPools=["lan"]),
    bgp_ad(ipAddressPools=["routed"]),
)
SERVICES = {
    "cluster": service_at("cluster", "fd00::1", policy="Cluster"),
    "local": service_at("local", "10.0.0.1"),
    "sharer": service_at("sharer", "10.0.0.1", port=81),
    "routed": service_at("routed", "192.0.2.1"),
}
ADVISED = {"keeps_connections": True, "cordon_is_maintenance": True}
FLAGS = {
    "defaults": {},
    "advised": dict.fromkeys(NODES, ADVISED),
    "flag on some": {name: {"cordon_is_maintenance": True} for name in NODES[:2]},
}

pytestmark = pytest.mark.usefixtures("memory_hosts")
needs_promtool = pytest.mark.skipif(
    not shutil.which("promtool"), reason="needs the package prometheus"
)


class Night:
    """Does what kured, the kubelets and Prometheus would."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.scrapes = []

    def place_pods(self, *ready, ending=()):
        for name in SERVICES:
            version = 6 if name == "cluster" else 4
            self.cluster.apply(slice_of(name, *ready, ending=ending, version=version))

    def set_ready(self, name, value):
        self.cluster.change(condition(name, "Ready", value))

    def set_proxy(self, name, *, is_running):
        self.set_ready(name, str(is_running))
        self.cluster[name].has_healthy_proxy = self.cluster[name].has_proxy = is_running

    async def patch(self, name, *, is_abrupt):
        others = [other for other in NODES if other != name]
        cordon(self.cluster, name)
        await asyncio.sleep(5)
        self.place_pods(*others, ending=[name])
        await asyncio.sleep(10)
        self.place_pods(*others)
        await asyncio.sleep(5)
        if is_abrupt:
            self.cluster.power_off(name)
        else:
            self.set_proxy(name, is_running=False)
            await asyncio.sleep(15)
            await self.cluster.stop(name)
            self.cluster.unplug(name)
        self.set_ready(name, "Unknown")
        await asyncio.sleep(60)
        self.cluster.deploy(name)
        await asyncio.sleep(5)
        self.set_proxy(name, is_running=True)
        await asyncio.sleep(10)
        cordon(self.cluster, name, is_cordoned=False)
        self.place_pods(*NODES)
        await asyncio.sleep(5)

    async def scrape(self):
        cluster = self.cluster
        for name in cycle(NODES):
            await asyncio.sleep(STEP_S)
            speaker = metrics_of(cluster, name) if name in cluster.tasks else ""
            controller = metrics_of(cluster, "c1")
            self.scrapes.append({name: speaker, "controller": controller})


@asynccontextmanager
async def evening(options):
    async with bare(NODES, *(flags(name, **own) for name, own in options.items())) as cluster:
        cluster.add_router("10.99.0.1", asn=64513)
        cluster.apply(*POOLS, peer_object(enableGracefulRestart=bool(options)), *SERVICES.values())
        cluster.start("c1")
        await asyncio.sleep(3)
        night = Night(cluster)
        night.place_pods(*NODES)
        cluster.deploy(*NODES)
        cluster.tasks["prometheus"] = asyncio.create_task(night.scrape())
        await asyncio.sleep(30)
        yield night


@needs_promtool
@pytest.mark.parametrize("setup", variants("defaults", "advised", long=["flag on some"]))
def test_a_patch_night_fires_no_alert_and_leaves_no_warning(tmp_path, setup):
    async def story():
        async with evening(FLAGS[setup]) as night:
            for name in NODES:
                await night.patch(name, is_abrupt=name == "n2")
                assert all(one["layer2"] or one["bgp"] for one in observe(night.cluster).values())
            await asyncio.sleep(35)
            assert night.cluster.server.warnings == set()
            return night.scrapes

    scrapes = run_programs(story())
    morning = scrapes[-len(NODES) :] * 14  # longer than a late claim would need to fire
    assert fired_alerts(tmp_path, scrapes + morning, step_s=STEP_S) == set()


@needs_promtool
@pytest.mark.parametrize("is_cordoned", [False, True])
def test_a_cordon_delays_the_warning_of_a_lasting_fault_and_hides_no_alert(tmp_path, is_cordoned):
    async def story():
        async with evening({}) as night:
            cordon(night.cluster, "n1", is_cordoned=is_cordoned)
            night.set_proxy("n1", is_running=False)
            await asyncio.sleep(15)
            assert bool(night.cluster.server.warnings) is not is_cordoned
            await asyncio.sleep(90)
            assert night.cluster.server.warnings == {"nodeNotServing"}
            return night.scrapes

    assert fired_alerts(tmp_path, run_programs(story()), step_s=STEP_S) == {"FerroLBNodeNotServing"}


@pytest.mark.parametrize(
    ("is_graceful", "is_cordoned", "state", "age_s", "silent"),
    [
        (True, False, "ContainerCreating", 5, 0),
        (True, False, "ContainerCreating", 60, 0),
        (False, False, "ContainerCreating", 5, 1),
        (True, True, "ContainerCreating", 5, 1),
        (True, False, "CrashLoopBackOff", 5, 1),
        (True, False, "ContainerCreating", 130, 1),
    ],
)
def test_status_knows_that_routes_outlast_a_graceful_restart(
    is_graceful, is_cordoned, state, age_s, silent
):
    peer = peer_object(enableGracefulRestart=is_graceful)
    objects = (*POOLS, peer, SERVICES["routed"], slice_of("routed", "n1"))
    container = {"name": "speaker", "state": {"waiting": {"reason": state}}}
    waiting = {"status": {"phase": "Pending", "containerStatuses": [container]}}

    async def story():
        async with bare(NODES[:2]) as cluster:
            api = cluster.server
            cluster.add_router("10.99.0.1", asn=64513)
            cluster.apply(*objects)
            cluster.start("c1")
            cluster.deploy(*NODES[:2])
            await asyncio.sleep(9)
            cordon(cluster, "n1", is_cordoned=is_cordoned)
            await cluster.stop("n1")
            api.put("pods", merge(api.objects["pods"].pop((OWN, "n1")), waiting))
            api.server_time = datetime.fromtimestamp(api.version + age_s, UTC)
            return cluster_status(await read_everything(SnapshotReader(ApiSource(api))))

    text = "\n".join(render_text(run_programs(story()), is_wide=True))
    assert f"{silent} not announced" in text
    assert ("is being replaced" in text) is (age_s == 60)  # only a slow one leaves a doubt
