"""The static Pod that runs `ferrolb vip`."""

from __future__ import annotations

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


def static_pod(options: VipOptions, flags: Sequence[str], *, image: str) -> JsonObject:
    """Return the manifest of the static Pod that runs `ferrolb vip`.

    It mounts single files instead of their directory, which also holds the CA's private key.
    """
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
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "ferrolb-vip",
            "namespace": "kube-system",
            "labels": {"app.kubernetes.io/name": "ferrolb-vip"},
        },
        "spec": {
            "hostNetwork": True,
            "priority": PRIORITY,
            "priorityClassName": "system-node-critical",
            "terminationGracePeriodSeconds": 5,
            "containers": [container],
            "volumes": [
                {"name": name, "hostPath": {"path": path, "type": "File"}}
                for name, path in files.items()
            ],
        },
    }
