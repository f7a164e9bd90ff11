"""A Service that is created just after an event, and when each node's kube-proxy serves it."""

import itertools
import json
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from tests.kubeadm.cluster import VIP, WORKER, KubeadmCluster, wait
from tests.nodes.conftest import PATIENCE

_NUMBERS = itertools.count(100)


class NewService:
    """It brings its own EndpointSlice: the controller manager's leader may be what has ended."""

    def __init__(self, cluster: KubeadmCluster) -> None:
        """Start its Pod on the worker."""
        self._cluster = cluster
        number = next(_NUMBERS)
        self._name, self._address = f"new-{number}", f"10.96.0.{number}"
        container = {"name": "backend", "image": "localhost/backend:1"}
        spec = {"nodeName": WORKER, "containers": [container]}
        cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": self._metadata, "spec": spec})
        cluster.kubectl("wait", f"pod/{self._name}", "--for=condition=Ready", PATIENCE)
        self._endpoint = cluster.get("pod", self._name)["status"]["podIP"]

    def create(self) -> float:
        """Create it as soon as the API takes writes, and return when that was."""
        service = {"clusterIP": self._address, "ports": [{"port": 8080}]}
        self._post("api/v1", "services", {"spec": service})
        endpoints = {
            "addressType": "IPv4",
            "ports": [{"name": "", "port": 8080}],
            "endpoints": [{"addresses": [self._endpoint]}],
        }
        self._post("apis/discovery.k8s.io/v1", "endpointslices", endpoints)
        return time.monotonic()

    def served_at(self, nodes: Sequence[str]) -> dict[str, float]:
        """Return when each of these nodes first reached the Pod by the Service's address."""
        curl = f"curl -sf --connect-timeout 0.2 -m2 http://{self._address}:8080/"

        def first_answer(node: str) -> float:
            assert self._name in self._cluster.on(node, f"until {curl}; do sleep 0.05; done")
            return time.monotonic()

        with ThreadPoolExecutor(len(nodes)) as pool:
            return dict(zip(nodes, pool.map(first_answer, nodes), strict=True))

    @property
    def _metadata(self) -> dict[str, object]:
        return {"name": self._name, "labels": {"kubernetes.io/service-name": self._name}}

    def _post(self, group: str, resource: str, fields: dict[str, object]) -> None:
        """Create an object. A write to a dead etcd leader is lost, so none is awaited for long."""
        url = f"https://{VIP}:6443/{group}/namespaces/default/{resource}"
        folder = self._cluster.folder
        curl = ["curl", "-sf", "-m1", f"-E{folder}/admin.pem", "--cacert", f"{folder}/ca.crt"]
        body = json.dumps({"metadata": self._metadata, **fields})
        requests = ([*curl, "--json", body, url], [*curl, f"{url}/{self._name}"])
        wait(
            f"{resource}/{self._name} exists",
            lambda: any(self._cluster.lab.exec("client", one).returncode == 0 for one in requests),
        )
