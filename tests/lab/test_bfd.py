"""What an administrator sees of BFD in a whole speaker, with FRR as the router."""

import os
import re
import subprocess
import sys
from contextlib import contextmanager

import pytest
from tests.support.cluster import pool, wait_until
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import FAR, N1, ROUTER, RoutedCluster, web
from tests.support.repetitions import variants
from tests.support.routing import bfd_object, bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab, ProxyKind

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="FRR needs a user of its own")

OTHER_DAEMON = """
import socket, sys
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
udp.bind(("", 3784))
print(flush=True)
sys.stdin.read()
"""


FRR_K8S = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "frrconfigurations.frrk8s.metallb.io"},
    "spec": {
        "group": "frrk8s.metallb.io",
        "scope": "Namespaced",
        "names": {"kind": "FRRConfiguration", "plural": "frrconfigurations"},
        "versions": [
            {
                "name": "v1beta1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object"}},
            }
        ],
    },
}
LEFT = {
    "apiVersion": "frrk8s.metallb.io/v1beta1",
    "kind": "FRRConfiguration",
    "metadata": {"name": "metallb-n1", "namespace": "metallb-system"},
}


@contextmanager
def other_daemon(lab):
    argv = lab.enter_argv("n1", [sys.executable, "-c", OTHER_DAEMON])
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        assert other.stdout.readline(), "it cannot start"
        yield


def condition(cluster):
    states = cluster.get("configurationstates", "-n=metallb-system")["items"]
    found = (one for state in states for one in state.get("status", {}).get("conditions", ()))
    return next((one["message"] for one in found if one["type"] == "ferrolb.io/bgpServed"), "")


def metrics(cluster):
    series = rf'metallb_bfd_(\w+){{peer="{ROUTER}",vrf="default"}} (\d+)'
    return {name: int(value) for name, value in re.findall(series, cluster.metrics("n1"))}


@pytest.mark.rule("BFD-4", "BFD-5")
@pytest.mark.parametrize("removed", variants(LEFT, long=[FRR_K8S]), ids=lambda one: one["kind"])
def test_bfd_leaves_its_port_to_another_daemon_until_metallbs_frr_is_removed(
    removed, tmp_path_factory
):
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="bfd", root=folder, nodes=1, kube_proxy=ProxyKind.NONE)) as lab:
        cluster = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        lab.fault("stop", "n1")
        cluster.apply(FRR_K8S)
        cluster.kubectl("wait", "--for=condition=established", "crd", FRR_K8S["metadata"]["name"])
        if removed is LEFT:
            cluster.apply(LEFT)
        lab.heal("stop", "n1")
        cluster.start_router()
        cluster.configure_router("neighbor NODES bfd")
        with other_daemon(lab):
            cluster.apply(
                bfd_object(receiveInterval=1500, detectMultiplier=20),
                peer_object(address=ROUTER, myASN=64513, peerASN=64512, bfdProfile="fast"),
            )
            text = "BGP continues without BFD, because UDP port 3784 is in use"
            wait_until("the port is reported", lambda: text in condition(cluster))
            before = cluster.wait_sessions(N1)
            assert metrics(cluster)["session_up"] == 0
        wait_until("the port is left free", lambda: "free for 5 minutes" in condition(cluster))
        with other_daemon(lab):
            wait_until("the port is reported again", lambda: text in condition(cluster))
        cluster.kubectl("delete", removed["kind"], removed["metadata"]["name"], "-n=metallb-system")
        wait_until("BFD is up", lambda: metrics(cluster)["session_up"])
        wait_until("nothing is reported", lambda: "BFD" not in condition(cluster))

        lab.add_pod("web-1", "n1", labels={"app": "web"})
        cluster.apply(pool("far", FAR), bgp_ad(), web("web"))
        cluster.wait_led(cluster.wait_address("web"), "n1")
        row = r"router +Up +Up +300ms x 2\d +1500ms x 3 +-( +0 \(no diagnostic\)){2}"
        command = [sys.executable, "-m", "ferrolb", "bgp"]
        wait_until("it is shown", lambda: re.search(row, lab.exec("n1", command).stdout))
        zeros = {name for name, value in metrics(cluster).items() if not value}
        assert zeros == {"echo_packet_input", "echo_packet_output", "session_down_events"}
        assert cluster.sessions() == before
