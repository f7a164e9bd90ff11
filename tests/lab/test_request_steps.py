"""Each step of a request's way is broken in turn, and `explain --connect` must name only that one.

n1 announces, and the Pods are on n2. The long profile has all rows.
"""

import json
import sys
from contextlib import ExitStack
from itertools import count, product
from string import Template
from typing import NamedTuple

import pytest
from tests.support.cluster import DEADLINE_S, advertisement, pool, wait_until
from tests.support.lab_cluster import lab_options
from tests.support.lab_forwarding import NODES, web
from tests.support.lab_router import HAS_ROUTER, ROUTER, RoutedCluster
from tests.support.repetitions import IS_LONG
from tests.support.routing import bgp_ad, peer_object

from ferrolb.decisions.config import read_facts
from ferrolb.sandbox.lab import Lab
from ferrolb.sandbox.lab.folders import NODE_KUBECONFIG

pytestmark = [
    pytest.mark.rule("ASK-1"),
    pytest.mark.skipif(not HAS_ROUTER, reason="needs frr, and root for its user"),
]


class Break(NamedTuple):
    step: str
    host: str
    do: str
    undo: str
    silent: tuple[str, ...] = ()
    """The nodes through which probes fail."""
    is_provable: bool = True
    """False if it looks like a firewall for clients, so that it can only be named as a suspect."""


def firewall(hook, rule, family="inet"):
    chain = f"chain broken {{ type filter hook {hook} priority 0; {rule}; }}"
    return f"nft 'table {family} broken {{ {chain}; }}'", f"nft delete table {family} broken"


BREAKS = {
    "switch_drops_arp": Break("ARP", "sw", *firewall("forward", "arp daddr ip $ip drop", "bridge")),
    "router_lacks_route": Break(
        "route", "router", "ip rule add to $ip unreachable", "ip rule del to $ip unreachable"
    ),
    "node_drops": Break("node", "n1", *firewall("forward", "drop"), silent=("n1",)),
    "overlay_closed": Break("node", "n2", *firewall("input", "udp dport 8472 drop"), ("n1", "n3")),
    "pod_refuses": Break(
        "Pod", "n2", *firewall("input", "ip daddr $pod tcp dport 8080 reject with tcp reset"), NODES
    ),
    "pod_hangs": Break("Pod", "n2", *firewall("input", "ip daddr $pod drop"), NODES),
    "reply_bypasses_firewall": Break(
        "reply", "router", *firewall("forward", "ct state invalid drop")
    ),
    "reply_dropped": Break(
        "reply", "client", *firewall("input", "ip saddr $ip drop"), is_provable=False
    ),
}

NETWORKS = {"layer2": "10.99.0", "bgp": "198.18.0"}
IMPOSSIBLE = {("layer2", "route"), ("bgp", "ARP")}
EVERY_ROW = [
    (protocol, name, when)
    for when, protocol, name in product(("at_start", "later"), NETWORKS, BREAKS)
    if (protocol, BREAKS[name].step) not in IMPOSSIBLE
]
USUAL_ROWS = [
    ("layer2", "overlay_closed", "at_start"),
    ("bgp", "reply_bypasses_firewall", "at_start"),
]

_hosts = count(128)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    options = lab_options(
        name="steps",
        root=folder,
        has_overlay=True,
        failover_time_s=3.0,
        speaker_arguments=("--forwarding-check=report",),  # or some faults would heal
    )
    n1 = {"matchLabels": {"kubernetes.io/hostname": "n1"}}
    with Lab.up(options) as lab:
        up = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.start_router()
        redirects = (f"net.ipv4.conf.{name}.send_redirects=0" for name in ("all", "eth0"))
        up.on_router("sysctl", "-qw", "net.ipv4.ip_forward=1", *redirects)
        up.wait_members()
        up.apply(
            *(pool(name, f"{network}.128/26") for name, network in NETWORKS.items()),
            advertisement(
                ipAddressPools=["layer2"], preferredNodeSelectors=[{"weight": 1, "preference": n1}]
            ),
            bgp_ad(ipAddressPools=["bgp"], nodeSelectors=[n1]),
            peer_object(address=ROUTER, myASN=64513, peerASN=64512),
        )
        lab.add_pod("other", "n2", labels={"app": "other"})
        yield up


