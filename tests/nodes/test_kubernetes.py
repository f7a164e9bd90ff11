"""Kubernetes' own end-to-end tests of LoadBalancer Services; `make test-kubernetes` runs them."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests.nodes.agnhost_image import write_agnhost_image
from tests.nodes.conftest import MANIFEST, running_nodes, wait_installed
from tests.support.cluster import advertisement, pool
from tests.support.lab_cluster import LabCluster
from tests.support.repetitions import IS_LONG

from ferrolb.sandbox.envtest import find_binaries

BINARIES = Path(find_binaries(os.environ).backend or "").parent
LIMIT_S = 3600 if IS_LONG else 600

CANNOT_PASS = (
    # it asks for a Service's health at all addresses of a node, of IPv4 and of IPv6 alike
    "should only target nodes with endpoints",
    # one node announces on layer 2, so with this policy one Pod answers, whatever the affinity
    "should be able to switch session affinity for LoadBalancer service with Local traffic policy",
    # cloud providers set one; here there is nothing to clean up
    "should handle load balancer cleanup finalizer",
)
TESTS = (
    "change the type and ports of a TCP service",
    "only allow access from service loadbalancer source ranges",
    "create LoadBalancer Service without NodePort with Cluster external traffic policy",
    "create LoadBalancer Service without NodePort with Local external traffic policy",
    "preserve UDP traffic when server pod cycles for a LoadBalancer service on different nodes",
    "have session affinity work for LoadBalancer service with Local traffic policy",
    "work for type=LoadBalancer",
    "change the type and ports of a UDP service",
    "preserve UDP traffic when server pod cycles for a LoadBalancer service on the same nodes",
    "have session affinity work for LoadBalancer service with Cluster traffic policy",
    "switch session affinity for LoadBalancer service with Cluster traffic policy",
    "target all nodes with endpoints",
    "work from pods",
)
SLOW = (
    "rolling update with externalTrafficPolicy=Cluster",
    "rolling update with externalTrafficPolicy=Local",
)
"""For the long profile: each waits a quarter of an hour for Pods to end."""
AT_ONCE = 6
"""They mostly wait."""

OUTSIDE = "172.20.0.1"
"""The client's address: the tests treat one of the nodes' own network as masqueraded."""
DNS = "10.99.0.1"
"""Where the tests themselves answer for the names of Services."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Three nodes with FerroLB, an address pool, DNS, and a client from another network."""
    tmp_path = tmp_path_factory.mktemp("kubernetes")
    agnhost = tmp_path / "agnhost.tar"
    write_agnhost_image(BINARIES / "agnhost", agnhost, scratch=tmp_path)
    with running_nodes(tmp_path, agnhost) as up:
        up.kubectl("apply", "-f", str(MANIFEST))
        wait_installed(up)
        up.apply(pool("tests", "192.168.100.5-192.168.100.99"), advertisement(), *dns())
        for host, words in (
            ("client", f"address add {OUTSIDE}/32 dev lo"),
            ("client", f"route replace 192.168.100.0/24 dev eth0 src {OUTSIDE}"),
            ("client", "route add 10.96.0.0/16 via 10.99.0.11"),
            ("router", f"route add {OUTSIDE} via 10.99.0.1"),
        ):
            done = up.lab.exec(host, ["ip", *words.split()])
            assert done.returncode == 0, done.stderr
        access = json.loads(up.kubectl("config", "view", "--raw", "--flatten", "-o", "json"))
        access["clusters"][0]["cluster"]["server"] = "https://10.96.0.1:443"
        (tmp_path / "client.kubeconfig").write_text(json.dumps(access))
        with subprocess.Popen(command(up, f"-dns={DNS}:53")) as names:
            try:
                yield up
            finally:
                names.kill()


def dns():
    """Return the Service at which Pods ask for names, and what answers it."""
    names = {"name": "kube-dns", "namespace": "kube-system"}
    port = {"port": 53, "protocol": "UDP"}
    return (
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": names,
            "spec": {"clusterIP": "10.96.0.10", "ports": [port]},
        },
        {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {**names, "labels": {"kubernetes.io/service-name": "kube-dns"}},
            "addressType": "IPv4",
            "ports": [port],
            "endpoints": [{"addresses": [DNS]}],
        },
    )


def command(cluster: LabCluster, *arguments: str) -> list[str]:
    """Return the command that runs Kubernetes' test program on the client."""
    access = (f"-kubeconfig={cluster.folder / 'client.kubeconfig'}", "-provider=skeleton")
    return cluster.lab.enter_argv("client", [str(BINARIES / "network.test"), *access, *arguments])


def run_tests(cluster: LabCluster, focus: str, *arguments: str) -> dict[str, str]:
    """Run the LoadBalancer tests whose name contains `focus`; return the result of each."""
    report = cluster.folder / f"{focus.replace(' ', '-')}.json"
    argv = command(
        cluster,
        f"-ginkgo.focus=LoadBalancers.*{focus}",
        f"-ginkgo.json-report={report}",
        f"-ginkgo.timeout={LIMIT_S}s",
        "-ginkgo.no-color",
        *arguments,
    )
    log = report.with_suffix(".log")
    with log.open("w") as sink:
        subprocess.run(
            argv, stdout=sink, stderr=subprocess.STDOUT, timeout=LIMIT_S + 60, check=False
        )
    assert report.exists(), log.read_text()[-5000:]
    specs = [spec for suite in json.loads(report.read_text()) for spec in suite["SpecReports"]]
    return {
        spec["LeafNodeText"]: spec.get("Failure", {}).get("Message") or spec["State"]
        for spec in specs
        if spec["LeafNodeType"] == "It" and spec["State"] != "skipped"
    }


def test_every_test_of_load_balancers_is_listed(cluster):
    found = run_tests(cluster, "should", "-ginkgo.dry-run")
    assert len(found) == len(TESTS + SLOW + CANNOT_PASS), found


def test_kubernetes_own_tests_of_load_balancers_pass(cluster):
    chosen = SLOW + TESTS if IS_LONG else TESTS
    with ThreadPoolExecutor(AT_ONCE) as threads:
        results = [*threads.map(lambda focus: run_tests(cluster, focus), chosen)]
    failed = {name: how for result in results for name, how in result.items() if how != "passed"}
    assert not failed, f"{failed}; see the logs in {cluster.folder}"
    assert [len(result) for result in results] == [1] * len(chosen)
