"""The page while faults happen in a lab with a real API server, and a router with BGP and BFD.

Of the 30 Services, those named `only` have their only Pod on n1.
"""

import re

import pytest
from playwright.sync_api import expect
from tests.integration.users import as_user
from tests.support.cluster import advertisement, pool, service
from tests.support.lab_cluster import LabCluster, real_options
from tests.support.lab_router import FAR, ROUTER
from tests.support.routing import bfd_object, bgp_ad, peer_object
from tests.support.serving import running_ui
from tests.ui.cables import without_cable
from tests.ui.looking import SCREENSHOTS, examine

from ferrolb.sandbox import START_S
from ferrolb.sandbox.demo.routers import ASN, NODES_ASN, find_router
from ferrolb.sandbox.lab import Lab, ProxyKind

pytestmark = pytest.mark.rule("UI-1", "UI-3")

NODES = ("n1", "n2", "n3")
ONLY_ON_N1 = [f"only{n}" for n in range(1, 6)]
ELSEWHERE = [f"app{n}" for n in range(1, 25)]
HEALTHY = "All 30 Services are announced"
CARDS = ["Services", "Addresses in use", "Controller", "Speakers", "Sessions with routers"]

VIEWER = """
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: viewer}
rules:
- {apiGroups: ["*"], resources: ["*"], verbs: [list, watch]}
- {apiGroups: [""], resources: [services], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: viewer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: viewer}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: viewer}]
"""
"""It may not read logs: the API server would look for the nodes' kubelets outside the lab."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    def of(app, name, pool_name="lan"):
        annotations = {"metallb.io/address-pool": pool_name}
        return service(name, selector={"app": app}, annotations=annotations)

    folder = tmp_path_factory.mktemp("lab")
    options = real_options(
        name="ui-faults", has_fast_failover=True, root=folder, nodes=3, kube_proxy=ProxyKind.OWN
    )
    with Lab.up(options) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        find_router().start(lab)
        up.wait_members()
        for app, node in (("only", "n1"), ("app", "n3")):
            lab.add_pod(app, node, labels={"app": app}, ports=(80,))
        up.apply(
            pool("lan", "10.99.0.200-10.99.0.239"),
            pool("far", FAR),
            advertisement(ipAddressPools=["lan"]),
            bgp_ad(ipAddressPools=["far"]),
            bfd_object(detectMultiplier=10),
            peer_object("tor", ROUTER, myASN=NODES_ASN, peerASN=ASN, bfdProfile="fast"),
            *(of("only", name) for name in ONLY_ON_N1),
            *(of("app", name) for name in ELSEWHERE),
            of("app", "routed", "far"),
        )
        yield up


@pytest.fixture(scope="module")
def ui(cluster):
    cluster.apply(VIEWER)
    viewer = as_user(cluster, "viewer")
    with running_ui(cluster.folder, f"--kubeconfig={viewer.kubeconfig}") as running:
        yield running


@pytest.fixture
def status(page, ui):
    """The view Status, once the cluster is healthy."""
    page.goto(ui.address)
    expect(page.locator("h1")).to_have_text(HEALTHY)
    return page


def open_tab(page, name):
    with page.expect_navigation():
        page.get_by_role("navigation").get_by_role("link", name=name).click()


def expect_only_n1_and_its_services_at_fault(page, cause):
    """Judge Status, the list behind it, and Nodes."""
    expect(page.locator("#problems > li").first).to_contain_text(cause)
    expect(page.locator("#states")).to_contain_text(re.compile(r"2[45] announced\s+5 failing"))
    expect(page.locator("#problems")).to_contain_text("All ready Pods of default/only1")
    expect(page.locator("#problems")).not_to_contain_text("targetPort")
    expect(page.locator("#summary dt")).to_have_text(CARDS)
    page.screenshot(path=SCREENSHOTS / f"{cause.replace(' ', '-')}.png", full_page=True)
    page.get_by_role("link", name="5 failing").click()
    expect(page.get_by_role("rowheader")).to_have_text([f"default/{one}" for one in ONLY_ON_N1])
    open_tab(page, "Nodes")
    expect(page.locator("tbody .icon")).to_have_class(["icon error", "icon ok", "icon ok"])
    n1 = page.locator("tbody tr").first
    expect(n1).to_contain_text(cause)
    expect(n1).not_to_contain_text("may announce")
    expect(n1.locator(".to-address")).to_have_count(0)


def test_established_bgp_and_bfd_sessions(status):
    expect(status.locator("#usage")).to_contain_text("30 of 56 IPv4")
    status.get_by_role("link", name="3 of 3 reported up").click()
    expect(status.locator("tbody tr")).to_have_text(
        [re.compile(rf"{node}\s+BGP up\s+since .+\s+BFD up") for node in NODES]
    )
    examine(status, "sessions-up")
    status.get_by_role("searchbox").fill("10.99.0.12")
    expect(status.get_by_role("rowheader")).to_have_text(["10.99.0.12 address", "n2 node"])


def test_a_lost_cable(status, cluster):
    with without_cable(cluster.lab, "n1"):
        expect_only_n1_and_its_services_at_fault(status, "lost the link")


def test_a_node_that_loses_its_cable_and_the_api_server(status, cluster):
    """n1 stays lost: the last test needs no healthy cluster."""
    for fault in ("api-freeze", "port-down"):
        cluster.lab.fault(fault, "n1")
    expect_only_n1_and_its_services_at_fault(status, "does not respond")
    open_tab(status, "BGP")
    expect(status.locator("tbody tr").first).to_contain_text(re.compile(r"n1\s+BGP down"))


def test_the_last_state_stays_while_the_api_server_is_away(page, ui, cluster):
    rows, banner = page.get_by_role("rowheader"), page.get_by_role("alert").filter(has_text="UTC")
    page.goto(f"{ui.address}services")
    expect(rows).to_have_count(30)
    cluster.lab.fault("kill", "envtest")
    expect(banner).to_contain_text(re.compile(r"state of .+:\d\d UTC\.\s+No API server answers"))
    expect(page).to_have_title("Not current: Services · FerroLB")
    expect(rows).to_have_count(30)
    examine(page, "outage")
    open_tab(page, "Nodes")
    expect(rows).to_have_text([*NODES])
    expect(page).to_have_title("Not current: Nodes · FerroLB")
    cluster.lab.heal("kill", "envtest")
    expect(banner).to_have_count(0, timeout=START_S * 1000)
    expect(page).to_have_title("Nodes · FerroLB")
