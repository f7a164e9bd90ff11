"""With real kubelets, the marks of `--drop-dead-endpoints` end when the node returns."""

import subprocess
import sys
import time
from random import Random

import pytest
from tests.nodes import deaths
from tests.support.cluster import wait_until
from tests.support.repetitions import amount

from ferrolb.decisions.dead_nodes.verdicts import MEMORY_S

pytestmark = pytest.mark.alone

CUTS_S = (4, 6, 11, 11, 20) * amount(1, long=4)
RESTORED_S = 15
CABLE = ("api-freeze", "port-down")
"""The lab's way to the API server is not by the cable."""


def unready_nodes(cluster):
    pods = cluster.get("pods", "-l=app=dropped")["items"]
    return [pod["spec"]["nodeName"] for pod in pods if deaths.readiness(pod)["status"] != "True"]


@pytest.fixture
def reports_of_n3(cluster, tmp_path):
    """A file that grows by each version of the conditions of n3's speaker."""
    argv = ["kubectl", f"--kubeconfig={cluster.kubeconfig}", "get", "configurationstates", "-Aw"]
    argv += ["-l=metallb.io/node-name=n3", "-o=jsonpath={..reason}"]
    path = tmp_path / "reports"
    with path.open("w") as out, subprocess.Popen(argv, stdout=out) as watch, path.open() as file:
        yield file
        watch.terminate()


def test_no_mark_outlasts_a_cut_cable_for_long(cluster, reports_of_n3):
    deaths.opt_in(cluster, leader="n1", standby="n2")
    ip = next(deaths.addresses_of("n1", ("n1", "n2", "n3")))
    url = f"http://{ip}/"
    app = (deaths.on_each_node("dropped"), deaths.exposed("dropped", ip, labels=deaths.LABEL))
    cluster.apply(*deaths.configuration(), *app)
    figures = []
    for cut_s in Random(0).sample(CUTS_S, len(CUTS_S)):
        deaths.wait_served(cluster, [url])
        if "NodesSilent" in reports_of_n3.read():
            sys.stdout.write("n3 has reached the API before the other nodes, as in a partition\n")
            time.sleep(MEMORY_S)
        with deaths.connecting(cluster, [url]) as losses:
            for fault in CABLE:
                cluster.lab.fault(fault, "n3")
            time.sleep(cut_s)
            marked = unready_nodes(cluster)
            for fault in reversed(CABLE):
                cluster.lab.heal(fault, "n3")
            returned_at = time.monotonic()
            wait_until("all Pods are ready", lambda: not unready_nodes(cluster))
            figures.append(time.monotonic() - returned_at)
        sys.stdout.write(f"cut for {cut_s} s: {losses[url]}; ready {figures[-1]:.1f} s later\n")
        assert marked == ["n3"]
    assert max(figures) <= RESTORED_S
