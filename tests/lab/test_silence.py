"""No node answers for an address: its Service says why, and which node answers again."""

from collections.abc import Iterator
from ipaddress import ip_address
from typing import Any

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import SHORT_GRACE, LabCluster, assert_kept, lab_options

from ferrolb.sandbox.lab import Judge, Lab

WEB, LOCAL = "192.168.100.1", "192.168.100.2"
NODES = frozenset({"n1", "n2"})
PORTS = ({"port": 80, "targetPort": 8080},)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    """Two nodes; a Service with a pod on n1, and one with the policy Local and a pod on n2."""
    folder = tmp_path_factory.mktemp("lab")
    options = lab_options(name="silence", root=folder, nodes=2, speaker_arguments=SHORT_GRACE)
    with Lab.up(options) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        lab.add_pod("web", "n1", labels={"app": "web"})
        lab.add_pod("local", "n2", labels={"app": "local"})
        up.apply(
            pool("main", "192.168.100.0/28"),
            advertisement(),
            service("web", loadBalancerIP=WEB, ports=PORTS),
            service("local", loadBalancerIP=LOCAL, ports=PORTS, externalTrafficPolicy="Local"),
        )
        up.wait_owner(WEB)
        up.wait_owner(LOCAL, among={"n2"})
        yield up


@pytest.fixture(scope="module")
def judge(cluster) -> Iterator[Judge]:
    """At the end no two nodes may have answered for one address; that none does is the subject."""
    judge = Judge(cluster.lab)
    judge.permit([ip_address(WEB), ip_address(LOCAL)])
    yield judge
    assert_kept(judge)


def told(cluster: LabCluster, name: str) -> list[dict[str, Any]]:
    """Return the events about which node announces, or why none does, the newest last."""
    reasons = ("nodeAssigned", "notAnnounced")
    found = [one for one in cluster.events(name) if one["reason"] in reasons]
    return sorted(found, key=lambda one: str(one["lastTimestamp"]))


def wait_newest(cluster: LabCluster, name: str, words: str) -> dict[str, Any]:
    """Wait until the newest event says this; events of one second are equally new."""

    def check() -> Any:
        events = told(cluster, name)
        newest = [one for one in events if one["lastTimestamp"] == events[-1]["lastTimestamp"]]
        return next((one for one in newest if words in one["message"]), None)

    event = wait_until(f"the last word about {name} is {words}", check, deadline_s=60.0)
    assert isinstance(event, dict)
    return event


def silences(cluster: LabCluster, name: str) -> list[str]:
    """Return which programs reported that no node announces, an entry an event."""
    found = [one for one in told(cluster, name) if one["reason"] == "notAnnounced"]
    return [one["source"]["component"] for one in found]


@pytest.mark.rule("C-25")
def test_the_last_pod_goes_and_comes_back(cluster, judge):
    cluster.lab.delete_pod("web")
    cluster.wait_silent(WEB)
    event = wait_newest(cluster, "web", "no endpoint is usable")
    assert (event["type"], event["count"]) == ("Warning", 1)
    cluster.lab.add_pod("web", "n2", labels={"app": "web"})
    node = cluster.wait_owner(WEB)
    wait_newest(cluster, "web", f'announcing from node "{node}"')
    assert silences(cluster, "web") == ["metallb-speaker"]


@pytest.mark.rule("C-25")
@pytest.mark.long
def test_speakers_go_one_after_the_other_and_come_back(cluster, judge):
    owner = cluster.wait_owner(WEB)
    judge.fault("kill", "n2")
    wait_newest(cluster, "local", 'no speaker there: "n2"; no usable endpoint there')
    assert silences(cluster, "local") == ["metallb-speaker"]
    wait_newest(cluster, "web", 'announcing from node "n1"')
    judge.fault("kill", "n1")
    event = wait_newest(cluster, "web", 'no speaker there: "n1" "n2"')
    assert event["source"]["component"] == "metallb-controller"
    for node in NODES:
        judge.heal("kill", node)
    wait_newest(cluster, "local", 'announcing from node "n2"')
    wait_newest(cluster, "web", f'announcing from node "{owner}"')
