"""The guest's API server. The tests write what controllers and kubelets would."""

import base64
import http.client
import json
import ssl
from contextlib import closing
from pathlib import Path
from typing import Any, Final

import yaml
from tests.kernel.hosts import inside

ADDRESS: Final = "10.77.0.1"
PORT: Final = 6443
KUBECONFIG: Final = Path("/run/kubeconfig")

_OURS: Final = "namespaces/metallb-system/"
_KINDS: Final = {
    "Node": ("v1", ""),
    "Pod": ("v1", _OURS),
    "Service": ("v1", "namespaces/default/"),
    "EndpointSlice": ("discovery.k8s.io/v1", "namespaces/default/"),
    "BGPPeer": ("metallb.io/v1beta2", _OURS),
}


class Api:
    """Creates objects, and deletes them at the end. kubectl would take seconds to start."""

    def __init__(self) -> None:
        config = yaml.safe_load(KUBECONFIG.read_text())
        authority = config["clusters"][0]["cluster"]["certificate-authority-data"]
        self._tls = ssl.create_default_context(cadata=base64.b64decode(authority).decode())
        self._token = config["users"][0]["user"]["token"]
        self._created: list[str] = []

    def create(
        self, kind: str, name: str, *, labels: Any = None, status: Any = None, **fields: Any
    ) -> None:
        version, namespace = _KINDS.get(kind, ("metallb.io/v1beta1", _OURS))
        path = f"/{'apis' if '/' in version else 'api'}/{version}/{namespace}{kind.lower()}s"
        metadata = {"name": name, "labels": labels or {}}
        self.send(
            "POST", path, {"apiVersion": version, "kind": kind, "metadata": metadata} | fields
        )
        self._created.append(f"{path}/{name}")
        if status:
            self.send("PATCH", f"{path}/{name}/status", {"status": status})

    def close(self) -> None:
        for path in (*self._created, f"/apis/metallb.io/v1beta1/{_OURS}servicel2statuses"):
            self.send("DELETE", path, {"gracePeriodSeconds": 0})

    def send(self, method: str, path: str, body: object) -> Any:
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"}
        connection = http.client.HTTPSConnection(ADDRESS, PORT, context=self._tls)
        with inside("api"), closing(connection):
            connection.request(method, path, json.dumps(body), headers)
            with connection.getresponse() as response:
                text = response.read()
        assert response.status < 300, text
        return json.loads(text)
