"""`reply-via` and `answer-ping` on real nodes, in both modes of kube-proxy: `make test-replies`."""

import pytest
from tests.nodes.chart import CHART, VALUES, helm
from tests.nodes.conftest import PATIENCE, running_nodes
from tests.support.cluster import wait_until
from tests.support.second_network import BOTH, PUBLIC, SecondNetwork, addresses, service_at

from ferrolb.sandbox.lab import ProxyMode
from ferrolb.sandbox.lab.second_network import add_second_network

pytestmark = pytest.mark.alone

SERVICES = {
    "local": (addresses(100), {"app": "web"}, "Local"),
    "near": (addresses(101), {"at": "n1"}, "Cluster"),
    "remote": (addresses(102), {"at": "n2"}, "Cluster"),
    "host-local": (addresses(103), {"app": "host"}, "Local"),
    "host": (addresses(104), {"app": "host"}, "Cluster"),
}
IPS = [ip for ips, _, _ in SERVICES.values() for ip in ips]


def add_workloads(site):
    for node in ("n1", "n2"):
        site.lab.add_pod(f"web-{node}", node, labels={"app": "web", "at": node})
    spec = site.get("pod", "web-n1")["spec"] | {"hostNetwork": True}
    metadata = {"name": "host", "labels": {"app": "host"}}
    site.apply(PUBLIC, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    site.kubectl("wait", "pod/host", "--for=condition=Ready", PATIENCE)
    for name, (ips, selector, policy) in SERVICES.items():
        site.apply(service_at(name, ips, selector=selector, externalTrafficPolicy=policy))


def connect_from_pods(site, node):
    urls = " ".join(f"http://[{ip}]" if ":" in ip else f"http://{ip}" for ip in addresses(104))
    curl = f"curl -sSfg --fail-early -m 10 {urls}"
    site.on(node, f"for pod in /run/netns/cni-*; do nsenter --net=$pod {curl}; done")


@pytest.mark.parametrize("mode", ProxyMode)
def test_routed_clients_get_replies_from_all_kinds_of_pods(mode, tmp_path_factory):
    with running_nodes(tmp_path_factory.mktemp("nodes"), nodes=2, kube_proxy_mode=mode) as up:
        site = SecondNetwork(folder=up.folder, kubeconfig=up.kubeconfig, lab=up.lab)
        add_second_network(site.lab)
        helm(site, "install", "ferrolb", CHART, "--create-namespace", values=VALUES)
        add_workloads(site)
        site.advertise(BOTH)
        site.wait_reached(IPS, "router")
        assert not site.reached(IPS)

        helm(site, "upgrade", "ferrolb", CHART, "--reuse-values", "--set=speaker.netAdmin=true")
        site.wait_at("n1", IPS)
        for host in ("client", "rogue", "n1", "n2"):
            site.wait_reached(IPS, host)
            site.wait_pinged(IPS, host)
        for node in ("n1", "n2"):
            connect_from_pods(site, node)

        moving = (*addresses(100), *addresses(102))
        with site.unbroken(moving, 50):
            keep = "--set=speaker.keepConnections=true"
            helm(site, "upgrade", "ferrolb", CHART, "--reuse-values", keep)
            hops = "nft list map ip6 ferrolb first-node"
            wait_until("n2 knows the carrier", lambda: moving[1] in site.on("n2", hops))
            site.maintain_n1(moving)
