"""Tenants of one lab: each has a namespace, a pool, an advertisement and a Service of its own.

They do not disturb each other, so that one lab can have many faults at once. A `Change` makes a
tenant differ from the plain one. Its texts may use the variables of `Tenant.variables`, as `$ip`.
"""

import json
import re
import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from itertools import count
from string import Template
from typing import Any, Final

import httpx2
from tests.support.cluster import wait_until
from tests.support.lab_router import RoutedCluster

NODES: Final = ("n1", "n2", "n3")

NETWORK: Final = """
for one in client:1 rogue:9 n1:11 n2:12 n3:13; do
  ip -n ${one%:*} address add 10.90.0.${one#*:}/16 dev eth0
done
ip -n client address add 10.97.0.1/32 dev lo
ip -n client address add fd00:97::1/128 dev lo
ip -n client route add 10.91.0.0/16 via 10.99.0.2 src 10.97.0.1
ip -n client route add 10.98.0.0/16 via 10.99.0.2 src 10.97.0.1
ip -n client route add fd00:91::/32 via fd00:99::2 src fd00:97::1
ip -n router route add 10.97.0.1 via 10.99.0.1
ip -n router route add fd00:97::1 via fd00:99::1
"""
"""10.90.0.0/16 is a subnet of nodes and client, with room for all tenants. To other pools the
client is a host behind the router, 10.97.0.1: requests and replies both pass it."""

NETWORK_POLICIES: Final = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: networkpolicies.networking.k8s.io
  annotations: {api-approved.kubernetes.io: "unapproved, for a test"}
spec:
  group: networking.k8s.io
  scope: Namespaced
  names: {kind: NetworkPolicy, plural: networkpolicies}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""
"""The development API server lacks this kind."""

_REQUEST: Final = """
for ip; do
  ip neighbour flush to $ip; ip -n router neighbour flush to $ip
  case $ip in *:*) ip=[$ip];; esac
  curl -sS --max-time 1 http://$ip/
done
"""
"""Like a new client, it remembers no node."""

_ROUTER_LOCK: Final = threading.Lock()
"""FRR has one configuration session at a time."""

_numbers = count(1)

Action = Callable[["Tenant"], None]


@dataclass(frozen=True, kw_only=True)
class Change:
    """One difference from the plain tenant."""

    name: str
    edits: Mapping[str, Any] = field(default_factory=dict)
    """A JSON merge patch for each object, by its key in `_PLAIN` or `_OPTIONAL`; None omits it."""
    inject: Action | None = None
    undo: Action | None = None
    """For what is not in the tenant's objects."""


def _object(version: str, kind: str, name: str, namespace: str, **spec: Any) -> dict[str, Any]:
    metadata = {"name": name, "namespace": namespace}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}


def _own(kind: str, name: str = "$name", **spec: Any) -> dict[str, Any]:
    version = "metallb.io/v1beta2" if kind == "BGPPeer" else "metallb.io/v1beta1"
    return _object(version, kind, name, "metallb-system", **spec)


def _pool(name: str, *addresses: str, **spec: Any) -> dict[str, Any]:
    reserved = {"namespaces": ["$name"]}
    return _own("IPAddressPool", name, addresses=addresses, serviceAllocation=reserved, **spec)


def _pod(node: str) -> dict[str, Any]:
    container = {"name": "web", "image": "any", "ports": [{"name": "http", "containerPort": 8080}]}
    pod = _object("v1", "Pod", f"web-{node}", "$name", nodeName=node, containers=[container])
    pod["metadata"]["labels"] = {"app": "web"}
    return pod


def _service(name: str, port: int, **spec: Any) -> dict[str, Any]:
    spec |= {"type": "LoadBalancer", "allocateLoadBalancerNodePorts": False}
    ports = [{"port": port, "targetPort": 8080}]
    return _object("v1", "Service", name, "$name", selector={"app": "web"}, ports=ports, **spec)


_PLAIN: Final = {
    "namespace": {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "$name"}},
    "pod1": _pod("n1"),
    "pod2": _pod("n2"),
    "pool": _pool("$name", "$ip-$ip2"),
    "ad": _own("L2Advertisement", ipAddressPools=["$name"]),
    "service": _service("web", 80),
}

_OPTIONAL: Final = {
    "pod3": _pod("n3"),
    "spare": _pool("$name-spare", "$ip2/32", autoAssign=False),
    "spare-ad": _own("L2Advertisement", "$name-spare", ipAddressPools=["$name-spare"]),
    "bfd": _own("BFDProfile"),
    "peer": _own("BGPPeer", peerAddress="$router", peerASN=64512, myASN=64513, connectTime="2s"),
    "bgp-ad": _own("BGPAdvertisement", ipAddressPools=["$name"], peers=["$name"]),
    "bgp-ad2": _own("BGPAdvertisement", "$name-2", ipAddressPools=["$name"], peers=["$name"]),
    "policy": _object("networking.k8s.io/v1", "NetworkPolicy", "web", "$name", podSelector={}),
    "holder": _service("holder", 81, loadBalancerIP="$ip"),
}

_ORDER: Final = ("namespace", *_OPTIONAL, "pod1", "pod2", "pool", "ad", "service")
"""Of creation. The spare pool is older than the pool, and the holder than the Service."""


