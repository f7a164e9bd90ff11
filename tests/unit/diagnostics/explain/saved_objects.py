"""The objects of saved clusters."""

import json

from tests.support.cluster import advertisement, node, pool, service

SYSTEM = "metallb-system"
NOON = "2026-01-01T12:00:00Z"
ETH0 = {"name": "eth0", "subnets": ["10.0.0.0/24"]}
ETH1 = {"name": "eth1", "subnets": ["10.1.0.0/24"]}
SECOND = pool("second", "10.1.0.8/30")
DOWN = {"peer": "router", "address": "10.99.0.1", "myAsn": 1, "isUp": False, "since": NOON}


def obj(kind, name, namespace=SYSTEM, labels=None, **fields):
    version, _, kind = kind.rpartition("/")
    metadata = {"name": name, "namespace": namespace, "labels": labels or {}}
    return {"apiVersion": version or "v1", "kind": kind, "metadata": metadata, **fields}


def pod(component, at, *, image="ferrolb:1.0", waiting=""):
    state = {"waiting": {"reason": waiting}} if waiting else {"running": {}}
    return obj(
        "Pod",
        f"{component}-{at}",
        labels={"component": component},
        spec={"nodeName": at, "containers": [{"name": component, "image": image}]},
        status={
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": str(not waiting)}],
            "containerStatuses": [{"name": component, "state": state}],
        },
    )


def facts(at="n1", **fields):
    usual = {"node": at, "pod": f"speaker-{at}", "version": "1.0", "started": NOON, "written": NOON}
    message = json.dumps({**usual, "gossip": {"port": 7946}, "interfaces": [ETH0], **fields})
    conditions = [{"type": "ferrolb.io/nodeFacts", "status": "True", "message": message}]
    return obj(
        "metallb.io/v1beta1/ConfigurationState", f"speaker-{at}", status={"conditions": conditions}
    )


def daemon(**container):
    spec = {"hostNetwork": True, "containers": [container]}
    return obj("apps/v1/DaemonSet", "other", "kube-system", spec={"template": {"spec": spec}})


def kube_proxy(text):
    return obj("ConfigMap", "kube-proxy", "kube-system", data={"config.conf": text})


def waiting(name, **spec):
    return service(name, clusterIP="10.96.0.9", ipFamilies=["IPv4"], **spec)


def assigned(name, ip):
    return {**waiting(name), "status": {"loadBalancer": {"ingress": [{"ip": ip}]}}}


def served(name, ip):
    labels = {"kubernetes.io/service-name": name}
    endpoints = [{"addresses": ["10.244.0.5"], "nodeName": "n1"}]
    of_status = {"metallb.io/service-name": name, "metallb.io/service-namespace": "default"}
    status = {"node": "n1", "serviceName": name, "serviceNamespace": "default"}
    return [
        assigned(name, ip),
        obj(
            "discovery.k8s.io/v1/EndpointSlice",
            name,
            "default",
            labels,
            addressType="IPv4",
            ports=[{"port": 8080}],
            endpoints=endpoints,
        ),
        obj("metallb.io/v1beta1/ServiceL2Status", name, labels=of_status, status=status),
    ]


BARE = [
    *(
        {
            **node(f"n{n}"),
            "status": {"addresses": [{"type": "InternalIP", "address": f"10.0.0.{n}"}]},
        }
        for n in (1, 2)
    ),
    obj("Pod", "dns", "kube-system"),
]
CONFIGURED = [*BARE, pool("lan", "10.0.0.8/31"), advertisement(), *served("web", "10.0.0.8")]
PROGRAMS = (("controller", "n1"), ("speaker", "n1"), ("speaker", "n2"))
OURS = [*CONFIGURED, *(pod(*one) for one in PROGRAMS), facts("n1"), facts("n2")]
METALLB = [*CONFIGURED, *(pod(*one, image="metallb/any:v0.15.3") for one in PROGRAMS)]
FULL = [*OURS, *served("db", "10.0.0.9")]
