"""One lab from end to end: a Service gets an address, and stays reachable when its node dies.

Every step waits for a condition, and no time is judged: this passes on any machine that works.
"""

import json

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster

from ferrolb.sandbox.lab import Kind, Witness

NODES = {"n1", "n2", "n3"}
GRATUITOUS = {Kind.GRATUITOUS_REQUEST, Kind.GRATUITOUS_REPLY}


@pytest.mark.rule("L2")
def test_a_client_reaches_a_service_before_and_after_the_death_of_its_node(start_lab):
    lab = start_lab(name="smoke")
    cluster = LabCluster(folder=lab.folder, kubeconfig=lab.kubeconfig, lab=lab)
    for node in NODES:
        lab.add_pod(f"web-{node}", node, labels={"app": "web"})
    cluster.wait_members()
    ports = ({"port": 80, "targetPort": 8080},)
    web = service("web", ports=ports, externalTrafficPolicy="Local")
    cluster.apply(pool("main", "192.168.100.5/32"), advertisement(), web)
    ip = cluster.wait_address("web", "192.168.100.5")

    def serving_node():
        """With the policy Local, the Pod that answers is on the node that the client sends to."""
        done = lab.exec("client", ["curl", "-sf", "--max-time", "2", f"http://{ip}/"])
        return json.loads(done.stdout)["node"] if done.returncode == 0 else ""

    first = wait_until("a Pod answers the client", serving_node)
    died = lab.fault("port-down", first).at
    lab.fault("kill", first)

    second = wait_until("a Pod answers the client again", serving_node)
    assert second in NODES - {first}
    unasked = [frame for frame in Witness(lab.folder).claims(died) if frame.kind in GRATUITOUS]
    assert second in {frame.node for frame in unasked}, "clients were not told of the move"
    wait_until(
        "an event names the new node",
        lambda: f'announcing from node "{second}"' in cluster.kubectl("describe", "service", "web"),
    )
