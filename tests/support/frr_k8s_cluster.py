"""An API server that knows frr-k8s's definition, a controller and one node's speaker.

All of them run in one network namespace, where a speaker may open its packet sockets.
"""

import json
import sys
from pathlib import Path
from typing import Any, Final

import yaml
from tests.support.cluster import wait_until
from tests.support.metallb_published import NEWEST, published
from tests.support.netns import PrivateWorld

NAMESPACE: Final = "metallb-system"
DEFINITION: Final = "frrconfigurations.frrk8s.metallb.io"
N1: Final = "node-a"


def frr_definition() -> dict[str, Any]:
    """Return frr-k8s's own definition where it is here, else a permissive one."""
    for one in published(f"{NEWEST}-frr-k8s"):
        if one["metadata"]["name"] == DEFINITION:
            return one
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    names = {"kind": "FRRConfiguration", "plural": "frrconfigurations"}
    version = {"name": "v1beta1", "served": True, "storage": True}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": DEFINITION},
        "spec": {
            "group": "frrk8s.metallb.io",
            "scope": "Namespaced",
            "names": names,
            "versions": [{**version, "schema": {"openAPIV3Schema": schema}}],
        },
    }


def left_by_metallb(node: str) -> list[dict[str, Any]]:
    """Return a BGPPeer, and the FRRConfiguration that MetalLB's speaker writes for it."""
    routers = [{"asn": 64512, "neighbors": [{"address": "10.99.0.1", "asn": 64513, "port": 179}]}]
    selector = {"matchLabels": {"kubernetes.io/hostname": node}}
    written = metallb(
        "FRRConfiguration", f"metallb-{node}", bgp={"routers": routers}, nodeSelector=selector
    )
    return [
        metallb(
            "BGPPeer", "router", "v1beta2", myASN=64512, peerASN=64513, peerAddress="10.99.0.1"
        ),
        written | {"apiVersion": "frrk8s.metallb.io/v1beta1"},
    ]


def metallb(kind: str, name: str, version: str = "v1beta1", **spec: Any) -> dict[str, Any]:
    """Return one of MetalLB's objects."""
    metadata = {"name": name, "namespace": NAMESPACE}
    return {
        "apiVersion": f"metallb.io/{version}",
        "kind": kind,
        "metadata": metadata,
        "spec": spec,
    }


class World:
    """An API server, a controller and one node's speaker."""

    def __init__(self, world: PrivateWorld, folder: Path) -> None:
        self.world = world
        self.folder = folder
        self.kubeconfig = folder / "kubeconfig"
        self.speaker: Any = None
        self.common = ("--kubeconfig", str(self.kubeconfig), "--port=0", "--health-probe-port=0")
        self.start("devserver", "--write-kubeconfig", str(self.kubeconfig))
        wait_until("the API server answers", self.kubeconfig.exists)

    def start(self, program: str, *arguments: str, **env: str) -> Any:
        log = self.folder / f"{program}.log"
        words = [sys.executable, "-m", "ferrolb", program, *arguments]
        return self.world.start(*words, log=log, env=env)

    def start_controller(self) -> Any:
        return self.start("controller", *self.common)

    def start_speaker(self, bgp_type: str = "frr-k8s") -> Any:
        node = f"--node-name={N1}"
        return self.start("speaker", *self.common, node, METALLB_BGP_TYPE=bgp_type)

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        home = f"--cache-dir={self.folder}/cache"
        words = ["kubectl", f"--kubeconfig={self.kubeconfig}", home, *arguments]
        return self.world.run(*words, stdin=stdin)

    def apply(self, *objects: dict[str, Any]) -> None:
        self.kubectl("apply", "-f", "-", stdin=yaml.safe_dump_all(objects))

    def items(self, resource: str, *arguments: str) -> list[Any]:
        found = json.loads(self.kubectl("get", resource, *arguments, "-o", "json"))
        return list(found["items"])

    def bgp(self) -> Any:
        """Return frr-k8s's configuration; None where there is no object."""
        found = self.items("frrconfigurations", "-n", NAMESPACE)
        return found[0]["spec"]["bgp"] if found else None

    def prefixes(self) -> list[str]:
        routers = (self.bgp() or {}).get("routers", [])
        return [prefix for router in routers for prefix in router.get("prefixes", [])]

    def wait_prefixes(self, *wanted: str) -> None:
        wait_until(f"routers are told of {wanted}", lambda: self.prefixes() == list(wanted))


def endpoints(name: str) -> dict[str, Any]:
    """Return an EndpointSlice with one endpoint on the node."""
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "name": name,
            "namespace": "default",
            "labels": {"kubernetes.io/service-name": name},
        },
        "addressType": "IPv4",
        "endpoints": [{"addresses": ["10.244.0.5"], "nodeName": N1}],
        "ports": [{"port": 80}],
    }
