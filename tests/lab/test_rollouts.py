"""While the Pods of a `Local` Service are replaced, its address is on a node that serves."""

import time

import pytest
from tests.lab.handovers import dropping
from tests.support.cluster import pool, wait_until, with_failback
from tests.support.lab_forwarding import running, web

from ferrolb.decisions.forwarding.rollout import ARRIVAL_S, NOTICE_S
from ferrolb.sandbox.lab import holding

IP = "192.168.100.10"  # n1 wins its election
OWN = "10.99.0.11"  # n1's, and n2 wins its election


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Kept connections would let the address leave a terminating Pod at once."""
    with running(tmp_path_factory.mktemp("lab"), nodes=2, has_net_admin=False) as up:
        local = web("web", IP, app=None, externalTrafficPolicy="Local")
        up.apply(pool("main", f"{IP}/32", f"{OWN}/32"), local)
        up.wait_members()
        yield up


def pods(cluster, **nodes):
    return [cluster.lab.add_pod(name, node, labels={}) for name, node in nodes.items()]


def set_endpoints(cluster, *ready, ending=()):
    endpoints = [
        {
            "addresses": [pod.ips[0]],
            "nodeName": pod.node,
            "conditions": {"ready": pod in ready, "serving": True, "terminating": pod in ending},
        }
        for pod in (*ready, *ending)
    ]
    metadata = {"name": "web", "labels": {"kubernetes.io/service-name": "web"}}
    cluster.apply(
        {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata}
        | {"addressType": "IPv4", "ports": [{"name": "", "port": 8080}], "endpoints": endpoints}
    )


def served_from(cluster, pod):
    wait_until(f"{pod.name} serves", lambda: cluster.curl(IP)["pod"] == pod.name)


def test_an_address_stays_with_its_pods_until_the_last_refuses(cluster):
    old, new, better = pods(cluster, old="n2", new="n2", better="n1")
    cluster.apply(with_failback("never"))
    set_endpoints(cluster, old)
    served_from(cluster, old)
    with holding(cluster.lab, IP, 5) as held:
        set_endpoints(cluster, better, ending=[old])
        time.sleep(NOTICE_S)  # a handover would come by then
        set_endpoints(cluster, better, new, ending=[old])
        served_from(cluster, new)
        set_endpoints(cluster, better, new)
        time.sleep(NOTICE_S)
    assert held.broken == 0
    set_endpoints(cluster, better, ending=[new])
    cluster.lab.delete_pod("new")
    served_from(cluster, better)


def test_an_address_waits_for_the_health_port_but_not_for_ever(cluster):
    first, second = pods(cluster, first="n2", second="n1")
    cluster.apply(with_failback("immediate"))
    set_endpoints(cluster, first)
    served_from(cluster, first)
    port = cluster.get("service", "web")["spec"]["healthCheckNodePort"]
    with dropping(cluster, "n1", f"tcp dport {port}"):
        began = time.monotonic()
        set_endpoints(cluster, first, second)
        served_from(cluster, second)
        assert time.monotonic() - began >= ARRIVAL_S


def test_only_its_node_answers_for_an_internal_ip(cluster):
    cluster.lab.add_pod("own", "n2", labels={"app": "web"})
    cluster.apply(web("own", OWN))
    cluster.wait_status("own", "n1")
    cluster.lab.fault("kill", "n1")
    assert "InternalIP" in cluster.wait_event("own", "notAnnounced")["message"]
    cluster.assert_answering(OWN, "n1")
