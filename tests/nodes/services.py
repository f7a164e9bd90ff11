"""Adds Services to a cluster of real nodes, and reads their addresses."""

from tests.support.cluster import service, wait_until


def addresses(cluster):
    return {
        one["metadata"]["name"]: [entry["ip"] for entry in ingress]
        for one in cluster.get("services")["items"]
        if (ingress := one["status"]["loadBalancer"].get("ingress"))
    }


def add_service(cluster, name):
    cluster.apply(service(name))
    wait_until(f"{name} has an address", lambda: cluster.address(name))
