"""FerroLB as Pods, installed by the flat manifest on real nodes; a client's traffic judges."""

import json

import pytest
from tests.nodes.chapter import follow_chapter
from tests.nodes.conftest import forget_services, restarts, wait_installed
from tests.nodes.traffic import asked_meanwhile, unbroken
from tests.support.cluster import wait_until
from tests.support.lab_cluster import FAILOVER_S

pytestmark = pytest.mark.alone

SYSTEM = "-n=metallb-system"
NODES = {"n1", "n2", "n3"}


@pytest.fixture(scope="module", autouse=True)
def _leaves_no_services(cluster):
    """Later files share the cluster, and their new pools would serve the chapter's Services."""
    yield
    forget_services(cluster)


def test_flat_manifest_installs_programs_that_run_without_a_complaint(cluster):
    pods = cluster.get("pods", SYSTEM)["items"]
    assert len(pods) == 4
    assert {pod["spec"]["nodeName"] for pod in pods} == NODES
    for pod in pods:
        assert [one["restartCount"] for one in pod["status"]["containerStatuses"]] == [0]
        log = cluster.kubectl("logs", SYSTEM, pod["metadata"]["name"])
        # a warning may be: of speakers that start together one is always the first
        assert "error" not in {json.loads(line)["level"] for line in log.splitlines()}, log
    speaker = next(pod for pod in pods if pod["metadata"]["labels"]["component"] == "speaker")
    version = cluster.kubectl(
        "exec", SYSTEM, speaker["metadata"]["name"], "--", "ferrolb", "--version"
    )
    tag = version.split()[-1].replace("+", "-")  # a tag cannot contain "+"
    printing = ("python3", "-c", "import os; print(os.environ['FERROLB_DMI_DIR'])")
    folder = cluster.kubectl("exec", SYSTEM, speaker["metadata"]["name"], "--", *printing)
    assert folder == "/nonexistent\n"  # a lab on a virtual host keeps 0.3 s
    assert speaker["spec"]["containers"][0]["image"].endswith(f":{tag}")


def test_services_of_the_chapter_get_their_addresses_and_traffic(cluster):
    follow_chapter(cluster)


def test_update_of_both_programs_loses_no_request_and_no_connection(cluster, web):
    with unbroken(cluster, web), asked_meanwhile(cluster, web):
        cluster.kubectl("rollout", "restart", SYSTEM, "deployment/controller", "daemonset/speaker")
        wait_installed(cluster)


def test_a_killed_speaker_breaks_no_connection(cluster, web):
    owner = cluster.wait_owner(web)
    before = restarts(cluster, owner)
    with unbroken(cluster, web):
        cluster.lab.fault("kill", owner)
        wait_until("the kubelet starts it again", lambda: restarts(cluster, owner) > before)
        wait_installed(cluster)
    assert cluster.wait_owner(web) == owner


def test_address_outlives_the_power_of_its_node(cluster, web):
    owner = cluster.wait_owner(web)
    before = restarts(cluster, owner)
    cluster.lab.fault("power-off", owner)
    try:
        wait_until(
            "another node answers",
            lambda: cluster.nodes_answering(web) - {owner},
            deadline_s=FAILOVER_S,
        )
        assert cluster.curl(web)["pod"] != f"web-{owner}"
    finally:
        cluster.lab.heal("power-off", owner)
    wait_until("its speaker was started again", lambda: restarts(cluster, owner) > before)
    wait_installed(cluster)
    assert cluster.wait_owner(web)
    assert cluster.curl(web)["client"]
