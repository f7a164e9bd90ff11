"""A saved cluster without a fault, and events to add to it."""

from datetime import UTC, datetime

from tests.support.cluster import advertisement, node, pool, service

from ferrolb.decisions.config import InterfaceFacts, NodeFacts, facts_condition

IP, NAMESPACE = "192.0.2.10", "metallb-system"
THEN = datetime(2026, 1, 1, tzinfo=UTC)


def obj(kind, name, *, api="metallb.io/v1beta1", namespace=NAMESPACE, labels=None, **content):
    metadata = {"name": name, "namespace": namespace, "labels": labels or {}}
    return {"apiVersion": api, "kind": kind, "metadata": metadata, **content}


def web(name="web", ip=IP, **spec):
    made = service(name, **{"clusterIP": "10.96.0.9", "ipFamilies": ["IPv4"], **spec})
    if ip:
        made["status"] = {"loadBalancer": {"ingress": [{"ip": one} for one in ip.split()]}}
        made["metadata"]["annotations"]["metallb.io/ip-allocated-from-pool"] = "lan"
    return made


def pod(component, *arguments, image="ferrolb", waiting="", on="n1"):
    state = {"waiting": {"reason": waiting}} if waiting else {"running": {}}
    return obj(
        "Pod",
        f"{component}-{on}",
        api="v1",
        labels={"app.kubernetes.io/component": component},
        spec={
            "nodeName": on,
            "containers": [{"name": component, "image": image, "args": list(arguments)}],
        },
        status={"phase": "Running", "containerStatuses": [{"state": state}]},
    )


def endpoints(*nodes):
    return obj(
        "EndpointSlice",
        "web",
        api="discovery.k8s.io/v1",
        namespace="default",
        labels={"kubernetes.io/service-name": "web"},
        ports=[{"port": 8080}],
        endpoints=[{"nodeName": one} for one in nodes],
    )


def announced(by="n1", kind="ServiceL2Status", name="web"):
    labels = {
        "metallb.io/node": by,
        "metallb.io/service-name": "web",
        "metallb.io/service-namespace": "default",
    }
    return obj(
        kind,
        name,
        labels=labels,
        status={
            "node": by,
            "serviceName": "web",
            "serviceNamespace": "default",
            "peers": ["router"],
        },
    )


def state(name, **condition):
    return obj(
        "ConfigurationState",
        name,
        status={"conditions": [{"type": "any", "status": "False", **condition}]},
    )


def facts(**fields):
    fields.setdefault("interfaces", (InterfaceFacts(name="eth0", subnets=("192.0.2.0/24",)),))
    made = facts_condition(NodeFacts(node="n1", version="1", started=THEN, written=THEN, **fields))
    return state("speaker-n1", type=made.type, status="True", message=made.message)


def event(reason, message, at="00:00"):
    return obj(
        "Event",
        reason,
        api="v1",
        namespace="default",
        type="Normal" if reason in {"nodeAssigned", "StatusSettled"} else "Warning",
        reason=reason,
        source={"component": "metallb-speaker"},
        message=message,
        lastTimestamp=f"2026-01-01T{at}:00Z",
        involvedObject={"kind": "Service", "namespace": "default", "name": "web"},
    )


HEALTHY = (
    pool("lan", f"{IP}/31"),
    advertisement(),
    node("n1"),
    pod("controller"),
    pod("speaker"),
    web(),
    endpoints("n1"),
    announced(),
    facts(),
)
