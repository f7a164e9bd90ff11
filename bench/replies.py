"""The case `replies`: what `ferrolb.io/reply-via` costs a routed client.

n1 has the annotation. n2 has no rules, and a route to the client in its main table. As a script,
`python -m bench.replies POD1 POD2` runs on the client, and measures both nodes by turns.
"""

import asyncio
import json
import os
import sys
from collections.abc import Iterator
from statistics import median
from typing import Final

from bench import passing
from bench.labs import lab_of
from bench.programs import ROOT, BenchError
from bench.trial import Trial
from ferrolb.decisions.config import REPLY_VIA
from ferrolb.model import JsonObject
from ferrolb.platform.kube import IP_ADDRESS_POOLS, L2_ADVERTISEMENTS, SERVICES, Resource, connect
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.demo.routers import await_true, run
from ferrolb.sandbox.lab import Lab, LabOptions
from ferrolb.sandbox.lab.second_network import CLIENT_SUBNET, add_second_network

_ROUTER: Final = "203.0.113.1"
_ADDRESSES: Final = {"n1": "203.0.113.101", "n2": "203.0.113.102"}
_TURNS: Final = 41
_RUN_S: Final = 300


def measure(trial: Trial) -> None:
    """Compare the two nodes."""
    options = LabOptions(name="replies", root=trial.folder, nodes=2, has_net_admin=True)
    with lab_of(options, is_metallb=False) as lab:
        add_second_network(lab)
        run(lab, "n2", ["ip", "route", "add", CLIENT_SUBNET, "via", _ROUTER])
        pods = [str(lab.add_pod(node, node, labels={"at": node}).ips[0]) for node in _ADDRESSES]
        asyncio.run(_configure(lab))
        curl = ["curl", "-sf", "-m1", "--fail-early", *_ADDRESSES.values()]
        await_true("both Services answer", lambda: not lab.exec("client", curl).returncode)
        script = ["env", f"PYTHONPATH={ROOT}", sys.executable, "-m", __name__, *pods]
        for _ in range(trial.sizes.repeats):
            done = lab.exec("client", script, timeout_s=_RUN_S)
            if done.returncode:
                raise BenchError(f"the client has failed: {done.stderr}")
            trial.record(**json.loads(done.stdout))


async def _configure(lab: Lab) -> None:
    async with connect(lab.kubeconfig) as api:
        for node in _ADDRESSES:
            for resource, annotations, spec in _objects(node):
                content: JsonObject = {
                    "apiVersion": resource.api_version,
                    "kind": resource.kind,
                    "metadata": {"name": node, "annotations": annotations},
                    "spec": spec,
                }
                namespace = "default" if resource is SERVICES else DEFAULT_NAMESPACE
                await api.create(resource.path(namespace), content)


def _objects(node: str) -> Iterator[tuple[Resource, JsonObject, JsonObject]]:
    advertisement: JsonObject = {
        "ipAddressPools": [node],
        "nodeSelectors": [{"matchLabels": {"kubernetes.io/hostname": node}}],
    }
    service: JsonObject = {
        "type": "LoadBalancer",
        "externalTrafficPolicy": "Local",
        "selector": {"at": node},
        "ports": [
            {"name": "http", "port": 80, "targetPort": 8080},
            {"name": "bulk", "port": passing.PORT},
        ],
    }
    yield IP_ADDRESS_POOLS, {}, {"addresses": [f"{_ADDRESSES[node]}/32"]}
    yield L2_ADVERTISEMENTS, {REPLY_VIA: f"{_ROUTER}/24"} if node == "n1" else {}, advertisement
    yield SERVICES, {"metallb.io/address-pool": node}, service


def main(*pods: str) -> None:
    """Measure, and print."""
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})  # so all work on the way counts
    hosts = {passing.listen(node, ip): node for node, ip in zip(_ADDRESSES, pods, strict=True)}

    def speed(node: str, order: int) -> float:
        # a new one each time: the speed of a connection depends on how its buffers have grown
        connection = passing.connect(_ADDRESSES[node], hosts)
        found = passing.gbit_per_s(*(connection.client, connection.server)[::order])
        connection.close()
        return found

    figures = {}
    for way, order in (("upload", 1), ("download", -1)):
        ratio = median(speed("n1", order) / speed("n2", order) for _ in range(_TURNS))
        figures[f"{way}_loss_share"] = 100 * (1 - ratio)
    times = passing.handshakes(_ADDRESSES["n1"], _ADDRESSES["n2"], hosts)
    figures["connect_share"] = 100 * (times["connect_ratio"] - 1)
    figures["connect_us"] = times["connect_us"] * (1 - 1 / times["connect_ratio"])
    sys.stdout.write(json.dumps(figures))


if __name__ == "__main__":
    main(*sys.argv[1:])
