"""A Service on real nodes, and a client that asks it all the time."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import ip_address
from itertools import groupby

from tests.nodes import download
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster

from ferrolb.sandbox.envtest import find_binaries
from ferrolb.sandbox.lab import Witness, holding
from ferrolb.sandbox.lab.measuring import requesting
from ferrolb.sandbox.lab.nodes.images import BACKEND

RATE = 1000
"""Requests a second to the Service's address; a tenth as many go past the load balancer."""
SOURCES = [f"10.99.0.{number}" for number in range(201, 205)]
"""The client's addresses: no port of theirs comes back while a node remembers it."""

CONNECTIONS = 1000
"""Held open beside the download."""

WEB = "203.0.113.100"
"""The Service's address, of a pool of its own."""
WEB_POOL = (pool("web", f"{WEB}/32", autoAssign=False), advertisement("web"))
_NODES = ("n1", "n2", "n3")

BACKEND_RESOURCES = {"requests": {"cpu": "200m"}}
"""As much as the two speakers of a rollout, or the starting one starves a Pod on a slow machine."""


def add_web_pods(cluster: LabCluster, *nodes: str) -> None:
    """Start a Pod with the label `app: web` on each of these nodes, and wait until it is ready."""
    cluster.apply(*map(_web_pod, nodes))
    names = (f"pod/web-{node}" for node in nodes)
    cluster.kubectl("wait", *names, "--for=condition=Ready", "--timeout=30s")


def _web_pod(node: str) -> dict:
    container = {
        "name": "backend",
        "image": BACKEND,
        "readinessProbe": {"httpGet": {"port": 8080}, "periodSeconds": 1},
        "resources": BACKEND_RESOURCES,
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": f"web-{node}", "namespace": "default", "labels": {"app": "web"}},
        "spec": {"nodeName": node, "terminationGracePeriodSeconds": 2, "containers": [container]},
    }


def serve_web(cluster: LabCluster, protocols: tuple[str, ...] = ("TCP",)) -> str:
    """Return the address of a Service with a pod on each node, once all of them answer."""
    add_web_pods(cluster, *_NODES)
    web = service(
        "web",
        annotations={"metallb.io/address-pool": "web"},
        ports=[
            {"name": protocol.lower(), "protocol": protocol, "port": 80, "targetPort": 8080}
            for protocol in protocols
        ],
        selector={"app": "web"},
        allocateLoadBalancerNodePorts=True,
    )
    cluster.apply(*WEB_POOL, web)
    cluster.wait_address("web", WEB)
    wait_until(
        "every pod is reached", lambda: len({cluster.curl(WEB)["pod"] for _ in range(12)}) == 3
    )
    # A try that came before kube-proxy's rules has left an entry without translation. For two
    # minutes, a connection from the same port would follow it and find no host.
    for node in _NODES:
        cluster.lab.exec(node, ["conntrack", "--delete", f"--orig-dst={WEB}", f"--reply-src={WEB}"])
    return WEB


@contextmanager
def asked_meanwhile(cluster: LabCluster, address: str) -> Iterator[None]:
    """Ask a Service's address all the time while the block runs; no request may fail twice.

    Each request is a TCP connection. If it is open while the address moves, the new node has no
    conntrack entry for it, so it breaks and the client repeats the request once.

    The same pods are asked through a node's own port too, where no load balancer takes part: what
    is lost there says that the machine or the nodes are at fault, not FerroLB.
    """
    port = cluster.get("service", "web")["spec"]["ports"][0]["nodePort"]
    ours, control = f"{address}:80", f"10.99.0.11:{port}"
    for source in SOURCES:
        cluster.lab.exec("client", ["ip", "address", "replace", f"{source}/24", "dev", "eth0"])
    backend = str(find_binaries(os.environ).backend)
    argv = [backend, "load", str(RATE), ",".join(SOURCES), ours, control]
    began = time.monotonic()
    asking = subprocess.Popen(
        cluster.lab.enter_argv("client", argv),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,  # where Linux schedules by session, it gets as much CPU as a node
    )
    try:
        yield
    finally:
        seconds = time.monotonic() - began
        printed, errors = asking.communicate(timeout=30)  # it ends with its input
    seen = json.loads(printed)
    sys.stdout.write(f"in {seconds:.0f} s: {seen}\n{errors}")
    assert seen[control]["lost"] == 0, f"lost without a load balancer too:\n{errors[-2000:]}"
    assert seen[ours]["lost"] == 0, f"{moves(cluster, address, began)}\n{errors[-2000:]}"
    # a connection that is open while its address moves to another node breaks; few are at a time
    assert seen[ours]["repeated"] < seen[ours]["sent"] / seconds, errors[-2000:]


def moves(cluster: LabCluster, address: str, since: float) -> str:
    """Say which nodes have claimed the address in turn, and after how many seconds."""
    frames = Witness(cluster.lab.folder).claims(since, ip_address(address))
    turns = groupby((one for one in frames if one.kind.is_claim), lambda one: one.node)
    return ", ".join(f"{node} at {next(claims).t - since:.2f} s" for node, claims in turns)


@contextmanager
def unbroken(cluster: LabCluster, address: str) -> Iterator[None]:
    """Hold 1,000 connections and a download while the block runs; all must survive it."""
    argv = cluster.lab.enter_argv("client", [sys.executable, "-IS", download.__file__, address])
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        try:
            assert client.stdout.readline() == "running\n"
            with holding(cluster.lab, address, CONNECTIONS) as held:
                yield
        finally:
            printed, _ = client.communicate()  # it hurries to the end once its input has ended
    seen = (
        f"{held.broken} of {held.count} connections broke, "
        f"longest pause {held.longest_pause_s:.3f} s; download: {printed}"
    )
    sys.stdout.write(seen)
    assert (held.broken, client.returncode) == (0, 0), seen


@contextmanager
def datagrams_meanwhile(cluster: LabCluster, address: str) -> Iterator[None]:
    """Send 1,000 UDP requests a second while the block runs; each must be answered.

    Nothing is repeated, so this finds a gap that TCP's retransmissions would hide.
    """
    running = cluster.folder / "datagrams"
    argv = [sys.executable, "-P", requesting.__file__, address, "80", str(running)]
    with subprocess.Popen(cluster.lab.enter_argv("client", argv), stdout=subprocess.PIPE) as client:
        try:
            wait_until("the client sends", running.exists)
            yield
        finally:
            running.unlink(missing_ok=True)
            printed, _ = client.communicate(timeout=30)
    sent, lost, late = map(int, printed.split())
    sys.stdout.write(f"UDP without retry: {lost} of {sent} lost, {late} late\n")
    assert sent
    assert not lost
