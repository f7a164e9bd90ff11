"""FerroLB as Pods on real nodes of an older Kubernetes. The tests share one cluster, in order."""

import json
import os

import pytest
from tests.envtest.webhooks import can_be_made
from tests.nodes.conftest import IMAGE, MANIFEST, PATIENCE, restarts, running_nodes, wait_installed
from tests.nodes.traffic import WEB, WEB_POOL, serve_web
from tests.support.checking import ask, wait_codes
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.installers import Helm
from tests.support.lab_cluster import FAILOVER_S
from tests.support.lab_router import FAR, ROUTER, RoutedCluster, web
from tests.support.routing import bgp_ad, peer_object
from tests.support.uninstalling import uninstall

from ferrolb.sandbox.lab import ProxyMode, holding

pytestmark = pytest.mark.alone

SYSTEM = "-n=metallb-system"
NODES = ("n1", "n2", "n3")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("nodes")
    with running_nodes(folder, kube_proxy_mode=ProxyMode.IPTABLES) as nodes:
        up = RoutedCluster(folder=folder, kubeconfig=nodes.kubeconfig, lab=nodes.lab)
        up.kubectl("apply", "-f", str(MANIFEST))
        wait_installed(up)
        serve_web(up)
        yield up


def run(cluster, *command):
    return ask(*command, f"--kubeconfig={cluster.kubeconfig}")


def assert_no_complaint(cluster, *, pods):
    found = cluster.get("pods", SYSTEM)["items"]
    assert len(found) == pods
    for pod in found:
        assert [one["restartCount"] for one in pod["status"]["containerStatuses"]] == [0]
        log = cluster.kubectl("logs", SYSTEM, pod["metadata"]["name"])
        assert "error" not in {json.loads(line)["level"] for line in log.splitlines()}, log


def test_the_flat_manifest_serves_a_client_on_that_version(cluster):
    kubelet = cluster.get("node", "n1")["status"]["nodeInfo"]["kubeletVersion"]
    assert kubelet.startswith(f"v{os.environ['FERROLB_KUBERNETES']}")
    assert cluster.curl(WEB)["pod"].startswith("web-")
    cluster.wait_status("web", cluster.wait_owner(WEB))
    cluster.wait_event("web", "IPAllocated")
    cluster.wait_event("web", "nodeAssigned")


def test_the_commands_find_a_sound_cluster(cluster):
    wait_until("all nodes serve", lambda: "serving: n1, n2, n3" in run(cluster, "status").text)
    wait_codes(cluster, "status")
    for command in (("preflight",), ("explain", "service", "web")):
        output = run(cluster, *command)
        assert output.status == 0, output.text


def test_a_service_is_announced_only_while_it_is_a_load_balancer(cluster):
    """These API servers cannot select Services by type, so speakers see them all."""
    ips = ("10.99.0.101", "fd00:99::101")
    both = web("both", ipFamilyPolicy="RequireDualStack", externalTrafficPolicy="Local")
    cluster.apply(pool("both", f"{ips[0]}/32", f"{ips[1]}/128"), both)
    for ip in ips:
        owner = cluster.wait_owner(ip)
        assert cluster.curl(ip)["pod"] == f"web-{owner}"
    cluster.kubectl("patch", "service", "both", '--patch={"spec": {"type": "ClusterIP"}}')
    for ip in ips:
        cluster.wait_silent(ip)


def test_a_router_learns_and_forgets_an_address(cluster):
    cluster.start_router()
    cluster.apply(
        advertisement("web", ipAddressPools=["web"]),
        pool("far", FAR),
        peer_object(address=ROUTER, myASN=64513, peerASN=64512, connectTime="1s"),
        bgp_ad(ipAddressPools=["far"]),
        web("far", annotations={"metallb.io/address-pool": "far"}),
    )
    ip = cluster.wait_address("far")
    cluster.wait_led(ip, *NODES)
    assert cluster.pod_reached(ip).startswith("web-")
    wait_until("the statuses name the routes", cluster.routes_are_as_told)
    cluster.kubectl("delete", "service", "far")
    cluster.wait_led(ip)


def test_no_program_has_restarted_or_logged_an_error(cluster):
    assert_no_complaint(cluster, pods=4)


def test_a_rolling_restart_breaks_no_connection(cluster):
    with holding(cluster.lab, WEB, 20) as held:
        cluster.kubectl("rollout", "restart", SYSTEM, "deployment/controller", "daemonset/speaker")
        wait_installed(cluster)
    assert held.broken == 0


def test_an_address_leaves_a_node_without_power(cluster):
    owner = cluster.wait_owner(WEB)
    # with Cluster, the dead node's Pod would get requests until Kubernetes notices
    local = '--patch={"spec": {"externalTrafficPolicy": "Local"}}'
    cluster.kubectl("patch", "service", "web", local)
    cluster.lab.fault("power-off", owner)
    try:
        wait_until(
            "another node answers",
            lambda: cluster.nodes_answering(WEB) - {owner},
            deadline_s=FAILOVER_S,
        )
        assert cluster.curl(WEB)["pod"] != f"web-{owner}"
    finally:
        cluster.lab.heal("power-off", owner)
    wait_until("its speaker runs again", lambda: restarts(cluster, owner))
    wait_installed(cluster)


def test_the_chart_serves_a_client_with_two_controllers_and_webhooks(cluster):
    cluster.kubectl("delete", "service", "web")
    uninstall(cluster, MANIFEST.read_text(), timeout=PATIENCE)
    cluster.wait_silent(WEB)
    helm = Helm(major=3, kubeconfig=cluster.kubeconfig)
    chart = IMAGE.with_name("ferrolb-chart")
    values = {"controller": {"replicas": 2, "webhookMode": "enabled"}}
    helm("install", "ferrolb", chart, "--create-namespace", values=values)
    wait_installed(cluster, ("deployment/ferrolb-controller", "daemonset/ferrolb-speaker"))
    wait_until("a valid pool is admitted", lambda: can_be_made(cluster, WEB_POOL[0]))
    wait_until("an invalid pool is rejected", lambda: not can_be_made(cluster, pool("x", "wrong")))
    cluster.apply(*WEB_POOL, web("web", annotations={"metallb.io/address-pool": "web"}))
    cluster.wait_owner(WEB)
    assert cluster.curl(WEB)["pod"].startswith("web-")
    assert_no_complaint(cluster, pods=5)
