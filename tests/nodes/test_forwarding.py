"""The forwarding check and rollouts, with real kubelets, Pods and kube-proxy."""

import json
import os
import subprocess
import sys
import time
from statistics import mean, stdev

import pytest
from tests.nodes import rollout_client
from tests.nodes.conftest import MANIFEST, PATIENCE, running_nodes, wait_installed
from tests.nodes.metallb_manifests import wait_webhooks
from tests.nodes.real_metallb import install_metallb, needs_metallb, write_metallb_images
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_forwarding import (
    ask,
    move_client_to_second_network,
    seconds_until_served,
    wait_all_serving,
    warnings,
    web,
)
from tests.support.repetitions import IS_LONG

from ferrolb.sandbox.lab import ProxyMode
from ferrolb.sandbox.lab.nodes.images import BACKEND

pytestmark = [
    pytest.mark.alone,
    pytest.mark.skipif(not IS_LONG, reason="takes minutes; make test-long SUITE=forwarding"),
]

IP = "203.0.113.103"  # n1 wins its election
ROLLOUTS = 10
PAUSE_S = 5


def install_ferrolb(cluster):
    cluster.apply(MANIFEST.read_text())
    wait_installed(cluster)
    wait_webhooks(cluster)


@pytest.mark.parametrize("mode", ProxyMode)
def test_an_address_leaves_a_node_that_stops_serving(tmp_path, mode):
    with running_nodes(tmp_path, kube_proxy_mode=mode) as cluster:
        install_ferrolb(cluster)
        move_client_to_second_network(cluster)
        cluster.lab.add_pod("web", "n2", labels={"app": "web"})
        cluster.apply(pool("main", f"{IP}/32"), advertisement(), web("web", IP))
        returning = ("l2advertisements", "--all", "ferrolb.io/failback=immediate")
        cluster.kubectl("annotate", "-n=metallb-system", *returning)
        for fault in ("no-forwarding", "forward-drop", "no-pod-routes", "no-vlan", "no-rules"):
            cluster.wait_status("web", "n1")
            wait_all_serving(cluster)
            # or n1, without its rules, would route to the former owner for some seconds
            cluster.lab.exec("n1", ["ip", "neighbour", "flush", IP])
            if fault == "no-rules" and mode is ProxyMode.IPTABLES:
                cluster.lab.fault("stop", "kube-proxy-n1")  # it would restore them within 30 s
            seconds = seconds_until_served(cluster, fault, "n1", IP)
            sys.stdout.write(f"{mode} {fault}: served after {seconds:.1f} s\n")
            wait_until(
                "it has moved",
                lambda: {s.get("node") for s in cluster.statuses("web")} & {"n2", "n3"},
            )
            if fault != "no-rules":  # the last: nft cannot write all of iptables' rules back
                cluster.lab.heal(fault, "n1")
                wait_until(
                    "n1 recovers", lambda: ask(cluster, "status")["code"] == "nodeRecovering"
                )
                own = ("-lcomponent=speaker", "--field-selector=spec.nodeName=n1")
                cluster.kubectl("delete", "pods", "-n=metallb-system", *own)  # ends the wait
        # n1's speaker has lost the API server's ClusterIP with the rules
        wait_until("n1 is named", lambda: "n1 does not serve" in ask(cluster, "status")["verdict"])
        assert warnings(cluster).keys() == {"n1"}


def deployment(name, *, replicas, pause_s):
    container = {"name": "backend", "image": BACKEND}
    container["readinessProbe"] = {"tcpSocket": {"port": 8080}, "periodSeconds": 1}
    if pause_s:
        container["lifecycle"] = {"preStop": {"sleep": {"seconds": pause_s}}}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}


def roll(cluster, name, ip, *, replicas):
    """Replace a Deployment's Pods; return the client's counts."""
    columns = '-ojsonpath={.metadata.name} {.status.podIP}{"\\n"}'
    watch = ["kubectl", "get", "pods", "--watch", columns]
    argv = cluster.lab.enter_argv("client", [sys.executable, "-IS", rollout_client.__file__, ip])
    with (
        subprocess.Popen(
            watch, stdout=subprocess.PIPE, env=os.environ | cluster.environment
        ) as pods,
        subprocess.Popen(argv, stdin=pods.stdout, stdout=subprocess.PIPE) as client,
    ):
        try:
            client.stdout.readline()
            old = cluster.kubectl("get", "pods", f"-lapp={name}", "-oname").split()
            assert len(old) == replicas
            cluster.kubectl("rollout", "restart", f"deployment/{name}")
            cluster.kubectl("wait", "--for=delete", *old, PATIENCE)
            time.sleep(2)  # a failback would come now
        finally:
            pods.terminate()
        return json.loads(client.stdout.read())


def measure(folder, install):
    """Return the counts of each rollout, by replicas and pause."""
    folder.mkdir()
    found = {}
    with running_nodes(folder, write_metallb_images(folder)) as cluster:
        install(cluster)
        cluster.apply(pool("main", "192.168.100.0/24"), advertisement())
        cluster.lab.exec("client", ["ip", "route", "replace", "10.244.0.0/16", "via", "10.99.0.2"])
        for replicas, pause_s in ((1, PAUSE_S), (2, PAUSE_S), (1, 0), (2, 0)):
            name, ip = f"web{len(found)}", f"192.168.100.{10 + len(found)}"
            local = web(name, ip, app=name, externalTrafficPolicy="Local")
            cluster.apply(deployment(name, replicas=replicas, pause_s=pause_s), local)
            cluster.kubectl("rollout", "status", f"deployment/{name}", PATIENCE)
            cluster.curl(ip)
            runs = [roll(cluster, name, ip, replicas=replicas) for _ in range(ROLLOUTS)]
            found[replicas, pause_s] = {key: [run[key] for run in runs] for key in ("lost", "cut")}
            sys.stdout.write(f"{folder.name} {replicas=} {pause_s=}: {found[replicas, pause_s]}\n")
            cluster.kubectl("delete", "deployment,service", name)
    return found


@needs_metallb
def test_rollouts_cut_no_connection_and_lose_no_more_requests_than_with_metallb(tmp_path):
    ours = measure(tmp_path / "ferrolb", install_ferrolb)
    theirs = measure(tmp_path / "metallb", install_metallb)
    for (replicas, pause_s), runs in ours.items():
        lost = theirs[replicas, pause_s]["lost"]
        assert mean(runs["lost"]) <= mean(lost) + max(stdev(lost), stdev(runs["lost"]))
        assert not (pause_s and any(runs["cut"]))
