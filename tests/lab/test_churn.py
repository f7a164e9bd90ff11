"""Services come and go, and none has an earlier one's name: memory and metrics must level off."""

import asyncio
import os
import re
import sys
from contextlib import ExitStack
from ipaddress import ip_network
from pathlib import Path
from subprocess import DEVNULL, Popen
from typing import NamedTuple

import pytest
from tests.support.cluster import advertisement, free_port, pool, wait_until
from tests.support.installers import ROOT, container_of, objects_in, run
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import ROUTER, RoutedCluster, web
from tests.support.repetitions import IS_LONG
from tests.support.routing import bgp_ad, peer_object

from ferrolb.platform.kube import SERVICES, connect
from ferrolb.sandbox.lab import Lab, ProxyKind

pytestmark = pytest.mark.skipif(not IS_LONG, reason="`make test-long SUITE=churn` runs it")

TOTAL, LEVEL_FROM = 14_000, 12_000
"""The controller remembers the last 10,000 Services that had an address.

Python doubles those hash tables a last time at their 10,923rd entry, here after 11,500 Services.
"""

BATCH = 100
NODES = [f"n{number + 1}" for number in range(int(os.environ.get("SPEAKERS", "1")))]
NO_POOL = ip_network("10.66.0.0/16")
POOLS = {"lan": ip_network("10.64.0.0/16"), "routed": ip_network("10.65.0.0/16")}


class Use(NamedTuple):
    own_mib: float
    """Without mapped files, which the kernel can reclaim."""
    files_mib: float
    series: int

    @classmethod
    def of(cls, status, metrics):
        own, files = (
            round(int(kib) / 1024, 1) for kib in re.findall(r"Rss(?:Anon|File):\s*(\d+)", status)
        )
        return cls(own, files, len(re.findall(r"^\w", metrics, re.MULTILINE)))


def service(number):
    """Of twenty, one stays pending, two ask for a new address, and one of those uses BGP."""
    annotations = {
        0: {"metallb.io/loadBalancerIPs": str(NO_POOL[number])},
        1: {"metallb.io/loadBalancerIPs": str(POOLS["lan"][-number - 1])},
        2: {"metallb.io/loadBalancerIPs": str(POOLS["routed"][number])},
    }
    return web(f"web-{number}", annotations=annotations.get(number % 20))


async def come_and_go(site, numbers):
    def announced():
        metrics = "".join(map(site.metrics, NODES))
        return {*re.findall(r'metallb_speaker_announced{.*service="(.*?)"', metrics)}

    async with connect(site.kubeconfig) as client:
        for number in numbers:
            await client.create(SERVICES.path("default"), service(number))
        served = {f"default/web-{number}" for number in numbers if number % 20}
        await asyncio.to_thread(wait_until, "they are announced", lambda: announced() == served)
        for number in numbers:
            await client.delete(SERVICES.path("default", f"web-{number}"))
        await asyncio.to_thread(wait_until, "they are withdrawn", lambda: not announced())


def uses(site, controller, port):
    metrics = run("curl", "-sf", "--noproxy", "*", f"http://127.0.0.1:{port}/metrics")
    found = {"controller": Use.of(Path(f"/proc/{controller.pid}/status").read_text(), metrics)}
    pids = {program.name: program.pid for program in site.lab.status().programs}
    for node in NODES:
        status = site.lab.exec(node, ["cat", f"/proc/{pids[f'speaker-{node}']}/status"]).stdout
        found[f"speaker-{node}"] = Use.of(status, site.metrics(node))
    return found


def test_memory_and_metric_series_level_off_within_the_requests(tmp_path, monkeypatch):
    monkeypatch.delenv("FERROLB_LAB_FORK")  # a fork has the supervisor's memory too
    options = lab_options(
        name="churn",
        root=tmp_path,
        nodes=len(NODES),
        kube_proxy=ProxyKind.NONE,
        has_controller=False,
    )
    after, port = {}, free_port()
    with Lab.up(options) as lab, ExitStack() as stack:
        site = RoutedCluster(folder=tmp_path, kubeconfig=lab.kubeconfig, lab=lab)
        # the lab's own controller has no metrics
        argv = [sys.executable, "-m", "ferrolb", "controller", f"--kubeconfig={lab.kubeconfig}"]
        argv += ["--namespace=metallb-system", f"--port={port}", "--health-probe-port=0"]
        controller = stack.enter_context(Popen(argv, stdout=DEVNULL, stderr=DEVNULL))
        stack.callback(controller.terminate)
        site.start_router()
        lab.add_pod("web", "n1", labels={"app": "web"})
        site.apply(
            *(pool(name, str(cidr), autoAssign=name == "lan") for name, cidr in POOLS.items()),
            advertisement(ipAddressPools=["lan"]),
            bgp_ad(ipAddressPools=["routed"]),
            peer_object("router", ROUTER, myASN=64513, peerASN=64512),
        )
        site.wait_members()
        for count in range(BATCH, TOTAL + 1, BATCH):
            asyncio.run(come_and_go(site, range(count - BATCH, count)))
            if count % 1000 == 0:
                after[count] = uses(site, controller, port)
                sys.stdout.write(f"after {count} Services: {after[count]}\n")
    manifest = objects_in((ROOT / "deploy/ferrolb.yaml").read_text())
    for name, last in after[TOTAL].items():
        requests = container_of(manifest, name.partition("-")[0])["resources"]["requests"]
        assert last.own_mib <= int(requests["memory"].removesuffix("Mi")), name
        assert last.own_mib <= after[LEVEL_FROM][name].own_mib + 0.5, name
        assert last.series <= after[5000][name].series + 5, (
            name
        )  # a rare outcome gets its counter late
