"""An observer in virtual time; the test writes MetalLB's decisions by hand."""

import json
from itertools import count

from tests.support.cluster import node, service

from ferrolb.diagnostics.observer.observation import Observation
from ferrolb.platform import kube

NAMESPACE = "metallb-system"
NODES = ("n1", "n2", "n3")


def custom(kind, name, **content):
    metadata = {"name": name, "namespace": NAMESPACE}
    return {"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": metadata, **content}


def metallb_pod(component, on, *args, tag="v0.16.1", phase="Running", bgp="native"):
    container = {
        "name": component,
        "image": f"metallb/{component}:{tag}",
        "args": ["--ml-bindaddr=0.0.0.0", *args],
        "env": [{"name": "METALLB_BGP_TYPE", "value": bgp}],
    }
    spec = {"nodeName": on, "containers": [container]}
    pod = custom("Pod", f"{component}-{on}", apiVersion="v1", spec=spec, status={"phase": phase})
    pod["metadata"]["labels"] = {"component": component}
    return pod


def state(name, error=""):
    kind = "poolReconcilerValid" if name == "controller" else "configReconcilerValid"
    condition = {"type": kind, "status": str(not error), "message": error}
    return custom("ConfigurationState", name, status={"conditions": [condition]})


def served(name, *ips, asks=None, mark="a", **spec):
    """Return a Service to which MetalLB has assigned `ips`."""
    notes = {**(asks or {}), **({"ip-allocated-from-pool": mark} if ips and mark else {})}
    annotations = {f"metallb.io/{key}": value for key, value in notes.items()}
    found = service(name, annotations=annotations, **{"clusterIPs": ["10.96.0.9"], **spec})
    return {**found, "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}}}


def endpoints(name, *ready, terminating=(), protocol="TCP"):
    conditions = {on: {"ready": True} for on in ready}
    conditions |= {on: {"ready": False, "serving": True, "terminating": True} for on in terminating}
    labels = {"kubernetes.io/service-name": name}
    return {
        "kind": "EndpointSlice",
        "metadata": {"name": name, "namespace": "default", "labels": labels},
        "ports": [{"port": 8080, "protocol": protocol}],
        "endpoints": [
            {"addresses": ["10.244.0.1"], "nodeName": on, "conditions": one}
            for on, one in conditions.items()
        ],
    }


def announced(name, on, *interfaces):
    status = {"node": on, "serviceName": name, "serviceNamespace": "default"}
    status["interfaces"] = [{"name": one} for one in interfaces]
    return custom("ServiceL2Status", name, status=status)


def routed(name, on, *peers):
    status = {"node": on, "serviceName": name, "serviceNamespace": "default", "peers": peers}
    return custom("ServiceBGPStatus", f"{name}-{on}", status=status)


class Observed:
    """Three nodes with MetalLB, and an observer that has compared `objects` once."""

    def __init__(self, component, *objects, **options):
        self.now = 0.0
        self._versions = count(1)
        self.observation = Observation(
            component, namespace=NAMESPACE, clock=lambda: self.now, **options
        )
        self.ledger = self.observation.ledger
        self.put(metallb_pod("controller", "n1"), state("controller"))
        for name in NODES:
            self.put(node(name, id=name), metallb_pod("speaker", name), state(f"speaker-{name}"))
        self.put(*objects)
        self.wait(1)

    def put(self, *objects):
        for one in objects:
            watch = self.observation.cluster.watches[one["kind"]]
            metadata = {**one["metadata"], "resourceVersion": str(next(self._versions))}
            watch.cache.put(watch.decode(json.dumps({**one, "metadata": metadata}).encode()))

    def delete(self, obj):
        key = kube.ObjectKey(obj["metadata"].get("namespace", ""), obj["metadata"]["name"])
        self.observation.cluster.watches[obj["kind"]].cache.remove(key, "")

    def assign(self, name, *ips, **options):
        self.put(served(name, **options), served(name, *ips, **options))

    def wait(self, seconds=75, outdated=()):
        """Return all differences so far: the rule's name, or the subject if unexplained."""
        for _ in range(seconds):
            self.now += 1
            list(self.observation.compare(outdated))
        found = (one.comparison for one in self.ledger.differences())
        return [one.rule.name if one.rule else one.subject for one in found]

    def results(self, subject):
        return {result: n for (one, result), n in (+self.ledger.current).items() if one == subject}
