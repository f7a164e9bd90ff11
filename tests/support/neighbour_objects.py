"""The CRDs, roles and workloads that a row of `neighbours.py` describes."""

from typing import Any, Final

from tests.support.neighbours import Grant, Neighbour

from ferrolb.model.crds import load_crds
from ferrolb.model.rbac import RULES

NAMESPACE: Final = "metallb-system"
WORKLOADS: Final = {"controller": "Deployment", "speaker": "DaemonSet"}
NODE_IP: Final = "10.0.0.1"
KEY_FOLDER: Final = "/run/ml_secret_key"
OURS: Final = "localhost/ferrolb-{}:1"

_RBAC: Final = "rbac.authorization.k8s.io"
_GROUPS: Final = {rule.resource: rule.group for rule in RULES}


def crds(row: Neighbour) -> list[dict[str, Any]]:
    """Return our CRDs, without the kinds and fields that the release lacks."""
    found = {crd["spec"]["names"]["plural"]: crd for crd in load_crds()}
    for plural, _, field in (name.partition(".") for name in row.missing):
        for version in found[plural]["spec"]["versions"] if field else ():
            parts = version["schema"]["openAPIV3Schema"]["properties"]
            if field == "status":
                parts["status"] = {"type": "object"}
            spec = parts["spec"]
            spec["properties"].pop(field, None)
            rules = spec.get("x-kubernetes-validations", [])
            rules[:] = [rule for rule in rules if field not in rule["rule"]]
    return [crd for plural, crd in found.items() if plural not in row.missing]


def roles(row: Neighbour) -> list[dict[str, Any]]:
    """Return the service accounts, with their roles and bindings."""
    found = []
    for account in WORKLOADS:
        found.append(_object("v1", "ServiceAccount", account))
        subject = {"kind": "ServiceAccount", "name": account, "namespace": NAMESPACE}
        for scope, kind in (("cluster", "ClusterRole"), ("namespace", "Role")):
            rules = [_rule(one) for one in sorted(row.rights) if one[:2] == (account, scope)]
            role = {"apiGroup": _RBAC, "kind": kind, "name": account}
            found += [
                _object(f"{_RBAC}/v1", kind, account, rules=rules),
                _object(f"{_RBAC}/v1", f"{kind}Binding", account, roleRef=role, subjects=[subject]),
            ]
    return found


def container(row: Neighbour, program: str, image: str = OURS) -> dict[str, Any]:
    """Return the container of a program. Its variables have the values of the node `n1`."""
    is_speaker = program == "speaker"
    flags = row.speaker_flags if is_speaker else row.controller_flags
    if row.probe_port:
        probe = {"path": "/readyz", "port": row.probe_port}
    else:
        probe = {"path": "/metrics", "port": "monitoring"}
    if "--host=localhost" in flags:
        probe["host"] = "localhost"
    elif is_speaker and row.probe_port:
        probe["host"] = "127.0.0.1"
    port_name = "metricshttps" if row.probe_port else "monitoring"
    return {
        "name": program,
        "image": image.format(program),
        "args": [f"--port={row.port}", "--log-level=info", *flags],
        "env": [{"name": name, "value": value} for name, value in variables(row, program).items()],
        "ports": [{"name": port_name, "containerPort": row.port}],
        "readinessProbe": {"httpGet": probe},
    }


def variables(row: Neighbour, program: str) -> dict[str, str]:
    found = {"METALLB_BGP_TYPE": row.bgp_type}
    if program in row.knows_pod:
        found["METALLB_POD_NAME"] = program
    if program == "controller":
        return found | {"METALLB_ML_SECRET_NAME": "memberlist", "METALLB_DEPLOYMENT": "controller"}
    return found | {
        "METALLB_NODE_NAME": "n1",
        "METALLB_HOST": NODE_IP,
        "METALLB_ML_BIND_ADDR": NODE_IP,
        "METALLB_ML_BIND_PORT": str(row.gossip_port),
        "METALLB_ML_LABELS": "app=metallb,component=speaker",
        "METALLB_ML_SECRET_KEY_PATH": KEY_FOLDER,
    }


def pod(row: Neighbour, program: str, image: str = OURS) -> dict[str, Any]:
    containers = [container(row, program, image)]
    spec = {"serviceAccountName": program, "nodeName": "n1", "containers": containers}
    found = _object("v1", "Pod", program, spec=spec)
    found["metadata"]["labels"] = {"app": "metallb", "component": program}
    return found


def workload(row: Neighbour, program: str, image: str = OURS) -> dict[str, Any]:
    model = pod(row, program, image)
    labels = model["metadata"]["labels"]
    template = {"metadata": {"labels": labels}, "spec": model["spec"]}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    return _object("apps/v1", WORKLOADS[program], program, spec=spec)


def installed(row: Neighbour, image: str = "") -> list[dict[str, Any]]:
    """Return the workloads, by default with MetalLB's images, and on OpenShift the operator."""
    if not row.is_openshift:
        return [workload(row, name, image or f"metallb/{{}}:{row.version}") for name in WORKLOADS]
    found = [workload(row, name, image or "openshift4/metallb@sha256:5a5a") for name in WORKLOADS]
    for one in found:
        one["metadata"]["ownerReferences"] = [{"kind": "MetalLB", "name": "metallb"}]
    spec = {"template": {"spec": {"containers": [{"env": [{"name": "SPEAKER_IMAGE"}]}]}}}
    operator = _object("apps/v1", "Deployment", "metallb-operator-controller-manager", spec=spec)
    operator["metadata"]["labels"] = {"olm.owner": f"metallb-operator.{row.version}"}
    return [*found, operator]


def _rule(grant: Grant) -> dict[str, Any]:
    return {
        "apiGroups": [_GROUPS[grant.resource]],
        "resources": [grant.resource],
        "verbs": [grant.verb],
        "resourceNames": grant.name.split(),
    }


def _object(version: str, kind: str, name: str, **fields: Any) -> dict[str, Any]:
    place = {} if kind.startswith("Cluster") else {"namespace": NAMESPACE}
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, **place}, **fields}
