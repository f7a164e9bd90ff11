"""The case `rest`: the speakers of a small cluster while nothing happens.

A script imitates the kubelet and kube-proxy on their ports, but sends no health probes.
"""

import asyncio
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from ipaddress import IPv4Address
from pathlib import Path
from typing import Final

from bench.labs import lab_of
from bench.objects import service_name
from bench.programs import BenchError
from bench.trial import Trial
from bench.trouble import kubelet
from bench.usage import run_time_s, usage_of
from ferrolb.model import JsonObject, NodeName
from ferrolb.platform.kube import SERVICES, connect
from ferrolb.sandbox.lab import Lab, LabOptions, Stage
from ferrolb.sandbox.lab.measuring.resting import resting
from ferrolb.sandbox.lab.measuring.scenery import IPV4, POD_PORT, PORT, SERVICE

_SETTLE_S: Final = 15.0
"""Until new addresses cause no more announcements, gossip or extra probes."""


def measure(trial: Trial, flags: tuple[str, ...] = ()) -> None:
    """Record the highest CPU, packet rate and memory of any speaker."""
    options = LabOptions(name="rest", root=trial.folder, speaker_arguments=flags)
    with lab_of(options, is_metallb=trial.is_metallb) as lab, _kubelets(lab):
        stage = Stage.of(lab)
        _add_services(stage, trial.sizes.rest_services - 1)  # the stage has one
        stage.witness.probe(())  # each question would wake every speaker
        time.sleep(_SETTLE_S)
        pids = {node.name: stage.speaker_pid(NodeName(node.name)) for node in stage.status.nodes}
        before = {node: run_time_s(lab, node, pid) for node, pid in pids.items()}
        began = time.monotonic()
        packets_per_s = resting(stage, trial.sizes.seconds)["packets_per_s"]
        cpu_s = max(run_time_s(lab, node, pid) - before[node] for node, pid in pids.items())
        trial.record(
            cpu_share=100 * cpu_s / (time.monotonic() - began),
            packets_per_s=packets_per_s,
            rss_mb=max(usage_of(lab, node, pid).rss_mb for node, pid in pids.items()),
        )


@contextmanager
def _kubelets(lab: Lab) -> Iterator[None]:
    """Answer at the ports of kubelet and kube-proxy, which FerroLB's speakers poll."""
    with ExitStack() as scripts:
        for node in lab.status().nodes:
            argv = lab.enter_argv(node.name, [sys.executable, "-P", kubelet.__file__])
            script = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            scripts.enter_context(script)
            if not script.stdout.readline():
                raise BenchError(f"the imitated kubelet of {node.name} does not start")
        yield


def _add_services(stage: Stage, count: int) -> None:
    """Add Services for the stage's Pods, and wait until each is announced."""
    addresses = [IPV4 + 1 + number for number in range(count)]
    asyncio.run(_create(stage.lab.kubeconfig, addresses))
    stage.witness.probe(addresses, interval_s=0.2)
    for ip in addresses:
        stage.owner(ip)


async def _create(kubeconfig: Path, addresses: Sequence[IPv4Address]) -> None:
    async with connect(kubeconfig) as client:
        for number, ip in enumerate(addresses):
            await client.create(SERVICES.path("default"), _service(service_name(number), ip))


def _service(name: str, ip: IPv4Address) -> JsonObject:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "annotations": {"metallb.io/loadBalancerIPs": str(ip)}},
        "spec": {
            "type": "LoadBalancer",
            "selector": {"app": SERVICE},
            "ports": [{"port": PORT, "targetPort": POD_PORT}],
        },
    }
