"""`--observe` as processes, with all rights, beside objects as MetalLB would write them."""

import asyncio
import json

import httpx2
import pytest
from tests.support.cluster import free_port, node, pool, running_cluster, service, start, wait_until
from tests.support.observing import NAMESPACE, metallb_pod

from ferrolb.diagnostics.observer.client import ReadingClient
from ferrolb.platform import kube

pytestmark = pytest.mark.rule("OBS-2")

ANOTHER_POD = "127.0.0.6"
"""A service mesh's sidecar passes other Pods' requests on from this address."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("observer")) as found:
        pods = [metallb_pod(one, "n1") for one in ("controller", "speaker")]
        summary = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "summary"}}
        found.apply(node("n1"), pool("a", "10.0.0.1-10.0.0.9"), service("web"), summary, *pods)
        for pod in pods:
            set_status(found, f"pod/{pod['metadata']['name']}", pod["status"], NAMESPACE)
        set_status(found, "service/web", {"loadBalancer": {"ingress": [{"ip": "10.0.0.1"}]}})
        yield found


def set_status(cluster, name, status, namespace="default"):
    patch = json.dumps({"status": status})
    cluster.kubectl(
        "patch", name, "-n", namespace, "--subresource=status", "--type=merge", "-p", patch
    )


def observe(cluster, component, *arguments):
    port = free_port()
    flags = ("--observe", f"--kubeconfig={cluster.kubeconfig}", f"--port={port}", *arguments)
    process = start(component, *flags, log=cluster.folder / f"{component}-{port}.log")
    cluster.controllers.append(process)
    wait_until("the first comparison", lambda: '"compared"' in process.text())

    def get(path, source="127.0.0.1", **options):
        transport = httpx2.HTTPTransport(local_address=source)
        with httpx2.Client(transport=transport, trust_env=False) as client:
            return client.get(f"http://127.0.0.1:{port}{path}", **options)

    return process, get


def test_a_needless_move_is_in_log_metrics_and_summary_and_nothing_is_written(cluster):
    before = cluster.writes()
    process, get = observe(cluster, "controller")
    set_status(cluster, "service/web", {"loadBalancer": {"ingress": [{"ip": "10.0.0.5"}]}})
    wait_until("the log line", lambda: "unexplained difference" in process.text())
    [found] = get("/summary").json()["differences"]
    assert (found["object"], found["metallb"], found["ferrolb"]) == (
        "default/web",
        "10.0.0.5",
        "10.0.0.1",
    )
    metrics = get("/metrics").text
    assert 'ferrolb_observer_differences_total{result="unexplained",subject="address"} 1' in metrics
    assert "metallb_" not in metrics
    assert get("/readyz").status_code == 200
    assert process.stop() == 0
    assert cluster.writes() - before == {"services/status": 1}


def test_another_pod_learns_no_name_and_no_address(cluster):
    set_status(cluster, "service/web", {"loadBalancer": {"ingress": [{"ip": "10.0.0.1"}]}})
    process, get = observe(cluster, "controller")
    set_status(cluster, "service/web", {"loadBalancer": {"ingress": [{"ip": "10.0.0.5"}]}})
    wait_until("the log line", lambda: "default/web" in process.text())
    for path in ("/summary", "/metrics", "/readyz"):
        text = get(path, ANOTHER_POD, headers={"X-Forwarded-For": "127.0.0.1"}).text
        assert "web" not in text
        assert "10.0.0." not in text
    summary, own = get("/summary", ANOTHER_POD).json(), get("/summary").json()
    assert summary["total"] == own["total"] == {"documented": 0, "unexplained": 1}
    assert summary["differences"][0].keys() == own["differences"][0].keys()
    assert process.stop() == 0


def test_the_summary_is_written_on_request(cluster):
    observe(cluster, "speaker", "--observe-summary=default/summary")
    data = wait_until("the summary", lambda: cluster.get("configmap", "summary").get("data"))
    assert data["verdict"].startswith("0 unexplained since the start; now 1 same")
    assert json.loads(data["summary.json"])["component"] == "speaker"


def test_the_client_refuses_every_other_write(cluster):
    own, other = (kube.CONFIG_MAPS.path("default", name) for name in ("summary", "other"))

    async def write():
        access = kube.load_access(cluster.kubeconfig, environ={})
        async with ReadingClient(access, summary=own) as client:
            for request in (
                client.patch(other, {}),
                client.create(own, {}),
                client.update(own, {}),
                client.delete(own),
            ):
                with pytest.raises(PermissionError):
                    await request

    asyncio.run(write())


@pytest.mark.parametrize(
    "flags", [["--observe-summary=a"], ["--observe", "--observe-summary=a/b/c"]]
)
def test_a_wrong_summary_flag_is_named(cluster, flags):
    log = cluster.folder / f"usage-{len(flags)}.log"
    process = start("controller", f"--kubeconfig={cluster.kubeconfig}", *flags, log=log)
    cluster.controllers.append(process)
    assert wait_until("the exit", process.popen.poll) == 2
    assert "--observe-summary" in process.text()
