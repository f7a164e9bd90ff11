"""MetalLB's manifests, and its operator, run with our images, and traffic gets through.

`make test-manifests` tries them all; `ARGS='-k 0.16.1-frr'` chooses. CI has `test_swap.py`.
"""

import json
import os
import re
import subprocess
from collections.abc import Iterator

import pytest
import yaml
from tests.nodes import metallb_manifests as manifests
from tests.nodes.chapter import follow_chapter
from tests.nodes.conftest import (
    IMAGE,
    MANIFEST,
    PATIENCE,
    PROGRAMS,
    ROOT,
    TAG,
    forget_services,
    wait_installed,
)
from tests.nodes.frr_image import write_frr_image
from tests.nodes.metallb_manifests import wait_webhooks
from tests.nodes.traffic import WEB_POOL
from tests.support.cluster import service, wait_until
from tests.support.frr_k8s_cluster import left_by_metallb
from tests.support.lab_cluster import LabCluster
from tests.support.metallb_published import MISSING, NEWEST
from tests.support.repetitions import IS_LONG
from tests.support.routing import bgp_ad, peer_object
from tests.support.scraping import scraper
from tests.support.uninstalling import uninstall

from ferrolb.sandbox.demo import routers

pytestmark = [
    pytest.mark.alone,
    pytest.mark.skipif(not IS_LONG, reason="left to `make test-manifests`"),
]

SYSTEM = "-n=metallb-system"
PAGE = ROOT / "docs" / "migrating.md"
NAMES = manifests.listed()

OPERATOR = os.environ.get("FERROLB_OPERATOR_IMAGE", "")
"""An archive of its image, as `docker save quay.io/metallb/metallb-operator:main` writes it."""


@pytest.fixture(scope="module")
def bare(cluster: LabCluster, web: str) -> Iterator[LabCluster]:
    """The nodes without a load balancer; afterwards they have ours again."""
    if not NAMES:
        pytest.skip(MISSING)
    forget_services(cluster)
    uninstall(cluster, MANIFEST.read_text(), timeout=PATIENCE)
    yield cluster
    cluster.kubectl("apply", "-f", str(MANIFEST))
    wait_installed(cluster)
    cluster.apply(*WEB_POOL)
    cluster.wait_address("web", web)


