"""What the unchanged manifest and chart give clients on real nodes, in both modes of kube-proxy.

`make test-connections` runs it.
"""

import time
from contextlib import ExitStack, contextmanager

import pytest
from tests.nodes import deaths
from tests.nodes.chart import CHART, VALUES, helm
from tests.nodes.conftest import MANIFEST, restarts, running_nodes, wait_installed
from tests.nodes.moves import NODES, begin_maintenance, state, wait_reached_at
from tests.nodes.traffic import WEB, serve_web, unbroken
from tests.support.cluster import wait_until

from ferrolb.decisions.config import read_facts
from ferrolb.sandbox.lab import ProxyMode

pytestmark = pytest.mark.alone

CABLE = ("api-freeze", "port-down")
"""The lab's way to the API server is not by the cable."""

FLANNEL = """
ip link add flannel.1 address 02:00:00:00:01:0$1 up type vxlan id 1 dstport 8472 dev eth0 nolearning
ip address add 10.244.$1.0/32 dev flannel.1
for n in 1 2 3; do [ $n = $1 ] && continue
  bridge fdb add 02:00:00:00:01:0$n dev flannel.1 dst 10.99.0.1$n
  ip neighbour add 10.244.$n.0 lladdr 02:00:00:00:01:0$n dev flannel.1
  ip route replace 10.244.$n.0/24 via 10.244.$n.0 dev flannel.1 onlink
done
"""
"""Leads the packets for other nodes' Pods through VXLAN, as Flannel does."""


@pytest.fixture(scope="module", params=["manifest-iptables", "chart-nftables-vxlan"])
def nodes(request, tmp_path_factory):
    installer, mode, *overlay = request.param.split("-")
    with running_nodes(tmp_path_factory.mktemp("nodes"), kube_proxy_mode=ProxyMode(mode)) as up:
        for node in NODES if overlay else ():
            run_on(up, node, "sh", "-ec", FLANNEL, "-", node[1])
        if installer == "chart":
            helm(up, "install", "ferrolb", CHART, "--create-namespace", values=VALUES)
        else:
            up.kubectl("apply", "-f", str(MANIFEST))
            wait_installed(up)
        serve_web(up)
        wait_until("all nodes keep connections", lambda: all(is_keeping(up, n) for n in NODES))
        yield up


def run_on(cluster, node, *argv):
    done = cluster.lab.exec(node, argv)
    assert done.returncode == 0, done.stderr
    return done.stdout


def is_keeping(cluster, node):
    facts = read_facts(state(cluster, node))
    return facts is not None and facts.gossip.why_not_kept == ""


def avoids_pods(cluster, node):
    listed = cluster.lab.exec(node, ["nft", "list", "set", "ip", "ferrolb-steering", "dead"])
    return "elements" in listed.stdout


@contextmanager
def cut_off(cluster, node):
    with ExitStack() as mending:
        for fault in CABLE:
            cluster.lab.fault(fault, node)
            mending.callback(cluster.lab.heal, fault, node)
        yield


def test_connections_survive_a_maintenance_the_failback_and_a_pause(nodes):
    owner = nodes.wait_owner(WEB)
    with unbroken(nodes, WEB):
        with ExitStack() as undo:
            begin_maintenance(nodes, owner, undo)
        wait_reached_at(nodes, {owner})
        nodes.lab.fault("port-down", owner)
        time.sleep(2)
        wait_reached_at(nodes, set(NODES) - {owner})
        nodes.lab.heal("port-down", owner)
        wait_reached_at(nodes, {owner})


def test_new_connections_avoid_a_dead_node_but_no_source_range(nodes):
    owner = nodes.wait_owner(WEB)
    closed = next(deaths.addresses_of(owner, NODES))
    spec = {"selector": {"app": "web"}, "loadBalancerSourceRanges": ["10.99.0.8/29"]}
    nodes.apply(*deaths.configuration(), deaths.exposed("closed", closed, **spec))
    assert nodes.wait_owner(closed) == owner
    urls = [f"http://{ip}/" for ip in (WEB, closed)]
    with cut_off(nodes, min(set(NODES) - {owner})):
        wait_until("the owner steers", lambda: avoids_pods(nodes, owner))
        assert closed in run_on(nodes, owner, "nft", "list", "table", "ip", "ferrolb-steering")
        with deaths.connecting(nodes, urls[:1]) as losses:
            time.sleep(3)
        asked = (nodes.lab.exec("client", ["curl", "-sm0.3", urls[1]]) for _ in range(10))
        assert not any(done.stdout for done in asked)
    assert losses[urls[0]].failed == 0
    wait_until("it steers no more", lambda: not avoids_pods(nodes, owner))


def test_the_rules_of_a_speaker_that_is_killed_while_it_steers_end(nodes):
    owner = nodes.wait_owner(WEB)
    before = restarts(nodes, owner)
    with cut_off(nodes, min(set(NODES) - {owner})):
        wait_until("the owner steers", lambda: avoids_pods(nodes, owner))
        nodes.lab.fault("kill", owner)
    wait_until("the rules end", lambda: not avoids_pods(nodes, owner), deadline_s=8)
    wait_until("each Pod answers", lambda: len({nodes.curl(WEB)["pod"] for _ in range(12)}) == 3)
    wait_until("the kubelet starts it again", lambda: restarts(nodes, owner) > before)
    wait_until("nothing is left", lambda: "ferrolb-o" not in run_on(nodes, owner, "ip", "link"))
