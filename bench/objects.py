"""The objects that are measured with: Services and their pool."""

from ipaddress import IPv4Address, IPv4Network
from typing import Final

from ferrolb.model import IPNetwork, JsonObject

NAMESPACE: Final = "bench"
POOL_NAMESPACE: Final = "metallb-system"
POOL_NAME: Final = "bench"
POD_NAME: Final = "controller"
POOL_RANGE: Final = IPv4Network("198.18.0.0/15")
"""RFC 2544 sets it aside for benchmarks; 131,072 addresses."""


def service_name(number: int) -> str:
    """Return the name of the Service of this number."""
    return f"service-{number:06d}"


def address_text(number: int) -> str:
    """Return an address for the Service of this number."""
    return str(IPv4Address(int(POOL_RANGE.network_address) + number))


def cluster_ip(number: int) -> str:
    """Return a Service's cluster IP. A real server gets slow at choosing among thousands."""
    return str(IPv4Address("10.96.1.0") + number)


def namespace_object() -> JsonObject:
    """Return the namespace that holds the Services."""
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}


def pool_object(*more_ranges: IPNetwork) -> JsonObject:
    """Return the pool, large enough for any run."""
    return {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "IPAddressPool",
        "metadata": {"name": POOL_NAME, "namespace": POOL_NAMESPACE},
        "spec": {"addresses": [str(each) for each in (POOL_RANGE, *more_ranges)]},
    }


def advertisement_object() -> JsonObject:
    """Return what announces the pool: else each Service would get a warning."""
    return {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "L2Advertisement",
        "metadata": {"name": POOL_NAME, "namespace": POOL_NAMESPACE},
    }


def node_object() -> JsonObject:
    """Return the node that may announce."""
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node-1"}}


def pod_object() -> JsonObject:
    """Return the Pod that MetalLB's controller takes for its own; it does not start without one."""
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": POD_NAME, "namespace": POOL_NAMESPACE},
        "spec": {"containers": [{"name": "controller", "image": "controller"}]},
    }


def service_object(number: int) -> JsonObject:
    """Return a pending Service; without node ports, which would run out."""
    name = service_name(number)
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {
            "type": "LoadBalancer",
            "allocateLoadBalancerNodePorts": False,
            "clusterIP": cluster_ip(number),
            "selector": {"app": name},
            "ports": [{"port": 80, "targetPort": 8080}],
        },
    }