class Tenant:
    """One tenant, with the changes that are in force."""

    def __init__(self, cluster: RoutedCluster, api: httpx2.Client) -> None:
        self.cluster, self.api = cluster, api
        self.changes: list[Change] = []
        self._written: dict[str, Any] = {}
        number = next(_numbers)
        self.name = f"team-{number}"
        self.variables = {
            "name": self.name,
            "number": str(number),
            "ip": f"10.90.{number}.10",
            "ip2": f"10.90.{number}.11",
            "ip6": f"fd00:99::{number}:10",
            "far": f"10.91.{number}.10",
            "far6": f"fd00:91:{number}::10",
            "card": f"vlan{number}",
            "router": f"10.98.{number}.2",
            "router6": f"fd00:98:{number}::2",
        }

    def fill(self, text: str) -> str:
        return Template(text).safe_substitute(self.variables)

    def add(self, changes: Iterable[Change]) -> None:
        """Put changes into force; the first call creates the tenant."""
        for change in changes:
            self.changes.append(change)
            if change.inject:
                change.inject(self)
        self._write()

    def remove(self, change: Change) -> None:
        """Undo a change, as its author would by hand. What else was edited since then stays."""
        self.changes.remove(change)
        if change.undo:
            change.undo(self)
        self._write()

    def close(self) -> None:
        """Leave the lab as it was."""
        for change in reversed(self.changes):
            if change.undo:
                change.undo(self)
        for role in ("service", "holder"):
            if role in self._written:
                self.api.delete(_path(self._written[role]))
        self.api.delete(f"/api/v1/namespaces/{self.name}")

    def service(self, name: str = "web") -> Any:
        found = self.api.get(f"/api/v1/namespaces/{self.name}/services/{name}")
        return found.raise_for_status().json()

    def addresses(self, name: str = "web") -> list[str]:
        """Return the addresses that `kubectl get service` shows as external."""
        found = self.service(name)
        ingress = found["status"].get("loadBalancer", {}).get("ingress", ())
        return [*(one["ip"] for one in ingress), *found["spec"].get("externalIPs", ())]

    def is_served(self) -> bool:
        """Return whether one of the tenant's Pods answers the client, at each address."""
        if not (addresses := self.addresses()):
            return False
        done = self.cluster.lab.exec("client", ["sh", "-ec", _REQUEST, "-", *addresses])
        answers = [json.loads(line)["namespace"] for line in done.stdout.splitlines()]
        return answers == [self.name] * len(addresses)

    def patch(self, path: str, patch: Any, *, manager: str = "test") -> None:
        done = self.api.patch(
            self.fill(path),
            content=self.fill(json.dumps(patch)),
            params={"fieldManager": manager},
            headers={"Content-Type": "application/merge-patch+json"},
        )
        assert done.is_success, done.text

    def run(self, host: str, script: str) -> None:
        done = self.cluster.lab.exec(host, ["sh", "-ec", self.fill(script)])
        assert done.returncode == 0, done.stdout + done.stderr

    def configure_router(self, *lines: str) -> None:
        with _ROUTER_LOCK:
            self.cluster.configure_router(*map(self.fill, lines))

    def _write(self) -> None:
        old, new = self._written, self._objects()
        for role in _ORDER:
            if role in old and role not in new:
                self.api.delete(_path(old[role]))
            elif role in old and (patch := difference(old[role], new[role])):
                self.patch(_path(new[role]), patch)
            elif role in new and role not in old:
                if role == "service" and "holder" in new:
                    wait_until("the holder has its address", lambda: self.addresses("holder"))
                done = self.api.post(_path(new[role]).rpartition("/")[0], json=new[role])
                assert done.is_success, done.text
        self._written = new

    def _objects(self) -> dict[str, Any]:
        found = dict(_PLAIN)
        for change in self.changes:
            for role, patch in change.edits.items():
                found[role] = _merged(found.get(role) or (_PLAIN | _OPTIONAL)[role], patch)
        objects = json.loads(self.fill(json.dumps(found)))
        return {role: one for role, one in objects.items() if one}


def remove_configuration(api: httpx2.Client) -> None:
    """Delete what tenants and pasted commands have created in the installation's namespace."""
    for kind in ("BGPAdvertisement", "L2Advertisement", "BGPPeer", "BFDProfile", "IPAddressPool"):
        api.delete(_path(_own(kind)).rpartition("/")[0]).raise_for_status()


def _path(obj: Any) -> str:
    version, meta = obj["apiVersion"], obj["metadata"]
    where = f"/namespaces/{meta['namespace']}" if "namespace" in meta else ""
    root = "apis" if "/" in version else "api"
    plural = re.sub("y$", "ie", obj["kind"].lower()) + "s"
    return f"/{root}/{version}{where}/{plural}/{meta['name']}"


def _merged(old: Any, patch: Any) -> Any:
    if not isinstance(patch, dict):
        return patch
    old = old if isinstance(old, dict) else {}
    both = old | {key: _merged(old.get(key), value) for key, value in patch.items()}
    return {key: value for key, value in both.items() if value is not None}


def difference(old: Any, new: Any) -> Any:
    """Return the merge patch that leads from one to the other."""
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    keys = (key for key in old | new if old.get(key) != new.get(key))
    return {key: difference(old.get(key), new.get(key)) for key in keys}