@pytest.fixture(scope="module")
def pod_ip(cluster):
    return cluster.lab.add_pod("web", "n2", labels={"app": "web"}).ips[0]


def run(cluster, host, script):
    done = cluster.lab.exec(host, ["sh", "-ec", script])
    assert done.returncode == 0, done.stderr


def is_served(cluster, ip):
    script = f"ip neighbour flush to {ip}; curl -sf -m2 http://{ip}/"
    return not cluster.lab.exec("client", ["sh", "-c", script]).returncode


def explain_on(cluster, host, name):
    words = (name, "--connect", "-ojson", f"--kubeconfig={cluster.lab.folder / NODE_KUBECONFIG}")
    argv = [sys.executable, "-m", "ferrolb", "explain", *words]
    return json.loads(cluster.lab.exec(host, argv, timeout_s=DEADLINE_S).stdout)


def blamed(answer):
    return {step["step"] for step in answer["steps"] if step["result"] == "fails"}


def wait_probed(cluster, ip, silent=()):
    """Wait until the speakers' reports have caught up with the network."""
    expected = {(node, "silent" if node in silent else "answered") for node in NODES}

    def check():
        states = cluster.get("configurationstates", "-n=metallb-system")["items"]
        lanes = [lane for facts in filter(None, map(read_facts, states)) for lane in facts.lanes]
        results = product(lanes, ("answered", "silent"))
        return expected == {
            (lane.node, it) for lane, it in results if (ip, 80) in getattr(lane, it)
        }

    wait_until(f"probes for {ip} fail exactly through {silent}", check)


@pytest.mark.parametrize(("protocol", "name", "when"), EVERY_ROW if IS_LONG else USUAL_ROWS)
def test_explain_names_the_broken_step(cluster, pod_ip, protocol, name, when):
    fault = BREAKS[name]
    ip, other_ip = (f"{NETWORKS[protocol]}.{next(_hosts)}" for _ in range(2))
    service = f"web-{ip.rpartition('.')[2]}"
    do, undo = (Template(text).substitute(ip=ip, pod=pod_ip) for text in (fault.do, fault.undo))
    if protocol == "bgp" or fault.host == "router":
        run(cluster, "client", f"ip route add {ip} via {ROUTER}")
    with ExitStack() as stack:
        stack.callback(cluster.kubectl, "delete", "service", service, "other")
        stack.callback(run, cluster, fault.host, undo)
        if when == "at_start":
            run(cluster, fault.host, do)
        cluster.apply(web(service, ip), web("other", other_ip, app="other"))
        if protocol == "bgp":
            cluster.wait_led(ip, "n1")
            wait_until("the statuses follow", cluster.routes_are_as_told)
        else:
            cluster.wait_status(service, "n1")
        if when == "later":
            wait_until("it is served", lambda: is_served(cluster, ip))
            wait_probed(cluster, ip)
            wait_until(  # a node counts as repaired only after several probes have passed
                "the previous row's fault has ended",
                lambda: " works:" in explain_on(cluster, "client", service)["verdict"],
            )
            run(cluster, fault.host, do)
        assert not is_served(cluster, ip)
        wait_probed(cluster, ip, fault.silent)
        wait_probed(cluster, other_ip, fault.silent if fault.step == "node" else ())
        on_client = explain_on(cluster, "client", service)
        on_node = explain_on(cluster, "n2", service)
    print(on_client["verdict"], *on_client["do"], on_node["verdict"], sep="\n")  # noqa: T201
    assert " works" not in on_client["verdict"] + on_node["verdict"]
    assert blamed(on_node) <= {fault.step}
    assert blamed(on_client) == ({fault.step} if fault.is_provable else set())
    assert fault.is_provable or fault.step in on_client["verdict"]
    assert on_client["severity"] in {"warning", "error"}
    assert on_client["do"]
