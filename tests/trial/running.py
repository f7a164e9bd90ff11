"""A cluster with MetalLB, rounds of changes to it, and the observers' summaries after each."""

import asyncio
import json
import time
from collections import Counter, defaultdict
from contextlib import contextmanager

import yaml
from tests.nodes.conftest import running_nodes, wait_installed
from tests.nodes.metallb_manifests import is_frr_k8s, wait_webhooks
from tests.nodes.real_metallb import metallb_objects, write_metallb_images
from tests.support.lab_router import RoutedCluster
from tests.trial.changes import METALLB, NODES, PAUSE_S, Outage
from tests.trial.evidence import OBSERVER
from tests.trial.recording import record

from ferrolb.diagnostics.compare.values import SILENT_S
from ferrolb.platform import kube

_GAP_S = 0.2
"""Between the changes of a round, as between kubectl commands in a script."""


def log(text):
    print(time.strftime("%H:%M:%S"), text, flush=True)  # noqa: T201 - progress of a long run


@contextmanager
def metallb_cluster(folder, mode):
    """Run MetalLB and a router. Only n1 is schedulable, so the others may lose power.

    In the mode `frr-k8s` the speakers write FRRConfigurations, but frr-k8s does not run.
    """
    with running_nodes(folder, write_metallb_images(folder)) as up:
        cluster = RoutedCluster(folder=folder, kubeconfig=up.kubeconfig, lab=up.lab)
        cluster.start_router()
        cluster.kubectl("cordon", *NODES[1:])
        objects = metallb_objects(mode)
        cluster.apply(yaml.safe_dump_all(one for one in objects if not is_frr_k8s(one)))
        for node in NODES:
            cluster.lab.add_pod(f"web-{node}", node, labels={"app": "web"})
        wait_installed(cluster)
        wait_webhooks(cluster)
        yield cluster


class Trial:
    """Makes changes, and counts them and the results of the observers."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._logged = set()
        self.changes = Counter()
        self.results = defaultdict(Counter)
        """By subject and result: the decisions at the end of each round, added up."""
        self.summaries = {}
        self.pods = []
        """The observers' latest, like the summaries."""

    async def run(self, rounds, recording):
        async with kube.connect(self._cluster.kubeconfig) as client, asyncio.TaskGroup() as group:
            recorder = group.create_task(record(client, recording))
            began = time.monotonic()
            await asyncio.sleep(PAUSE_S)
            for number, changes in enumerate(rounds, 1):
                log(f"round {number} at {time.monotonic() - began:.0f} s")
                for change in changes:
                    await self._make(change, client)
                    await asyncio.sleep(_GAP_S)
                await asyncio.sleep(PAUSE_S)
                await self._settle(client)
            recorder.cancel()

    async def _make(self, change, client):
        log(f"  {change}")
        if isinstance(change, Outage):
            await asyncio.to_thread(self._cause, change)
            self.changes[change.kind] += 1
            return
        try:
            await change.send(client)
        except kube.ApiError as error:  # random objects may fail validation or MetalLB's webhooks
            log(f"    rejected: {error}")
            self.changes["rejected"] += 1
        else:
            self.changes[change.resource.kind] += 1

    def _cause(self, outage):
        if outage.kind == "restart":
            pod = ("-l=component=speaker", f"--field-selector=spec.nodeName={outage.node}")
            self._cluster.kubectl("delete", "pod", "-n", METALLB, *pod, "--wait=false")
        elif outage.kind == "power-off":
            self._cluster.lab.fault("power-off", outage.node)
        else:
            self._cluster.lab.heal("power-off", outage.node)

    async def _settle(self, client):
        """Wait until no difference is in transition, so that the next round cannot hide one."""
        pods = kube.PODS.path(OBSERVER)
        self.pods = json.loads(await client.list_page(pods))["items"]
        end = time.monotonic() + SILENT_S
        for pod in self.pods:
            path = f"{pods}/{pod['metadata']['name']}:9120/proxy/summary"
            while True:
                summary = json.loads(await client.get(path))
                if not summary["current"]["transition"] or time.monotonic() > end:
                    break
                await asyncio.sleep(1)  # the observer's own interval
            self._count(summary)
            self._log_differences(pod["metadata"]["name"])

    def _count(self, summary):
        self.summaries[summary["component"]] = summary
        log(f"  {summary['component']}: now {summary['current']}, in all {summary['total']}")
        for subject, results in summary["subjects"].items():
            self.results[subject].update(results)

    def _log_differences(self, pod):
        """Read them from the observer's log, because its summary names no Service."""
        for line in self._cluster.kubectl("logs", "-n", OBSERVER, pod).splitlines():
            if ' difference"' in line and line not in self._logged:
                self._logged.add(line)
                log(f"  {line}")
