"""`ferrolb explain` with an API server that enforces roles."""

import json
import socket

import pytest
import yaml
from tests.integration.users import as_user
from tests.support.api_server import Kind
from tests.support.cluster import advertisement, free_port, node, pool, running_cluster, service
from tests.support.explaining import explain, paste, wait_explained

pytestmark = pytest.mark.rule("ASK-2")

ACCOUNT = "system:serviceaccount:metallb-system:controller"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("explain"), "--rbac", kind=Kind.DEV) as up:
        up.apply(pool("lan", "192.0.2.1/32"), advertisement(), node())
        yield up


@pytest.mark.rule("ASK-1")
def test_controller_that_may_not_write_and_what_a_tenant_sees(cluster):
    cluster.apply(
        service("web"),
        """
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: no-status}
rules:
- {apiGroups: ["*"], resources: ["*"], verbs: [get, list, watch, create]}
- {apiGroups: [metallb.io, coordination.k8s.io], resources: ["*"], verbs: ["*"]}
---
apiVersion: v1
kind: Pod
metadata: {name: controller, namespace: metallb-system, labels: {component: controller}}
spec: {serviceAccountName: controller, containers: [{name: controller, image: ferrolb}]}
""",
    )
    cluster.kubectl(
        "create", "clusterrolebinding", "no-status", "--clusterrole=no-status", f"--user={ACCOUNT}"
    )
    cluster.kubectl(
        "patch",
        "-n=metallb-system",
        "pod/controller",
        "--subresource=status",
        "-p",
        '{"status":{"phase":"Running"}}',
    )
    controller = as_user(cluster, ACCOUNT).start_controller()
    try:
        paste(cluster, wait_explained(cluster, "web", 1, "the controller may not write"))
        cluster.wait_address("web")

        cluster.apply(service("late"))
        cluster.kubectl("create", "role", "tenant", "--verb=get,list", "--resource=services,events")
        cluster.kubectl("create", "rolebinding", "tenant", "--role=tenant", "--user=tenant")
        tenant = as_user(cluster, "tenant")
        assert (
            "you may not list" in wait_explained(tenant, "late", 1, "the controller reports").text
        )
        assert "ferrolb explain" not in wait_explained(tenant, "late", 1).first
        wait_explained(tenant, "web", 2, "not known whether a node announces")
    finally:
        controller.stop()


@pytest.mark.parametrize(
    "subject", ["default/web", "192.0.2.1", "pool lan", "node a", "peer a", "a"]
)
def test_missing_right_is_named(cluster, subject):
    wait_explained(as_user(cluster, "stranger"), subject, 2, "you may not")


def test_protocol_is_not_guessed_without_the_right_to_list_peers(cluster):
    kinds = "--resource=ipaddresspools,l2advertisements,bgpadvertisements"
    cluster.kubectl("create", "clusterrole", "viewer", "--verb=list", kinds)
    cluster.kubectl("create", "clusterrolebinding", "viewer", "--clusterrole=viewer", "--user=v")
    cluster.kubectl("delete", "-n=metallb-system", "l2advertisement/everything")
    try:
        output = wait_explained(as_user(cluster, "v"), "pool lan", 1, "no advertisement")
    finally:
        cluster.apply(advertisement())
    assert "kubectl create" not in output.do


def test_missing_context_and_server_are_named(cluster, tmp_path):
    wait_explained(cluster, "web --context=elsewhere", 2, "elsewhere")
    config = yaml.safe_load(cluster.kubeconfig.read_text())
    config["clusters"][0]["cluster"]["server"] = f"https://127.0.0.1:{free_port()}"
    (tmp_path / "config").write_text(yaml.safe_dump(config))
    output = explain("web", f"--kubeconfig={tmp_path / 'config'}", "-ojson")
    assert (output.status, json.loads(output.text)["code"]) == (2, "noApiServer")


def test_connect_tries_the_ports_and_nothing_is_written(cluster):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        ports = {"open": listener.getsockname()[1], "closed": free_port()}
        cluster.apply(
            service("here", ports=[{"name": name, "port": port} for name, port in ports.items()])
        )
        status = {"status": {"loadBalancer": {"ingress": [{"ip": "127.0.0.1"}]}}}
        cluster.kubectl("patch", "service/here", "--subresource=status", "-p", json.dumps(status))
        before = cluster.writes()
        assert "from here" not in wait_explained(cluster, "here -owide", 1).text
        text = wait_explained(cluster, "here -owide --connect", 1).text
    assert f"port {ports['open']} of 127.0.0.1 connected" in text
    assert f"port {ports['closed']} of 127.0.0.1 does not connect: connection refused" in text
    assert cluster.writes() == before
    cluster.kubectl("delete", "service/here")
