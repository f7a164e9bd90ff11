"""Whole manifests for `Cluster.apply`, and what kubectl and the API server make of one."""

import json
from datetime import UTC, datetime, timedelta

from tests.fakes.memory_api import merge
from tests.programs.objects import plural_of
from tests.support.cluster import service

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
FROM_POOL = "metallb.io/ip-allocated-from-pool"


def apply(server, manifest):
    """Replace an object: every earlier version was applied too, so nothing is merged."""
    plural, metadata = plural_of(manifest["kind"]), manifest["metadata"]
    old = server.objects[plural].get((metadata.get("namespace", ""), metadata["name"]), {})
    annotations = {
        LAST_APPLIED: json.dumps(manifest),
        FROM_POOL: old.get("metadata", {}).get("annotations", {}).get(FROM_POOL),
    }
    status = old.get("status", manifest.get("status"))
    new = merge(manifest, {"metadata": {"annotations": annotations}, "status": status})
    server.put(plural, _as_stored(new) if plural == "services" else new)


def _as_stored(applied):
    """Return a Service with its cluster IPs, and without an ingress that it may not have."""
    spec = applied["spec"]
    count = 1 if spec["ipFamilyPolicy"] == "SingleStack" else 2
    is_only_six = spec.get("clusterIPs") == ["fd96::1"]
    ips = ["fd96::1"] if is_only_six else ["10.96.0.1", "fd96::1"][:count]
    patch = {"spec": {"clusterIPs": ips}}
    if spec["type"] != "LoadBalancer":
        patch["status"] = {"loadBalancer": None}
    return merge(applied, patch)


def served(name, *, homes=("other",), **spec):
    """Return a Service, and its EndpointSlice with an endpoint on each of these nodes."""
    labels = {"kubernetes.io/service-name": name}
    endpoints = {
        "kind": "EndpointSlice",
        "metadata": {"namespace": "default", "name": name, "labels": labels},
        "ports": [{"port": 8080}],
        "endpoints": [{"nodeName": home} for home in homes],
    }
    return service(name, ipFamilyPolicy="SingleStack", **spec), endpoints


def service_at(name, ip, *, policy="Local", port=80):
    """Return a Service that shares its address with any other that asks for it."""
    return service(
        name,
        loadBalancerIP=ip,
        ipFamilyPolicy="SingleStack",
        clusterIPs=["fd96::1" if ":" in ip else "10.96.0.1"],
        annotations={"metallb.io/allow-shared-ip": "web"},
        externalTrafficPolicy=policy,
        selector={"app": "web"},
        ports=[{"port": port}],
    )


def slice_of(name, *ready, ending=(), port=80, version=4):
    """Return an EndpointSlice with a Pod on each of these nodes."""
    prefix = "10.244.0." if version == 4 else "fd44::"
    endpoints = [
        {
            "addresses": [prefix + node[1:]],
            "nodeName": node,
            "conditions": {"ready": node in ready, "serving": True, "terminating": node in ending},
        }
        for node in (*ready, *ending)
    ]
    labels = {"kubernetes.io/service-name": name}
    return {
        "kind": "EndpointSlice",
        "metadata": {"namespace": "default", "name": name, "labels": labels},
        "addressType": f"IPv{version}",
        "ports": [{"port": port, "protocol": "TCP"}],
        "endpoints": endpoints,
    }


def network_down(*, age_s=0):
    """Return the condition that calico-node writes when it stops."""
    at = datetime.now(UTC) - timedelta(seconds=age_s)
    condition = {"type": "NetworkUnavailable", "status": "True", "reason": "CalicoIsDown"}
    return condition | {"lastTransitionTime": f"{at:%Y-%m-%dT%H:%M:%SZ}"}
