"""A lab on OVN, with one Pod on n3. `ovnkube.sh` describes its network."""

import json
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.ovn import pod, tracker
from tests.support.checking import ask
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.second_network import SecondNetwork, annotated, named, service_at

from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab import Lab, LabOptions, ProxyKind

NODES = ("n1", "n2", "n3")
LAN = ("10.99.0.101", "fd00:99::101")
"""Addresses on the segment of br-ex."""

_POD_IPS = {"IPv4": "10.244.3.10", "IPv6": "fd00:244:3::10"}
_OVNKUBE = Path(__file__).with_name("ovnkube.sh")


class OvnCluster(SecondNetwork):
    def ovnkube(self, *arguments: str) -> None:
        done = self.lab.exec("sw", [str(_OVNKUBE), *arguments], timeout_s=START_S)
        assert done.returncode == 0, done.stderr

    def publish_mode(self, node: str, mode: str) -> None:
        """Describe a node's gateway as ovnkube does."""
        config = json.dumps({"default": {"mode": mode, "interface-id": f"br-ex_{node}"}})
        annotation = f"k8s.ovn.org/l3-gateway-config={config}"
        self.kubectl("annotate", "node", node, "--overwrite", annotation)

    def serve(self, name: str, ips: tuple[str, str]) -> None:
        """Create a pool and a Service with these addresses, and lead them to the Pod."""
        ipv4, ipv6 = ips
        self.apply(pool(name, f"{ipv4}/32", f"{ipv6}/128"), service_at(name, ips, selector=None))
        cluster_ip = self.get("service", name)["spec"]["clusterIP"]
        for node in NODES:
            self.ovnkube("serve_ipv4", node, ipv4, _POD_IPS["IPv4"], cluster_ip)
            self.ovnkube("serve_ipv6", node, ipv6, _POD_IPS["IPv6"])
        self.apply(*(_endpoint_slice(name, family) for family in _POD_IPS))

    def advertise_lan(self, annotations: dict[str, str]) -> None:
        """Let n1 announce the pool `lan`, without naming an interface."""
        preferred = [{"weight": 100, "preference": named("n1")}]
        made = advertisement("lan", ipAddressPools=["lan"], preferredNodeSelectors=preferred)
        self.apply(annotated(made, annotations))

    def wait_answered_by(self, *nodes: str) -> None:
        """Wait until exactly one of these nodes answers for each address of `LAN`."""
        wanted = [{node} for node in nodes]
        wait_until(
            f"one of {nodes} answers", lambda: all(self.nodes_answering(ip) in wanted for ip in LAN)
        )

    def says(self, *command: str) -> str:
        return ask(*command, "-ojson", f"--kubeconfig={self.kubeconfig}").text

    def wait_explained(self, service: str, words: str) -> None:
        wait_until(
            f"explain says {words}", lambda: words in self.says("explain", "service", service)
        )


@contextmanager
def running_ovn(folder: Path, **options: Any) -> Iterator[OvnCluster]:
    """Start the lab, with the Service `lan` served by n1.

    Its nodes imitate the kernel's datapath.
    """
    assert shutil.which("ovn-northd"), "OVN is missing: `make test-ovn` installs it"
    with Lab.up(
        LabOptions(
            name="ovn", has_fast_failover=True, root=folder, kube_proxy=ProxyKind.NONE, **options
        )
    ) as lab:
        up = OvnCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        for node in NODES:
            lab.fault("kill", node)
        up.ovnkube("start_central")
        for node in NODES:
            up.ovnkube("add_node_like_kernel", node, sys.executable, "-S", tracker.__file__)
            up.publish_mode(node, "shared")
        web = ("web", *_POD_IPS.values())
        up.ovnkube("add_pod", "n3", *web, sys.executable, pod.__file__, *web)
        for node in NODES:
            lab.heal("kill", node)
        up.wait_members()
        up.serve("lan", LAN)
        up.advertise_lan({})
        up.wait_reached(LAN)
        yield up


def _endpoint_slice(service: str, family: str) -> dict[str, Any]:
    labels = {"kubernetes.io/service-name": service}
    endpoint = {"addresses": [_POD_IPS[family]], "nodeName": "n3", "conditions": {"ready": True}}
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": f"{service}-{family.lower()}", "labels": labels},
        "addressType": family,
        "ports": [{"name": "", "port": 8080, "protocol": "TCP"}],
        "endpoints": [endpoint],
    }
