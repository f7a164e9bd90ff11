"""The path of `deploy/ferrolb.yaml`, and the workloads in it."""

from pathlib import Path
from typing import Any, Final

MANIFEST: Final = Path(__file__).parent.parent.parent / "deploy" / "ferrolb.yaml"
NAMESPACE: Final = "metallb-system"
PROGRAMS: Final = {"controller": "deployment", "speaker": "daemonset"}


def workload(program: str) -> dict[str, Any]:
    """Return a program as MetalLB's manifests have it since 0.13, as far as it matters here."""
    labels = {"app": "metallb", "component": program}
    container = {
        "name": program,
        "image": f"quay.io/metallb/{program}:v0.16.1",
        "args": ["--port=7472", "--log-level=info"],
        "ports": [{"name": "monitoring", "containerPort": 7472}],
        "volumeMounts": [{"name": "cert", "mountPath": "/certs"}],
    }
    pod = {
        "serviceAccountName": program,
        "terminationGracePeriodSeconds": 0,
        "containers": [container],
        "volumes": [{"name": "cert", "secret": {"secretName": "metallb-webhook-cert"}}],
    }
    return {
        "apiVersion": "apps/v1",
        "kind": {"controller": "Deployment", "speaker": "DaemonSet"}[program],
        "metadata": {"name": program, "namespace": NAMESPACE, "labels": labels},
        "spec": {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    }
