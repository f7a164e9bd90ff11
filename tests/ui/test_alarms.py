"""The page raises no false alarm: three nodes, 30 Services, and Pods on n2 and n3."""

import re
import time

import pytest
from playwright.sync_api import expect
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster
from tests.support.repetitions import amount
from tests.support.serving import running_ui
from tests.ui.cables import without_cable
from tests.ui.states import record, recorded

from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab import Lab, LabOptions
from ferrolb.speaker.facts.component import SAMPLE_S

pytestmark = pytest.mark.rule("UI-1", "UI-3")

HEALTHY = "All 30 Services are announced"
REPORT_S = SAMPLE_S + 1.5
"""Until the page shows what a speaker knows now."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder, app = tmp_path_factory.mktemp("lab"), {"app": "web"}
    with Lab.up(LabOptions(name="ui-alarms", root=folder, nodes=3)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        for node in ("n2", "n3"):
            lab.add_pod(f"web-{node}", node, labels=app, ports=(80,))
        up.apply(
            pool("lan", "10.99.0.180-10.99.0.239"),
            advertisement(),
            *(service(f"app{n}", selector=app) for n in range(30)),
        )
        yield up


@pytest.fixture(scope="module")
def ui(cluster):
    with running_ui(cluster.folder, f"--kubeconfig={cluster.kubeconfig}") as running:
        yield running


@pytest.fixture
def status(page, ui):
    """The view Status, once the cluster is healthy; its states are recorded."""
    page.goto(ui.address)
    expect(page.locator("h1")).to_have_text(HEALTHY)
    record(page)
    return page


def owners(cluster):
    found = cluster.get("servicel2statuses", "-A")["items"]
    return {
        one["status"]["serviceName"]: one["status"]["node"] for one in found if one.get("status")
    }


def wait_announcers(cluster, *nodes):
    def check():
        found = owners(cluster)
        return len(found) == 30 and {*found.values()} == {*nodes}

    wait_until(f"{nodes} announce all Services", check)


def test_another_address_is_no_move(status, ui, cluster):
    former = owners(cluster)["app0"]
    for ip in (f"10.99.0.{host}" for host in range(220, 240)):
        cluster.kubectl(
            "annotate", "svc", "app0", f"metallb.io/loadBalancerIPs={ip}", "--overwrite"
        )
        if (new := cluster.wait_owner(ip)) != former:
            break
    ui.wait_text("service?name=default/app0", f"{ip}, by {new}")
    assert ip not in ui.text("moves")


def test_a_maintenance_raises_no_alarm(status, cluster):
    cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
    expect(status.locator("#failover")).to_contain_text(re.compile("in maintenance: n1(?!,)"))
    expect(status.locator("#failover")).not_to_contain_text("serving: n1")
    wait_announcers(cluster, "n2", "n3")
    cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance-")
    wait_announcers(cluster, "n1", "n2", "n3")
    expect(status.locator("#failover")).not_to_contain_text("in maintenance")
    assert recorded(status) == [("ok", HEALTHY, "30 announced", "")]


def test_a_cut_cable_is_named_and_its_repair_blames_no_other_node(status, cluster):
    with without_cable(cluster.lab, "n1"):
        wait_announcers(cluster, "n2", "n3")
        expect(status.locator("h1")).to_contain_text("n1", timeout=5000)
        expect(status.locator("h1 .icon")).to_have_class("icon error")
        expect(status.locator("h1")).to_contain_text("n1 has lost the link")
        expect(status.locator("#states dd").first).to_have_text("30 announced")  # it has the move
        during_failover = recorded(status)
        record(status)
        time.sleep(amount(0, long=20))
    expect(status.locator("h1")).to_have_text(HEALTHY)
    wait_announcers(cluster, "n1", "n2", "n3")
    status.wait_for_timeout(1000 * amount(REPORT_S, long=15))  # for an alarm that must not come
    afterwards = recorded(status)
    texts = [one.headline + one.findings for one in (*during_failover, *afterwards)]
    assert [text for text in texts if re.search(r"\bn[23]\b", text)] == []
    # Until the failover time is over, n1 has addresses that no client reaches.
    assert all("n1" in one.findings for one in during_failover if one.services != "30 announced")
    assert {one.services for one in afterwards} == {"30 announced"}


def test_moves_are_complete_when_the_api_server_is_back(page, ui, cluster):
    page.goto(f"{ui.address}moves")
    banner = page.get_by_role("alert").filter(has_text="UTC")
    incidents = page.get_by_role("list", name="Incidents").locator("> li")
    on_n2 = [name for name, node in owners(cluster).items() if node == "n2"]
    address = cluster.address(on_n2[0])
    cluster.lab.fault("kill", "devserver")
    expect(banner).to_contain_text("No API server answers")
    cluster.lab.fault("port-down", "n2")
    wait_until("it has moved", lambda: cluster.nodes_answering(address) - {"n2"})
    time.sleep(amount(5, long=80))  # the pauses between the attempts to read logs grow
    cluster.lab.heal("kill", "devserver")
    expect(banner).to_have_count(0, timeout=START_S * 1000)
    moved = re.compile(rf"{len(on_n2)} Services moved because .*n2")
    expect(incidents.filter(has_text=moved).filter(has_text=address)).to_have_count(1, timeout=2000)
    expect(page.locator("#unknown")).to_have_count(0, timeout=2000)
