"""No string outside the list of kept fields reaches an archive of `ferrolb gather`."""

import json

from hypothesis import given
from hypothesis import strategies as st
from tests.support.saved import gathered

from ferrolb.diagnostics.collect.kept_fields import BY_KIND, OWN_KINDS

X = "MARKER"
"""In every string below that no command reads."""

PROBE = {"httpGet": {"path": X, "httpHeaders": [{"value": X}]}, "exec": {"command": [X]}}
UNREAD = {"workingDir": X, "livenessProbe": PROBE, "readinessProbe": PROBE}
CONTAINER = {
    **UNREAD,
    "name": X,
    "image": X,
    "command": [X],
    "args": [f"--{X}", f"--publish=metallb/{X}"],
    "env": [{"name": X, "value": X}, {"name": "svc_enable", "value": X}],
    "ports": [{"name": "http", "containerPort": 80, "hostIP": X}],
}
VOLUMES = [{"name": X, "csi": {"volumeAttributes": {X: X}}}]
ENDED = {"state": {"waiting": {"message": X}}, "lastState": {"terminated": {"message": X}}}
OTHER_POD = {
    "metadata": {"labels": {"app": "web", "component": "controller", X: X}},
    "spec": {"containers": [CONTAINER], "initContainers": [CONTAINER], "volumes": VOLUMES},
    "status": {"message": X, "conditions": [{"message": X}], "containerStatuses": [ENDED]},
}
SPEAKER = {
    **UNREAD,
    "name": "speaker",
    "image": "ferrolb",
    "args": ["--ml-secret-key", X],
    "env": [{"name": name, "value": X} for name in ("METALLB_ML_SECRET_KEY", "HTTPS_PROXY")],
}
OWN_POD = {
    "metadata": {"name": "speaker-a", "labels": {"component": "speaker"}},
    "spec": {
        "containers": [SPEAKER, CONTAINER | {"name": "sidecar", "image": "ferrolb-logs"}],
        "volumes": VOLUMES,
    },
    "status": {"containerStatuses": [{"name": "sidecar", **ENDED}]},
}
CONDITIONS = [{"type": "Ready", "reason": X, "message": X}]
OBJECTS = [
    *({"kind": kind} for kind in BY_KIND),
    *({"kind": "Pod", **pod} for pod in (OWN_POD, OTHER_POD)),
    *(
        {"kind": kind, "spec": {"template": pod}, "status": {"observed": X}}
        for kind in ("DaemonSet", "Deployment", "ReplicaSet")
        for pod in (OWN_POD, OTHER_POD)
    ),
    {"kind": "ControllerRevision", "data": {"spec": {"template": OWN_POD}}},
    {
        "kind": "Service",
        "metadata": {"managedFields": [{"fieldsV1": {"f:metadata": {X: {}}}}]},
        "spec": {"selector": {"app": "web"}, "externalName": X, "ports": [{"appProtocol": X}]},
        "status": {"conditions": CONDITIONS, "loadBalancer": {"ingress": [{"ports": [X]}]}},
    },
    {"kind": "Node", "spec": {"providerID": X}, "status": {"conditions": CONDITIONS}},
    {"kind": "EndpointSlice", "endpoints": [{"hostname": X, "targetRef": {"name": X}}]},
    *(
        {"kind": "Event", "message": X, "source": {"component": X}, "involvedObject": about}
        for about in (
            {"kind": "Service", "name": "web"},
            {"kind": "Pod", "name": "web"},
            {"kind": "Pod", "name": "speaker-a", "fieldPath": "spec.containers{sidecar}"},
        )
    ),
    {"kind": "ConfigMap", "data": {"config.conf": f"mode: ipvs\n{X}", "extras": X}},
    {"kind": "ClusterRoleBinding", "subjects": [{"kind": "User", "name": X}]},
    {"kind": "ValidatingWebhookConfiguration", "webhooks": [{"clientConfig": {"url": X}}]},
    {
        "kind": "PrometheusRule",
        "spec": {"groups": [{"rules": [{"expr": X}, {"expr": "metallb", "annotations": {X: X}}]}]},
    },
    {"kind": "FRRConfiguration", "spec": {"bgp": {"routers": [{"neighbors": [{"password": X}]}]}}},
    {"kind": "BGPPeer", "spec": {"password": X}},
]

NAMES = st.text("abckey-./", max_size=8).map("x{}".format)
VALUES = st.recursive(
    st.text(max_size=5).map(f"{X}{{}}".format),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(NAMES, inner, max_size=2),
    max_leaves=3,
)


def extended(value, fields, *, whole):
    """Return the value with more fields in each object, except below the names in `whole`."""
    if isinstance(value, list):
        return [extended(item, fields, whole=whole) for item in value]
    if not isinstance(value, dict):
        return value
    return fields | {
        name: part if name in whole else extended(part, fields, whole=whole)
        for name, part in value.items()
    }


def marked(obj, fields):
    whole = {"labels", "selector", *(["spec"] if obj["kind"] in OWN_KINDS else [])}
    metadata = obj.get("metadata", {}) | {"annotations": {X: X}, "finalizers": [X]}
    made = extended(obj | {"metadata": metadata}, fields, whole=whole)
    copy = json.dumps(made)
    made["metadata"]["annotations"]["kubectl.kubernetes.io/last-applied-configuration"] = copy
    return made


@given(st.dictionaries(NAMES, VALUES, max_size=2))
def test_no_marker_is_kept(fields):
    kept = gathered(marked(obj, fields) for obj in OBJECTS)
    assert [obj for obj in kept if X in json.dumps(obj)] == []
