"""Speakers in a lab: what a client on the segment sees, and what kubectl says about it."""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from typing import Any

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import (
    ASKING_S,
    FAILOVER_S,
    LabCluster,
    assert_kept,
    lab_options,
    restricting,
)
from tests.support.lab_judge import PatientJudge

from ferrolb.decisions.election import elect
from ferrolb.model import NodeName
from ferrolb.sandbox.lab import Lab

V4 = "192.168.100.0/25"
V6 = "fd00:100::/112"
NODES = frozenset({"n1", "n2", "n3"})
DUAL: dict[str, Any] = {"ipFamilyPolicy": "RequireDualStack"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    """Three nodes; pods of `web` on n1 and n2."""
    folder = tmp_path_factory.mktemp("lab")
    moving = ("--restart-grace=0",)  # a stopped speaker's addresses move; see test_stand_in.py
    with Lab.up(lab_options(name="speakers", root=folder, speaker_arguments=moving)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        up.apply(
            pool("main", V4, V6),
            advertisement("main", ipAddressPools=["main"]),
        )
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        lab.add_pod("web-2", "n2", labels={"app": "web"})
        yield up


@pytest.fixture(scope="module")
def judge(cluster) -> Iterator[PatientJudge]:
    """Knows the eligible nodes; at the end nothing on the wire may break L1 to L3."""
    judge = PatientJudge(cluster.lab, interval_s=ASKING_S)
    yield judge
    assert_kept(judge)


def expect(judge, nodes, *ips):
    """From now on these nodes, and no others, may announce these addresses."""
    for ip in ips:
        judge.expect(ip_address(ip), nodes)


def asking(*ips):
    return {"metallb.io/loadBalancerIPs": ",".join(ips)}


def web(name, *ips, **spec):
    ports = ({"port": 80, "targetPort": 8080},)
    fields = {"selector": {"app": "web"}, "annotations": asking(*ips), **spec}
    return service(name, ports=ports, **fields)


def owner_in_event(cluster, name):
    message = cluster.wait_event(name, "nodeAssigned")["message"]
    found = re.fullmatch(r'announcing from node "(n\d)"', message)
    assert found, message
    return found[1]


@pytest.mark.rule("REQ-25", "R-28", "R-29")
def test_applied_service_is_reachable_and_described_until_it_is_deleted(cluster, judge):
    ports = (
        {"name": "web", "port": 80, "targetPort": 8080},
        {"name": "echo", "port": 80, "targetPort": 8080, "protocol": "UDP"},
    )
    ipv4, ipv6 = "192.168.100.1", "fd00:100::1"
    expect(judge, NODES, ipv4, ipv6)
    cluster.apply(
        service(
            "view",
            annotations=asking(ipv4, ipv6),
            selector={"app": "web"},
            ports=ports,
            **DUAL,
        )
    )
    node = owner_in_event(cluster, "view")
    assert {cluster.wait_owner(ipv4), cluster.wait_owner(ipv6)} == {node}
    assert cluster.curl(ipv4)["pod"] in ("web-1", "web-2")
    assert cluster.curl(ipv6)["pod"] in ("web-1", "web-2")
    assert cluster.ask_by_udp(ipv4)["pod"] in ("web-1", "web-2")
    assert cluster.ask_by_udp(ipv6)["pod"] in ("web-1", "web-2")
    assert cluster.wait_status("view", node) == {
        "node": node,
        "serviceName": "view",
        "serviceNamespace": "default",
    }
    assert re.search(
        rf'Normal +nodeAssigned +\S+ +metallb-speaker +announcing from node "{node}"',
        cluster.kubectl("describe", "service", "view"),
    )
    with restricting(judge, (), ipv4, ipv6):
        cluster.kubectl("delete", "service", "view")
    cluster.wait_silent(ipv4)
    cluster.wait_silent(ipv6)
    wait_until("its status object is gone", lambda: not cluster.statuses("view"))


def test_policy_local_is_answered_only_by_nodes_with_a_pod_and_keeps_the_client(cluster, judge):
    cluster.lab.add_pod("local-3", "n3", labels={"app": "local"})
    ip = "192.168.100.2"
    expect(judge, {"n3"}, ip)
    cluster.apply(web("local", ip, selector={"app": "local"}, externalTrafficPolicy="Local"))
    assert cluster.wait_owner(ip, among={"n3"}) == "n3"
    answer = cluster.curl(ip)
    assert answer["pod"] == "local-3"
    assert answer["client"].startswith(cluster.lab.status().client_ipv4)
    expect(judge, (), ip)
    cluster.lab.delete_pod("local-3")
    cluster.wait_silent(ip)


@pytest.mark.rule("R-27", "W-8", "W-9")
def test_answers_follow_the_selected_interface(cluster, judge):
    """A second cable to the same switch, plugged in while the speaker runs."""
    cluster.apply(
        pool("moved", "192.168.100.130/32", autoAssign=False),
        advertisement(
            "moved",
            ipAddressPools=["moved"],
            interfaces=["eth7"],
            nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": "n1"}}],
        ),
    )
    cluster.kubectl("label", "node", "n1", "kubernetes.io/hostname=n1", "--overwrite")
    cluster.apply(web("moved", annotations={"metallb.io/address-pool": "moved"}))
    ip = cluster.wait_address("moved")
    cluster.wait_event("moved", "announceFailed")
    judge.permit([ip_address(ip)])  # it cannot tell that stand-ins name this card of n1
    mac = "02:fe:00:00:07:01"
    for host, words in (
        ("sw", "link add p-extra type veth peer name eth7"),
        ("sw", "link set eth7 netns n1"),
        ("sw", "link set p-extra master br0 up"),
        ("n1", f"link set eth7 address {mac}"),
        ("n1", "link set eth7 up"),
    ):
        done = cluster.lab.exec(host, ["ip", *words.split()])
        assert done.returncode == 0, done.stderr
    wait_until(
        "the new interface answers, and no other",
        lambda: cluster.nodes_answering(ip) == {mac},
        deadline_s=FAILOVER_S,
    )
    cluster.lab.exec("n1", ["ip", "link", "set", "eth7", "address", "02:fe:00:00:07:02"])
    wait_until(
        "a changed MAC is what it answers with",
        lambda: cluster.nodes_answering(ip) == {"02:fe:00:00:07:02"},
        deadline_s=FAILOVER_S,
    )
    cluster.lab.exec("n1", ["ip", "link", "delete", "eth7"])
    cluster.wait_silent(ip)


@pytest.mark.rule("R-33")
def test_metrics_of_the_owner_and_of_the_others(cluster, judge):
    ip = "192.168.100.3"
    expect(judge, NODES, ip)
    cluster.apply(web("counted", ip))
    node = cluster.wait_owner(ip)
    series = (
        f'metallb_speaker_announced{{ip="{ip}",node="{node}",protocol="layer2",'
        'service="default/counted"} 1.0'
    )
    assert series in cluster.metrics(node)
    counts = {
        name: float(value)
        for name, value in re.findall(
            rf'^metallb_layer2_(\w+){{ip="{re.escape(ip)}"}} (\S+)$',
            cluster.metrics(node),
            re.MULTILINE,
        )
    }
    assert counts.keys() == {"requests_received", "responses_sent", "gratuitous_sent"}
    assert min(counts.values()) >= 1
    for other in {"n1", "n2", "n3"} - {node}:
        assert "default/counted" not in cluster.metrics(other)
    with restricting(judge, (), ip):
        cluster.kubectl("delete", "service", "counted")
    wait_until(
        "the series goes with the Service",
        lambda: "default/counted" not in cluster.metrics(node),
    )


@pytest.mark.rule("R-26", "R-29")
def test_status_object_follows_the_owner(cluster, judge):
    ip = "192.168.100.6"
    expect(judge, NODES, ip)
    cluster.apply(web("followed", ip))
    node = cluster.wait_owner(ip)
    cluster.wait_status("followed", node)
    judge.fault("stop", node)
    try:
        other = cluster.wait_owner(ip, among={"n1", "n2", "n3"} - {node})
        cluster.wait_status("followed", other)
    finally:
        judge.revive("stop", node)
    cluster.wait_back(node, ip)
    cluster.wait_status("followed", node)
    wait_until("its event is the newest", lambda: newest_owner(cluster, "followed") == node)


def newest_owner(cluster, name):
    events = [e for e in cluster.events(name) if e["reason"] == "nodeAssigned"]
    newest = max(events, key=lambda e: (e["lastTimestamp"], e["count"]))
    return newest["message"].split('"')[1]


@pytest.mark.rule("L2")
def test_crashed_owner_is_replaced_within_the_bound(cluster, judge):
    ipv4, ipv6 = "192.168.100.7", "fd00:100::7"
    expect(judge, NODES, ipv4, ipv6)
    cluster.lab.add_pod("crashed-1", "n1", labels={"app": "crashed"})
    cluster.apply(web("crashed", ipv4, ipv6, selector={"app": "crashed"}, **DUAL))
    node = cluster.wait_owner(ipv4)
    if node == "n1":  # a pod on the node that dies would be lost with it
        cluster.lab.add_pod("crashed-2", "n2", labels={"app": "crashed"})
        cluster.lab.delete_pod("crashed-1")
    judge.fault("kill", node)
    judge.fault("port-down", node)
    try:
        wait_until(  # during the failover time, stand-ins give the dead node's MAC address
            "another node answers both families",
            lambda: all(cluster.nodes_answering(ip) - {node} for ip in (ipv4, ipv6)),
            deadline_s=FAILOVER_S,
        )
        assert cluster.curl(ipv4)["pod"]
    finally:
        judge.heal("port-down", node)
        judge.revive("kill", node)
    cluster.wait_back(node, ipv4)


def test_metrics_and_probes_tell_the_truth(cluster, judge):
    ready = cluster.lab.exec("n1", ["curl", "-s", "http://127.0.0.1:17472/readyz"])
    assert ready.stdout == "ok"
    wait_until(
        "every speaker is a member",
        lambda: "ferrolb_gossip_members 3.0" in cluster.metrics("n1"),
        deadline_s=65.0,
    )
    metrics = cluster.metrics("n1")
    assert "metallb_k8s_client_config_loaded_bool 1.0" in metrics
    assert "metallb_k8s_client_config_stale_bool 0.0" in metrics


def test_preferences_count_while_every_speaker_knows_them(cluster, judge):
    """A member that says nothing of itself, as MetalLB's speakers, comes and goes.

    The last one here: while four members are known, a member that has left included, a crash
    takes longer to be believed.
    """
    ip = "192.168.100.131"
    by_hash, other, _ = elect(ip_address(ip), sorted(map(NodeName, NODES)), scores={})
    preference = {"matchLabels": {"kubernetes.io/hostname": other}}
    requested = [{"weight": 1, "preference": preference}]
    cluster.wait_members()
    expect(judge, NODES, ip)
    cluster.kubectl("label", "node", other, f"kubernetes.io/hostname={other}", "--overwrite")
    cluster.apply(
        pool("preferred", f"{ip}/32", autoAssign=False),
        advertisement("preferred", ipAddressPools=["preferred"], preferredNodeSelectors=requested),
        web("preferred", ip),
    )
    wait_until("the preferred node answers", lambda: cluster.nodes_answering(ip) == {other})

    expect(judge, NODES, ip)
    with gossip_member(cluster.lab, "client", name="silent") as tell:
        tell(f"join {cluster.lab.status().nodes[0].ipv4}:7946")
        wait_until("the hash decides", lambda: cluster.nodes_answering(ip) == {by_hash})
        assert '"speakers":["silent"]' in told(cluster, other)
        expect(judge, NODES, ip)
        tell("leave")
        wait_until("the preference decides", lambda: cluster.nodes_answering(ip) == {other})
    with restricting(judge, (), ip):
        cluster.kubectl("delete", "service", "preferred")


def told(cluster, node):
    [line] = [
        line
        for line in cluster.lab.log(f"speaker-{node}").splitlines()
        if "preferredNodeSelectors" in line
    ]
    return line


@contextmanager
def gossip_member(lab, host, *, name):
    """Run a member without metadata that announces nothing; yields what gives it commands."""
    [secret] = lab.folder.joinpath("memberlist").iterdir()
    script = str(Path(__file__).parent.with_name("peers") / "gossip_member.py")
    argv = [sys.executable, script, f"-name={name}", f"-bind={lab.status().client_ipv4}"]
    words = lab.enter_argv(host, [*argv, f"-secret={secret.read_text()}"])
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as up:
        assert up.stdin is not None
        yield partial(print, file=up.stdin, flush=True)
