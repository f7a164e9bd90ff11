"""One Service with three addresses on real nodes, of which one dies."""

from contextlib import ExitStack

import pytest
from tests.nodes.conftest import restarts, wait_installed
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import FAILOVER_S
from tests.support.repetitions import IS_LONG

from ferrolb.sandbox.lab import holding

pytestmark = [
    pytest.mark.alone,
    pytest.mark.skipif(not IS_LONG, reason="boots a node again; in the long profile"),
]

NODES = {"n1", "n2", "n3"}
IPS = ("203.0.113.111", "203.0.113.112", "203.0.113.113")


@pytest.fixture
def places(cluster):
    """Return the node of each address. With the policy Local, it is that of the answering Pod."""
    for node in NODES:
        cluster.lab.add_pod(f"three-{node}", node, labels={"app": "three"})
    objects = (
        pool("three", f"{IPS[0]}-{IPS[-1]}", autoAssign=False),
        advertisement("three", ipAddressPools=["three"]),
        service(
            "three",
            annotations={"metallb.io/address-pool": "three", "ferrolb.io/address-count": "3"},
            ports=({"port": 80, "targetPort": 8080},),
            externalTrafficPolicy="Local",
        ),
    )
    cluster.apply(*objects)

    def apart():
        found = {ip: cluster.wait_owner(ip) for ip in IPS}
        return set(found.values()) == NODES and found

    yield wait_until("each address has its own node", apart)
    cluster.kubectl("delete", "service/three", *(f"pod/three-{node}" for node in NODES))
    cluster.kubectl("delete", "-n=metallb-system", "l2advertisement/three", "ipaddresspool/three")


def test_connections_to_two_addresses_stay_open_when_the_node_of_the_third_dies(cluster, places):
    assert all(cluster.curl(ip)["pod"].endswith(node) for ip, node in places.items())
    lost, *kept = IPS
    dead, before = places[lost], restarts(cluster, places[lost])
    with ExitStack() as stack:
        held = [stack.enter_context(holding(cluster.lab, ip, 100)) for ip in kept]
        cluster.lab.fault("power-off", dead)
        wait_until(  # during the failover time, stand-ins give the dead node's MAC address
            "another node answers",
            lambda: cluster.nodes_answering(lost) - {dead},
            deadline_s=FAILOVER_S,
        )
        successor = cluster.wait_owner(lost, among=NODES - {dead})
        assert cluster.curl(lost)["pod"].endswith(successor)
        cluster.lab.heal("power-off", dead)
        wait_until("its speaker was started again", lambda: restarts(cluster, dead) > before)
        wait_installed(cluster)
        cluster.wait_back(dead, lost)
    assert [one.broken for one in held] == [0, 0]
    assert all(cluster.wait_owner(ip) == node for ip, node in places.items())
