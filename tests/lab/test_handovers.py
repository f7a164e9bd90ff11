"""An address reaches a node that serves it, although a speaker does not hear, know or tell."""

import subprocess
import sys
import time
from contextlib import contextmanager
from ipaddress import ip_address

import pytest
from tests.lab.handovers import beside_metallb, dropping, is_ready
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import FAILOVER_S, LabCluster, lab_options
from tests.support.repetitions import IS_LONG

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Lab
from ferrolb.speaker.members.node_checks import KUBELETS_S

pytestmark = pytest.mark.rule("L1", "L2")

IP = "192.168.100.10"
FIRST, SECOND, THIRD = NODES = elect(ip_address(IP), ("n1", "n2", "n3"), scores={})

KUBELET = "import socket; port = socket.create_server(('', 10250)); print(flush=True); input()"

mixed = pytest.mark.skipif(not IS_LONG, reason="needs other speakers; in the long profile")


@contextmanager
def serving(folder, **options):
    """Yield a lab in which `FIRST` has the address of a `Local` Service with a Pod on each node."""
    with Lab.up(lab_options(name="handovers", root=folder, **options)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        for node in NODES:
            add_pod(up, node)
        ports = ({"port": 80, "targetPort": 8080},)
        web = service("web", ports=ports, selector={"app": "web"}, externalTrafficPolicy="Local")
        up.apply(pool("main", f"{IP}/32"), advertisement(), web)
        wait_until("all speakers are ready", lambda: all(is_ready(up, node) for node in NODES))
        up.wait_status("web", FIRST)
        yield up


def add_pod(cluster, node):
    cluster.lab.add_pod(f"web-{node}", node, labels={"app": "web"})


def wait_served_by(cluster, node):
    """The deadline is far below the restart grace."""
    wait_until(
        f"{node} answers", lambda: cluster.nodes_answering(IP) == {node}, deadline_s=2 * FAILOVER_S
    )
    assert cluster.curl(IP)["pod"] == f"web-{node}"


def lose_api(cluster, node):
    cluster.lab.fault("api-stop", node)
    log = cluster.lab.folder / f"speaker-{node}.log"
    wait_until(f"{node} has noticed", lambda: "the API cannot be reached" in log.read_text())


@pytest.fixture(scope="class")
def cluster(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("lab")) as up:
        yield up


class TestAmongOurSpeakers:
    @pytest.mark.parametrize("match", ["udp dport 7946", "ether saddr {mac}"])
    def test_an_address_follows_its_pod_there_and_back_by_a_detour(self, cluster, match):
        [mac] = (node.mac for node in cluster.lab.status().nodes if node.name == FIRST)
        with dropping(cluster, SECOND, match.format(mac=mac)):
            cluster.lab.delete_pod(f"web-{FIRST}")
            wait_served_by(cluster, SECOND)
            add_pod(cluster, FIRST)
            wait_served_by(cluster, FIRST)

    def test_an_emptied_node_loses_the_address_to_one_that_has_the_api_server(self, cluster):
        argv = cluster.lab.enter_argv(FIRST, [sys.executable, "-c", KUBELET])
        with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as kubelet:
            kubelet.stdout.readline()
            lose_api(cluster, SECOND)
            time.sleep(2 * KUBELETS_S)  # the others find the port open
            kubelet.communicate(b"\n")
        cluster.lab.fault("kill", FIRST)
        wait_served_by(cluster, THIRD)


@mixed
def test_beside_metallb_a_speaker_without_the_api_server_keeps_its_rank(tmp_path):
    with serving(tmp_path, speaker_command=beside_metallb(THIRD)) as up:
        lose_api(up, SECOND)
        up.lab.fault("port-down", FIRST)
        wait_served_by(up, SECOND)


@mixed
def test_an_owner_that_knows_no_detour_loses_the_address_with_its_pod(tmp_path):
    with (
        serving(tmp_path, speaker_command=beside_metallb(FIRST)) as up,
        dropping(up, SECOND, "udp dport 7946"),
    ):
        up.lab.delete_pod(f"web-{FIRST}")
        wait_served_by(up, SECOND)
