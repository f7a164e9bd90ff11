"""`helm install` and `kubectl apply -k` on real nodes, with two controllers and webhooks."""

import json
from collections.abc import Iterator

import pytest
from tests.envtest.webhooks import can_be_made
from tests.nodes.chapter import follow_chapter
from tests.nodes.conftest import IMAGE, MANIFEST, PATIENCE, TAG, forget_services, wait_installed
from tests.nodes.traffic import WEB, WEB_POOL
from tests.support.cluster import pool, service, wait_until
from tests.support.installers import FIRST_POOLS, ROOT, Helm, write_overlay
from tests.support.lab_cluster import LabCluster
from tests.support.manual import Terminal, documented
from tests.support.uninstalling import uninstall

pytestmark = pytest.mark.alone

SYSTEM = "-n=metallb-system"
FRESH = "203.0.113.101"
FRESH_POOL = pool("fresh", f"{FRESH}/32", autoAssign=False)


@pytest.fixture
def bare(cluster: LabCluster, web: str) -> Iterator[LabCluster]:
    """The nodes without a load balancer; afterwards they have the flat manifest again."""
    uninstall(cluster, MANIFEST.read_text(), timeout=PATIENCE)
    cluster.wait_silent(web)
    yield cluster
    cluster.kubectl("delete", "service", "fresh", "--ignore-not-found")
    uninstall(cluster, MANIFEST.read_text(), timeout=PATIENCE)
    cluster.kubectl("apply", "-f", str(MANIFEST))
    wait_installed(cluster)
    cluster.apply(*WEB_POOL)
    cluster.wait_address("web", web)
    cluster.wait_owner(web)


def assert_works(cluster: LabCluster) -> None:
    """A new Service gets an address and traffic, the webhooks answer, and no right is missing."""
    cluster.apply(
        service(
            "fresh",
            annotations={"metallb.io/address-pool": "fresh"},
            ports=({"port": 80, "targetPort": 8080},),
            selector={"app": "web"},
        )
    )
    cluster.wait_address("fresh", FRESH)
    for address in (WEB, FRESH):
        cluster.wait_owner(address)
        assert cluster.curl(address)["pod"].startswith("web-")
    wait_until("an invalid pool is rejected", lambda: not can_be_made(cluster, pool("x", "wrong")))
    pods = cluster.get("pods", SYSTEM)["items"]
    assert [pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods] == [0] * 5
    assert cluster.get("lease", "ferrolb-controller", SYSTEM)["spec"]["holderIdentity"]
    assert "MissingRight" not in json.dumps(cluster.get("events", SYSTEM))


@pytest.mark.rule("DEP-2")
def test_one_helm_install_with_pools_serves_traffic(bare):
    helm = Helm(kubeconfig=bare.kubeconfig)
    pools = (WEB_POOL[0], FRESH_POOL)
    values = {
        "controller": {"replicas": 2, "webhookMode": "enabled"},
        "pools": [{"name": one["metadata"]["name"], **one["spec"]} for one in pools],
        "advertisements": {"l2": [{"name": "all"}]},
    }
    flags = (PATIENCE, *FIRST_POOLS)
    bare.kubectl("apply", "-f", str(ROOT / "deploy/rbac/00-namespace.yaml"))
    try:
        helm("install", "ferrolb", IMAGE.with_name("ferrolb-chart"), *flags, values=values)
        # Helm's --wait tolerates `maxUnavailable` Pods that are not ready
        bare.kubectl("wait", "pods", "--all", "--for=condition=Ready", SYSTEM, PATIENCE)
        assert_works(bare)
    finally:
        helm("uninstall", "ferrolb", "--ignore-not-found")


@pytest.mark.rule("DEP-7")
@pytest.mark.long
def test_the_manuals_helm_steps_serve_the_chapter(bare, tmp_path):
    terminal = Terminal(bare, tmp_path, dist=IMAGE.parent)
    (tmp_path / "values.yaml").write_text("{}")  # without a registry
    try:
        terminal.paste(*documented("install.md", "Helm"))
        wait_installed(bare, ("deployment/ferrolb-controller", "daemonset/ferrolb-speaker"))
        bare.apply(*WEB_POOL)  # without it `web` takes an address of the chapter's
        follow_chapter(bare)
    finally:
        forget_services(bare)
        terminal.paste("helm uninstall ferrolb -n metallb-system --ignore-not-found")


@pytest.mark.rule("DEP-4")
@pytest.mark.long
def test_kustomize_with_components_serves_traffic(bare, tmp_path):
    images = [{"name": "localhost/ferrolb", "newTag": TAG}]
    components = ("high-availability", "network-policies", "webhooks")
    overlay = write_overlay(tmp_path, *components, images=images)
    try:
        bare.kubectl("apply", "-k", overlay)
        wait_installed(bare)
        bare.apply(*WEB_POOL, FRESH_POOL)
        assert_works(bare)
        assert bare.kubectl("diff", "-k", overlay) == ""
    finally:
        uninstall(bare, bare.kubectl("kustomize", overlay), timeout=PATIENCE)
