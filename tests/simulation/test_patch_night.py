"""Planned work is quiet, and a fault during it is not."""

import asyncio
import shutil
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from itertools import cycle

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, pool
from tests.support.fast_cluster import crash, fast_cluster
from tests.support.memory_cluster import OWN
from tests.support.planned_work import (
    Kernels,
    cordon,
    metrics_of,
    service_at,
    slice_of,
    stop_speaker,
)
from tests.support.prometheus import fired_alerts
from tests.support.repetitions import variants
from tests.support.routing import bgp_ad, peer_object

from ferrolb.diagnostics.collect import ApiSource, Survey
from ferrolb.diagnostics.collect.checking import read_everything
from ferrolb.diagnostics.explain import cluster_status
from ferrolb.diagnostics.report import render_text
from ferrolb.platform.telemetry import render
from ferrolb.speaker.options import CheckMode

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

needs_promtool = pytest.mark.skipif(
    not shutil.which("promtool"), reason="needs the package prometheus"
)


@pytest.fixture(autouse=True)
def kernels(monkeypatch, only_errors_logged):
    return Kernels(monkeypatch)


class Night:
    """Does what kured, the kubelets and Prometheus would."""

    def __init__(self, cluster, kernels, flags):
        self.cluster, self.kernels, self.flags = cluster, kernels, flags
        self.scrapes = []

    def start(self, name):
        self.cluster.start_speaker(name, **self.flags.get(name, {}))

    def place_pods(self, *ready, ending=()):
        for name in SERVICES:
            version = 6 if name == "cluster" else 4
            self.cluster.apply(slice_of(name, *ready, ending=ending, version=version))

    async def set_ready(self, name, status):
        conditions = [{"type": "Ready", "status": status}]
        await self.cluster.api.patch(
            f"/api/v1/nodes/{name}", {"status": {"conditions": conditions}}
        )

    async def stop_proxy(self, name):
        await self.set_ready(name, "False")
        self.kernels.without_proxy = {int(name[1:])}

    async def patch(self, name, *, is_abrupt):
        others = [other for other in NODES if other != name]
        await cordon(self.cluster, name)
        await asyncio.sleep(5)
        self.place_pods(*others, ending=[name])
        await asyncio.sleep(10)
        self.place_pods(*others)
        await asyncio.sleep(5)
        if is_abrupt:
            crash(self.cluster, name)
        else:
            await self.stop_proxy(name)
            await asyncio.sleep(15)
            await stop_speaker(self.cluster, name)
        self.kernels.silent = {int(name[1:])}
        await self.set_ready(name, "Unknown")
        await asyncio.sleep(60)
        self.kernels.silent = set()
        self.start(name)
        await asyncio.sleep(5)
        self.kernels.without_proxy = set()
        await self.set_ready(name, "True")
        await asyncio.sleep(10)
        await cordon(self.cluster, name, is_cordoned=False)
        self.place_pods(*NODES)
        await asyncio.sleep(5)

    async def scrape(self):
        cluster = self.cluster
        for name in cycle(NODES):
            await asyncio.sleep(STEP_S)
            speaker = metrics_of(cluster, name) if name in cluster.tasks else ""
            controller = render(cluster.controller._registry)[0].decode()
            self.scrapes.append({name: speaker, "controller": controller})


@asynccontextmanager
async def evening(kernels, flags):
    objects = (*POOLS, peer_object(enableGracefulRestart=bool(flags)), *SERVICES.values())
    async with fast_cluster(NODES, objects, forwarding_check=CheckMode.MOVE) as cluster:
        night = Night(cluster, kernels, flags)
        night.place_pods(*NODES)
        for name in NODES:
            night.start(name)
        cluster.tasks["prometheus"] = asyncio.create_task(night.scrape())
        await asyncio.sleep(30)
        yield night


@needs_promtool
@pytest.mark.parametrize("flags", variants("defaults", "advised", long=["flag on some"]))
def test_a_patch_night_fires_no_alert_and_leaves_no_warning(kernels, tmp_path, flags):
    async def story():
        async with evening(kernels, FLAGS[flags]) as night:
            for name in NODES:
                await night.patch(name, is_abrupt=name == "n2")
                assert all(one["layer2"] or one["bgp"] for one in night.cluster.observe().values())
            await asyncio.sleep(35)
            assert night.cluster.api.warnings == set()
            return night.scrapes

    scrapes = run_virtual(story())
    morning = scrapes[-len(NODES) :] * 14  # longer than a late claim would need to fire
    assert fired_alerts(tmp_path, scrapes + morning, step_s=STEP_S) == set()


@needs_promtool
@pytest.mark.parametrize("is_cordoned", [False, True])
def test_a_cordon_delays_the_warning_of_a_lasting_fault_and_hides_no_alert(
    kernels, tmp_path, is_cordoned
):
    async def story():
        async with evening(kernels, {}) as night:
            await cordon(night.cluster, "n1", is_cordoned=is_cordoned)
            await night.stop_proxy("n1")
            await asyncio.sleep(15)
            assert bool(night.cluster.api.warnings) is not is_cordoned
            await asyncio.sleep(90)
            assert night.cluster.api.warnings == {"nodeNotServing"}
            return night.scrapes

    assert fired_alerts(tmp_path, run_virtual(story()), step_s=STEP_S) == {"FerroLBNodeNotServing"}


@pytest.mark.parametrize(
    ("is_graceful", "is_cordoned", "state", "age_s", "silent"),
    [
        (True, False, "ContainerCreating", 5, 0),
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
        async with fast_cluster(NODES[:2], objects) as cluster:
            api = cluster.api
            for name in NODES[:2]:
                cluster.start_speaker(name)
            await asyncio.sleep(9)
            await cordon(cluster, "n1", is_cordoned=is_cordoned)
            await stop_speaker(cluster, "n1")
            api.put("pods", merge(api.objects["pods"].pop((OWN, "n1")), waiting))
            api.server_time = datetime.fromtimestamp(api.version + age_s, UTC)
            return cluster_status(await read_everything(Survey(ApiSource(api))))

    text = "\n".join(render_text(run_virtual(story()), is_wide=True))
    assert f"{silent} not announced" in text
    assert ("is being replaced" in text) is not bool(silent)
