"""What the tests of the forwarding check ask of a lab."""

import json
import subprocess
import time
from contextlib import ExitStack, contextmanager

from tests.support.checking import printed
from tests.support.cluster import service, wait_until
from tests.support.lab_cluster import LabCluster, lab_options

from ferrolb.sandbox.lab import Lab
from ferrolb.sandbox.lab.second_network import add_second_network

NODES = ("n1", "n2", "n3")


@contextmanager
def running(folder, **options):
    with Lab.up(lab_options(name="forwarding", root=folder, **options)) as lab:
        yield LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)


def move_client_to_second_network(cluster):
    add_second_network(cluster.lab)
    for node in NODES:  # the client's firewall wants the replies on that network
        for route in ("198.51.100.0/24 via 203.0.113.1", "fd00:51::/64 via 2001:db8:1::1"):
            cluster.lab.exec(node, ["ip", "route", "add", *route.split()])


def web(name, ip, *, app="web", annotations=None, **spec):
    return service(
        name,
        annotations={"metallb.io/loadBalancerIPs": ip} | (annotations or {}),
        ports=({"port": 80, "targetPort": 8080},),
        ipFamilies=["IPv6" if ":" in ip else "IPv4"],
        **({"selector": {"app": app}} if app else {}),
        **spec,
    )


def ask(cluster, *words):
    return json.loads(printed(cluster, *words, "-ojson"))


def wait_all_serving(cluster, nodes=NODES):
    """Wait until `ferrolb status` says that a failover would work."""

    def check():
        pools = ask(cluster, "status")["failover"].values()
        return pools and all(pool["serving"] == [*nodes] for pool in pools)

    wait_until("probes have passed through all nodes", check)


def is_served(cluster, ip):
    host = f"[{ip}]" if ":" in ip else ip
    return not cluster.lab.exec("client", ["curl", "-sfg", "-m0.5", f"http://{host}/"]).returncode


def seconds_until_served(cluster, fault, node, *ips):
    """Make a fault that ends the service; return how long it took to return."""
    began = cluster.lab.fault(fault, node).at
    assert not any(is_served(cluster, ip) for ip in ips)
    wait_until("it is served again", lambda: all(is_served(cluster, ip) for ip in ips))
    return time.monotonic() - began


def warnings(cluster):
    """Return the text of the check's Warnings by Node."""
    found = cluster.get("events", "-A", "--field-selector=reason=nodeNotServing")["items"]
    return {event["involvedObject"]["name"]: event["message"] for event in found}


@contextmanager
def busy_cores(loops=4):
    with ExitStack() as stack:
        for _ in range(loops):
            # in a session of its own, or the scheduler would count all as one
            loop = subprocess.Popen(["sh", "-c", "while :; do :; done"], start_new_session=True)
            stack.callback(stack.enter_context(loop).kill)
        yield
