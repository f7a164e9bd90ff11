"""Applications with a replica on each real node, and what their clients lose when a node dies."""

import json
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import ip_network
from pathlib import Path
from typing import NamedTuple

from tests.nodes import new_connections
from tests.support.cluster import advertisement, pool, service, wait_until

from ferrolb.decisions.election import elect

POOL = ip_network("192.168.100.128/25")
LABEL = {"ferrolb.io/drop-dead-endpoints": "true"}

_SYSTEM = "-n=metallb-system"
_PATIENCE_S = 170
_ROLE = Path(__file__).parents[2] / "deploy/components/drop-dead-endpoints/role.yaml"


class Loss(NamedTuple):
    failed: int
    until_s: float
    """From the fault to the beginning of the last connection that failed."""

    def __str__(self):
        return f"{self.failed} failed, until {self.until_s:.1f} s"


def addresses_of(owner, nodes):
    """Yield the addresses that FerroLB and MetalLB both give to this node."""
    return (str(ip) for ip in POOL.hosts() if elect(ip, nodes, scores={})[0] == owner)


def configuration():
    return pool("deaths", str(POOL), autoAssign=False), advertisement("deaths")


def on_each_node(name, *, pod=None, **container):
    """Return a DaemonSet of the lab's backend."""
    probe = {"tcpSocket": {"port": 8080}, "periodSeconds": 2}
    own = {"name": name, "image": "localhost/backend:1", "readinessProbe": probe, **container}
    spec = {"containers": [own], "tolerations": [{"operator": "Exists"}], **(pod or {})}
    labels = {"app": name}
    template = {"metadata": {"labels": labels}, "spec": spec}
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"selector": {"matchLabels": labels}, "template": template},
    }


def exposed(name, ip, *, labels=None, **spec):
    made = service(name, ports=[{"port": 80, "targetPort": 8080}], loadBalancerIP=ip, **spec)
    made["metadata"]["labels"] = labels or {}
    return made


def opt_in(cluster, *, leader, standby, is_fast=True, steers=True):
    """Turn the feature on by annotations, as under the operator, with two controllers.

    `is_fast` gives the speakers a short failover time, so that a cut of a few seconds marks Pods.
    Without `steers`, only the marks keep new connections from a dead node's Pods.
    """
    cluster.apply(_ROLE.read_text())
    cluster.kubectl(
        *("create", "rolebinding", "dead-endpoints", "--clusterrole=metallb-system:dead-endpoints"),
        "--serviceaccount=metallb-system:controller",
    )
    hostname = "kubernetes.io/hostname"
    either = {
        "matchExpressions": [{"key": hostname, "operator": "In", "values": [leader, standby]}]
    }
    apart = {"topologyKey": hostname, "labelSelector": {"matchLabels": {"component": "controller"}}}
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    affinity = {
        "nodeAffinity": {required: {"nodeSelectorTerms": [either]}},
        "podAntiAffinity": {required: [apart]},
    }
    annotated = {"metadata": {"annotations": LABEL}}
    at_once = {"rollingUpdate": {"maxUnavailable": "100%"}}
    settings = {}
    if is_fast:
        settings["ferrolb.io/failover-time"] = "300ms"
    if not steers:
        settings["ferrolb.io/avoid-dead-pods"] = "false"
    template = {"metadata": {"annotations": LABEL | settings}}
    _roll_out(cluster, "daemonset/speaker", template=template, updateStrategy=at_once)
    cluster.kubectl("cordon", standby)
    _roll_out(
        cluster,
        "deployment/controller",
        template=annotated | {"spec": {"affinity": affinity}},
        strategy={"type": "Recreate", "rollingUpdate": None},
    )
    cluster.kubectl("uncordon", standby)
    _roll_out(cluster, "deployment/controller", replicas=2)


def _roll_out(cluster, workload, **spec):
    cluster.kubectl("patch", _SYSTEM, workload, "--type=merge", "-p", json.dumps({"spec": spec}))
    cluster.kubectl("rollout", "status", _SYSTEM, workload, f"--timeout={_PATIENCE_S}s")


def wait_served(cluster, urls):
    """Wait until all Pods are ready, and no connection fails for a while."""
    cluster.kubectl("wait", "nodes", "--all", "--for=condition=Ready", f"--timeout={_PATIENCE_S}s")

    def is_sound():
        pods = cluster.get("pods", "--all-namespaces")["items"]
        if not all(readiness(pod).get("status") == "True" for pod in pods):
            return False
        with connecting(cluster, urls) as losses:
            time.sleep(new_connections.PATIENCE_S)
        return not any(loss.failed for loss in losses.values())

    wait_until(f"all connections to {urls} succeed", is_sound, deadline_s=_PATIENCE_S)


def readiness(pod):
    conditions = pod["status"].get("conditions", ())
    return next((each for each in conditions if each["type"] == "Ready"), {})


@contextmanager
def connecting(cluster, urls) -> Iterator[dict[str, Loss]]:
    """Open connections during the block; afterwards the result has the loss of each URL."""
    argv = [sys.executable, "-IS", new_connections.__file__, *urls]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    losses = {}
    with subprocess.Popen(cluster.lab.enter_argv("client", argv), **pipes) as client:
        assert client.stdout.readline() == "asking\n"
        began = time.monotonic()
        yield losses
        printed, _ = client.communicate()
    for url, times in json.loads(printed).items():
        losses[url] = Loss(len(times), max(times, default=began) - began)


def lose_power(cluster, node, urls, *, seconds) -> dict[str, Loss]:
    """Cut a node's power, and connect for so long. The node stays off."""
    with connecting(cluster, urls) as losses:
        cluster.lab.fault("power-off", node)
        time.sleep(seconds)
    return losses
