"""Changes that the trial beside MetalLB makes to a cluster."""

import json
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from tests.fakes.memory_api import merge

from ferrolb.platform import kube

PAUSE_S = 14
"""After each round: longer than the 10 s for which a difference counts as a transition."""

METALLB = "metallb-system"
NODES = ("n1", "n2", "n3")
EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
POOL = "metallb.io/address-pool"
OLD_POOL = "metallb.universe.tf/address-pool"
ADDRESSES = "metallb.io/loadBalancerIPs"
SHARING = "metallb.io/allow-shared-ip"

CONDITIONS = {
    "ready": {"ready": True, "serving": True, "terminating": False},
    "unready": {"ready": False, "serving": False, "terminating": False},
    "terminating": {"ready": False, "serving": True, "terminating": True},
}
ROUTERS = {"up": "10.99.0.2", "down": "10.99.0.9"}
"""Two hosts of the lab; only the first accepts sessions."""

_NEW_SERVICE = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}]}


@dataclass(frozen=True)
class Change:
    """A merge patch that creates the object if it is missing. Without a patch, a deletion."""

    resource: kube.Resource
    key: str
    patch: dict[str, Any] | None = None

    def __str__(self):
        return f"{self.resource.kind} {self.key} {json.dumps(self.patch)}"

    async def send(self, client):
        namespace, _, name = self.key.rpartition("/")
        namespace = (namespace or METALLB) if self.resource.namespaced else None
        if self.patch is None:
            with suppress(kube.NotFoundError):
                await client.delete(self.resource.path(namespace, name))
        elif "status" in self.patch:
            path = self.resource.path(namespace, name, "status")
            await client.patch(path, self.patch, content_type=kube.PatchType.STRATEGIC)
        else:
            try:
                await client.patch(self.resource.path(namespace, name), self.patch)
            except kube.NotFoundError:
                await client.create(self.resource.path(namespace), self._new(name))

    def _new(self, name):
        kind = {"apiVersion": self.resource.api_version, "kind": self.resource.kind}
        spec = {"spec": _NEW_SERVICE} if self.resource is kube.SERVICES else {}
        return merge({**kind, **spec, "metadata": {"name": name}}, self.patch)


@dataclass(frozen=True)
class Outage:
    """The deletion of a node's speaker Pod (`restart`), `power-off` or `power-on`."""

    kind: str
    node: str


def edit(resource, key, *, labels=None, annotations=None, **spec):
    metadata = {"labels": labels, "annotations": annotations}
    patch = {"metadata": {name: one for name, one in metadata.items() if one}, "spec": spec}
    return Change(resource, key, {name: one for name, one in patch.items() if one})


def service(key, annotations=None, **fields):
    return edit(kube.SERVICES, key, annotations=annotations, **fields)


def pool(name, *addresses, **fields):
    return edit(kube.IP_ADDRESS_POOLS, name, addresses=addresses, **fields)


def peer(name, **fields):
    fields |= {"peerAddress": ROUTERS[name], "myASN": 64513, "peerASN": 64512}
    return edit(kube.BGP_PEERS, name, **fields)


def endpoints(key, **states):
    """Return an additional EndpointSlice of a Service, with the state of an endpoint by node."""
    patch = {
        "metadata": {"labels": {"kubernetes.io/service-name": key.partition("/")[2]}},
        "addressType": "IPv4",
        "ports": [{"port": 8080}],
        "endpoints": [
            {"addresses": [f"10.244.{at[1]}.250"], "nodeName": at, "conditions": CONDITIONS[state]}
            for at, state in states.items()
        ],
    }
    return Change(kube.ENDPOINT_SLICES, key, patch)


def network(node, *, is_available):
    condition = {"type": "NetworkUnavailable", "status": str(not is_available)}
    return Change(kube.NODES, node, {"status": {"conditions": [condition]}})


def having(**labels):
    return [{"matchLabels": labels}]


def lacking(key, value):
    return [{"matchExpressions": [{"key": key, "operator": "NotIn", "values": [value]}]}]