@pytest.fixture(scope="module")
def frr(cluster: LabCluster, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Give the nodes the images of FRR."""
    folder = tmp_path_factory.mktemp("frr")
    archive = folder / "frr.tar"
    write_frr_image(manifests.frr_images(), archive, python=IMAGE, scratch=folder)
    load_image(cluster, str(archive))


@pytest.fixture(scope="module")
def router(cluster: LabCluster) -> None:
    """Start a router on the nodes' network."""
    routers.find_router().start(cluster.lab)


@pytest.fixture
def installed(bare: LabCluster, name: str, request: pytest.FixtureRequest) -> Iterator[LabCluster]:
    """The nodes with this manifest's objects; afterwards they are bare again."""
    if name not in NAMES:
        pytest.skip(MISSING)
    if "frr" in name and "external" not in name:
        request.getfixturevalue("frr")
    text = yaml.safe_dump_all(manifests.objects_of(name, PROGRAMS))
    bare.apply(text)
    try:
        wait_installed(bare)
        wait_webhooks(bare)
        bare.apply(*WEB_POOL)  # without it `web` takes an address of the chapter's
        yield bare
    finally:
        forget_services(bare)
        uninstall(bare, text, timeout=PATIENCE)


@pytest.fixture
def operator(bare: LabCluster) -> Iterator[LabCluster]:
    """The nodes with MetalLB's operator, which has installed nothing yet."""
    load_image(bare, OPERATOR)
    text = yaml.safe_dump_all(manifests.operator_itself(PROGRAMS))
    bare.apply(text)
    yield bare
    forget_services(bare)
    bare.kubectl("delete", "-n=metallb-system", "metallb", "--all")
    uninstall(bare, text, timeout=PATIENCE)


def load_image(cluster: LabCluster, archive: str) -> None:
    """Give every node the images of an archive."""
    for node in ("n1", "n2", "n3"):
        done = cluster.lab.exec(node, ["ctr", "-n", "k8s.io", "images", "import", archive])
        assert done.returncode == 0, done.stderr


def try_chapter(cluster: LabCluster) -> None:
    """Serve the chapter's Services; no container may have restarted."""
    follow_chapter(cluster)
    for pod in cluster.get("pods", SYSTEM)["items"]:
        restarts = {one["name"]: one["restartCount"] for one in pod["status"]["containerStatuses"]}
        assert not any(restarts.values()), restarts


def try_routes(cluster: LabCluster) -> None:
    """Announce the chapter's addresses to a router, also where FRR is there to do it."""
    cluster.apply(peer_object(address=routers.ADDRESS), bgp_ad())
    argv = ["ip", "route", "show", "192.168.100.20"]
    wait_until(
        "the router knows a way by each node",
        lambda: routers.run(cluster.lab, routers.HOST, argv).count(" via ") == 3,
    )


def try_frr_k8s(cluster: LabCluster, namespace: str) -> None:
    """Each speaker hands a route to frr-k8s; test_bgp.py follows it to a router."""
    cluster.apply(peer_object(address=routers.ADDRESS), bgp_ad())

    def count() -> int:
        found = cluster.get("frrconfigurations", "-n", namespace)["items"]
        return sum("192.168.100.20/32" in json.dumps(one["spec"]) for one in found)

    wait_until(f"three FRRConfigurations in {namespace} have the route", lambda: count() == 3)


def try_service_monitors(cluster: LabCluster) -> None:
    """Scrape each metrics port as OpenShift does: with a token, trusting only the service CA."""
    cluster.apply(*scraper("prometheus"))
    token = cluster.kubectl("create", "token", "prometheus", SYSTEM).strip()
    authority = manifests.SERVICE_CA.certificate_pem.decode()
    curl = ["curl", "-fsS", "--cacert", "/dev/stdin", "--oauth2-bearer", token]
    for program in ("controller", "speaker"):
        pod = cluster.get("pods", SYSTEM, f"-l=component={program}")["items"][0]
        name, text = f"{program}-monitor-service", ""
        for port in cluster.get("service", name, SYSTEM)["spec"]["ports"]:
            host = f"{name}.metallb-system.svc:{port['port']}"
            target = ["--resolve", f"{host}:{pod['status']['podIP']}", f"https://{host}/metrics"]
            done = cluster.lab.exec(pod["spec"]["nodeName"], curl + target, stdin=authority)
            assert done.returncode == 0, done.stderr
            text += done.stdout
        assert "metallb_k8s_client_config_loaded_bool 1.0" in text


@pytest.mark.parametrize("name", NAMES or [None])
def test_services_of_the_chapter_get_their_addresses_and_traffic(installed, name, request):
    try_chapter(installed)
    if name.endswith("frr.yaml"):
        request.getfixturevalue("router")
        try_routes(installed)
    if name.startswith("operator/") and "frr-k8s" in name:
        try_frr_k8s(installed, manifests.frr_k8s_namespace(name))
    if "openshift" in name:
        try_service_monitors(installed)
        assert not installed.get("events", SYSTEM, "--field-selector=reason=MissingRight")["items"]


@pytest.mark.parametrize("name", [f"metallb-{NEWEST}-frr-k8s.yaml"])
def test_what_was_configured_for_bgp_is_left_to_frr_k8s(installed, name):
    # MetalLB's speakers wrote it while frr-k8s, which is not here, answered these webhooks
    webhooks = "frr-k8s-validating-webhook-configuration"
    installed.kubectl("delete", "validatingwebhookconfiguration", webhooks)
    installed.apply(*left_by_metallb("n1"))

    def said() -> str:
        state = installed.get("configurationstate", "speaker-n1", SYSTEM)
        conditions = state.get("status", {}).get("conditions", [])
        return "".join(c["message"] for c in conditions if c["type"] == "ferrolb.io/bgpServed")

    wait_until("the condition says who speaks BGP", lambda: "frr-k8s speaks BGP" in said())


@pytest.mark.skipif(not OPERATOR, reason="FERROLB_OPERATOR_IMAGE names no image of the operator")
def test_metallbs_operator_installs_our_programs_as_the_manual_says(operator, frr):
    section = PAGE.read_text(encoding="utf-8").partition(
        "## Set the images in MetalLB's operator\n"
    )[2]
    block = section.partition("```console\n")[2].partition("```")[0]
    done = subprocess.run(
        ["bash", "-exc", re.sub(r"^\$ ", "", block, flags=re.MULTILINE)],
        env={**os.environ, **operator.environment, "TAG": TAG},
        capture_output=True,
        text=True,
        timeout=400,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    wait_webhooks(operator)
    operator.apply(*WEB_POOL)
    try_chapter(operator)

    # the operator replaces all Pods, and its roles allow the two controllers no Lease
    change = json.dumps({"spec": {"bgpBackend": "native"}})
    operator.kubectl("patch", "metallb", "metallb", SYSTEM, "--type=merge", "-p", change)
    for program in ("deployment/controller", "daemonset/speaker"):
        wait_until(
            f"{program} is updated",
            lambda one=program: "BGP_TYPE" not in str(operator.get(one, SYSTEM)["spec"]),
        )
    wait_installed(operator)
    assert operator.curl("192.168.100.20", port=8080)["pod"] == "specific-address"
    operator.apply(service("later"))
    operator.wait_address("later")
    operator.kubectl("delete", "service", "later")
