"""The static Pod that runs `ferrolb vip`."""

from __future__ import annotations

import hashlib
import json
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import JsonObject
    from ferrolb.vip.options import VipOptions

CPU: Final = "200m"
"""A start takes about a second of CPU time. On a busy node, it must end before the address does."""

PRIORITY: Final = 2_000_001_000
"""That of `system-node-critical`. The kubelet does not look a static Pod's class up, and a graceful
node shutdown must end `vip` together with the API server, not before it."""

NAME: Final = "ferrolb-vip"

PORT_WAIT_S: Final = 60
"""Outlasts the old Pod, which the kubelet ends when it next lists the manifests: every 20 s."""


def static_pod(
    options: VipOptions, flags: Sequence[str], *, image: str, append_hash: bool = False
) -> JsonObject:
    """Return the manifest of the static Pod that runs `ferrolb vip`.

    It mounts single files instead of their directory, which also holds the CA's private key.

    With `append_hash`, a changed Pod has another name, and so can start before the old one ends.
    The kubelet puts off a static Pod whose name is in use for 10 to 15 s (`allowPodStart`).
    """
    if append_hash and not options.port_wait_s:
        flags = [f"--wait-for-ports={PORT_WAIT_S}", *flags]
    tls = (options.ca_file, options.client_cert, options.client_key)
    paths = dict.fromkeys(filter(None, (options.key_file, *tls, options.bgp_password_file)))
    files = {f"file-{number}": str(path) for number, path in enumerate(paths)}
    host, port = options.listen
    host = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host)  # noqa: S104 - it binds nothing
    container: JsonObject = {
        "name": "vip",
        "image": image,
        "args": ["vip", *flags],
        "resources": {"requests": {"cpu": CPU, "memory": "64Mi"}},
        "livenessProbe": {
            "httpGet": {"host": host, "port": port, "path": "/healthz"},
            "timeoutSeconds": 5,
            "failureThreshold": 6,
        },
        "readinessProbe": {"httpGet": {"host": host, "port": port, "path": "/readyz"}},
        "securityContext": {
            "runAsUser": 0,
            "allowPrivilegeEscalation": False,
            "readOnlyRootFilesystem": True,
            "capabilities": {"drop": ["ALL"], "add": ["NET_ADMIN", "NET_RAW"]},
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "volumeMounts": [
            {"name": name, "mountPath": path, "readOnly": True} for name, path in files.items()
        ],
    }
    spec: JsonObject = {
        "hostNetwork": True,
        "priority": PRIORITY,
        "priorityClassName": "system-node-critical",
        "terminationGracePeriodSeconds": 5,
        "containers": [container],
        "volumes": [
            {"name": name, "hostPath": {"path": path, "type": "File"}}
            for name, path in files.items()
        ],
    }
    digest = hashlib.sha256(json.dumps(spec).encode()).hexdigest()[:8]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": f"{NAME}-{digest}" if append_hash else NAME,
            "namespace": "kube-system",
            "labels": {"app.kubernetes.io/name": NAME},
        },
        "spec": spec,
    }
