"""What clients and an administrator see when a node pauses or dies. Nobody else marks Pods here."""

import json
import re

import pytest
from tests.nodes.deaths import LABEL, addresses_of, configuration, exposed, readiness
from tests.support.cluster import wait_until
from tests.support.lab_cluster import LabCluster
from tests.support.lab_forwarding import ask

from ferrolb.sandbox.lab import Lab, LabOptions

NODES = ("n1", "n2", "n3")
WEB, OTHER, *_ = addresses_of("n1", NODES)


@pytest.fixture
def cluster(tmp_path, monkeypatch, request):
    """Both Services have a Pod on each node, and their address on n1. Only `web` opts in."""
    monkeypatch.setenv("FERROLB_DROP_DEAD_ENDPOINTS", "true")
    is_fast = getattr(request, "param", "fast") == "fast"
    options = LabOptions(
        name="dead", root=tmp_path, has_fast_failover=is_fast, has_net_admin=is_fast
    )
    with Lab.up(options) as lab:
        up = LabCluster(folder=tmp_path, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        for node in NODES:
            for app in ("web", "other"):
                lab.add_pod(f"{app}-{node}", node, labels={"app": app})
        up.apply(*configuration(), exposed("web", WEB, labels=LABEL), exposed("other", OTHER))
        wait_home(up)
        wait_until(
            "all report", lambda: str(up.get("configurationstates", "-A")).count("nodesAnswer") == 3
        )
        yield up


def wait_home(cluster):
    wait_until("n1 answers", lambda: cluster.nodes_answering(WEB) == {"n1"})


def marked(cluster):
    pods = cluster.get("pods")["items"]
    return [pod["metadata"]["name"] for pod in pods if readiness(pod)["status"] != "True"]


def wait_finding(cluster, code, *question):
    def find():
        findings = ask(cluster, *(question or ["status"]))["findings"]
        return next((each for each in findings if each["code"] == code), None)

    return wait_until(f"the finding {code}", find)


def test_a_dead_nodes_pod_is_dropped_if_its_service_asks_and_else_reported(cluster):
    for fault in ("api-freeze", "port-down"):
        cluster.lab.fault(fault, "n2")
    assert wait_until("a Pod is marked", lambda: marked(cluster)) == ["web-n2"]
    wait_until(
        "its event",
        lambda: cluster.kubectl("get", "events", "-oname", "--field-selector=reason=NodeSilent"),
    )
    assert (
        "power"
        in wait_until(
            "status blames the node",
            lambda: re.search(r"node does not respond.*", str(ask(cluster, "status"))),
        )[0]
    )
    assert wait_finding(cluster, "endpointOnSilentNode")["objects"] == ["service/default/other"]
    assert "n2" in wait_finding(cluster, "endpointOnSilentNode", "explain", "other")["text"]
    twenty = f"for _ in $(seq 20); do curl -sf -m 10 http://{WEB}; done"
    assert cluster.lab.exec("client", ["sh", "-ec", twenty]).returncode == 0

    for fault in ("port-down", "api-freeze"):
        cluster.lab.heal(fault, "n2")
    aged = {
        "status": {"conditions": [{"type": "Ready", "lastTransitionTime": "2020-01-01T00:00:00Z"}]}
    }
    cluster.kubectl("patch", "pod/web-n2", "--subresource=status", "-p", json.dumps(aged))
    assert "default/web-n2" in wait_finding(cluster, "podStaysMarked")["text"]
    assert marked(cluster) == ["web-n2"]


# The lab's own FERROLB_FAILOVER_TIME would take precedence over the annotation.
@pytest.mark.parametrize("cluster", ["as under the operator"], indirect=True)
def test_a_needless_move_is_told_and_an_annotation_raises_the_time_even_without_the_api(cluster):
    lab = cluster.lab

    def announcements():
        return sum(lab.log(f"speaker-{node}").count("serviceAnnounced") for node in NODES[1:])

    before = announcements()
    lab.fault("black-hole", "n1")
    wait_until("an address moves", lambda: announcements() > before)
    lab.heal("black-hole", "n1")
    finding = wait_finding(cluster, "needlessFailover")
    assert re.match(r"n1 was silent for [\d.]+ s .* failover time of 4.5 s", finding["text"])
    assert "daemonset/speaker FERROLB_FAILOVER_TIME=" in finding["do"][0]
    assert "FERROLB_FAILOVER_TIME=" in str(ask(cluster, "explain", "node", "n1")["do"])
    wait_until("a Warning", lambda: "n1 was silent for" in cluster.kubectl("get", "events"))

    settings = ("ferrolb.io/failover-time=8s", "ferrolb.io/restart-grace=soon")
    cluster.kubectl("annotate", "-n=metallb-system", "pod/speaker-n1", *settings)
    lab.fault("stop", "n1")
    lab.fault("api-stop", "n1")
    lab.heal("stop", "n1")
    probe = ["curl", "-sf", "http://127.0.0.1:17472/healthz"]
    wait_until("it answers probes", lambda: lab.exec("n1", probe).returncode == 0)
    lab.heal("api-stop", "n1")
    assert "'soon' is not a time" in wait_finding(cluster, "podAnnotationIgnored")["text"]
    assert "8 s, from the annotation" in str(ask(cluster, "explain", "node", "n1"))
    wait_home(cluster)
    assert cluster.curl(WEB)["pod"]
