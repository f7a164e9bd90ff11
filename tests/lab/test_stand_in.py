"""An address stays where its connections are while a speaker is absent.

`tests/programs/scenarios/test_moves.py` pins how soon it moves otherwise.
"""

import re
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager
from functools import partial
from ipaddress import ip_address

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.explaining import wait_explained
from tests.support.lab_cluster import LabCluster, assert_kept, lab_options
from tests.support.lab_judge import PatientJudge

from ferrolb.sandbox.lab import Lab, holding
from ferrolb.speaker.options import DEFAULT_RESTART_GRACE_S

pytestmark = pytest.mark.rule("L1", "L2")

NODES = ("n1", "n2", "n3")
IPS = ("192.168.100.1", "fd00:100::1")
IP = IPS[0]

KUBELET = """
import socket, sys
with socket.create_server(("", 10250), backlog=4096):
    print(flush=True)
    sys.stdin.read()
"""

KUBELET_FIREWALL = """
table inet host {
  chain input {
    type filter hook input priority 0
    tcp dport 10250 tcp flags == syn counter %s
  }
}
"""
CHECKS = 6
"""About a second of the other speakers' connections to the kubelet's port."""

FILTER = """
table bridge antispoof {
  chain forward {
    type filter hook forward priority 0
    %s
  }
}
"""


class Cluster(LabCluster):
    """Each node has the port of a kubelet open, and a Pod of the Service."""

    def start_kubelet(self, node):
        argv = self.lab.enter_argv(node, [sys.executable, "-ISc", KUBELET])
        kubelet = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.kubelets[node] = self.stack.enter_context(kubelet)
        kubelet.stdout.readline()

    def is_ready(self, node):
        return self.lab.exec(node, ["curl", "-sf", "http://127.0.0.1:17472/readyz"]).returncode == 0

    def wait_started(self, node):
        self.wait_members()
        wait_until(f"{node} is ready", partial(self.is_ready, node))
        wait_until("no node stands in", lambda: not self.standing_in(NODES))

    def standing_in(self, nodes):
        lines = (line for node in nodes for line in self.metrics(node).splitlines())
        return [line for line in lines if line.startswith("ferrolb_layer2_standing_in")]

    @contextmanager
    def absent(self, fault, owner):
        self.judge.fault(fault, owner)
        try:
            yield [one for one in NODES if one != owner]
        finally:
            self.judge.revive(fault, owner)
            self.wait_started(owner)
            self.wait_back(owner, *IPS)

    def claimants(self, since):
        return {one.node for one in self.judge.witness.claims(since) if one.kind.is_claim}

    def wait_moved(self, owner):
        """Return the time of another node's first claim, which must come well within the grace."""
        began = self.began

        def first():
            claims = self.judge.witness.claims(began)
            return next((one.t for one in claims if one.kind.is_claim and one.node != owner), 0)

        return wait_until(
            "another node claims the address", first, deadline_s=DEFAULT_RESTART_GRACE_S / 2
        )

    def owner(self):
        owner = self.wait_owner(IP)
        self.began = time.monotonic()
        return owner


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """It has the default grace: on a busy machine, a speaker's start would race a short one."""
    folder = tmp_path_factory.mktemp("lab")
    options = lab_options(name="stand-in", has_fast_failover=True, root=folder)
    with Lab.up(options) as lab, ExitStack() as stack:
        up = Cluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.stack, up.kubelets, up.judge = stack, {}, PatientJudge(lab, interval_s=0.02)
        for node in NODES:
            up.start_kubelet(node)
            lab.add_pod(f"web-{node}", node, labels={"app": "web"})
        up.judge.permit(map(ip_address, IPS))
        web = service(
            "web",
            ports=({"port": 80, "targetPort": 8080},),
            selector={"app": "web"},
            ipFamilyPolicy="RequireDualStack",
        )
        for node in NODES:  # or an address begins on another node than its elected one
            up.wait_started(node)
        up.apply(pool("main", f"{IPS[0]}/32", f"{IPS[1]}/128"), advertisement("main"), web)
        for ip in IPS:
            up.curl(ip)
            up.judge.expect(ip_address(ip))
        yield up
        assert_kept(up.judge)


def test_a_rollout_breaks_no_connection_of_either_family(cluster):
    owner = cluster.owner()
    with holding(cluster.lab, IPS[0], 20) as ipv4, holding(cluster.lab, IPS[1], 20) as ipv6:
        for node in NODES:
            cluster.judge.fault("restart", node)
            cluster.wait_started(node)
    assert (ipv4.broken, ipv6.broken) == (0, 0)
    assert cluster.claimants(cluster.began) == {owner}


def test_new_clients_reach_the_node_of_a_killed_speaker(cluster):
    owner = cluster.owner()
    with holding(cluster.lab, IP, 20) as held, cluster.absent("kill", owner) as others:
        line = f'ferrolb_layer2_standing_in{{owner="{owner}"}} 1.0'
        wait_until("one node stands in", lambda: cluster.standing_in(others) == [line])
        cluster.lab.exec("client", ["ip", "neighbour", "flush", "all"])
        for ip in IPS:
            cluster.assert_answering(ip, owner)
            assert cluster.curl(ip)["pod"]
        # as the garbage collector does when the speaker's Pod is deleted
        cluster.kubectl("delete", "servicel2statuses", "--all", "-n=metallb-system")
        cluster.wait_status("web", owner)
        wait_explained(cluster, "default/web", 0, f"the speaker of {owner} is absent")
    assert held.broken == 0
    assert cluster.claimants(cluster.began) == {owner}
    cluster.wait_status("web", owner)


@pytest.mark.parametrize("end", ["port-down", "kubelet"])
def test_the_address_leaves_a_node_that_goes_down_after_its_speaker(cluster, end):
    owner = cluster.owner()
    with cluster.absent("stop", owner) as others, ExitStack() as undo:
        wait_until("a node stands in", lambda: cluster.standing_in(others))
        going_down = time.monotonic()
        if end == "port-down":
            cluster.judge.fault(end, owner)
            undo.callback(cluster.judge.heal, end, owner)
        else:
            cluster.kubelets[owner].communicate()
            undo.callback(cluster.start_kubelet, owner)
        assert cluster.wait_moved(owner) > going_down


def test_a_firewall_that_begins_to_reject_the_kubelets_port_is_no_shutdown(cluster):
    owner = cluster.owner()

    def nft(script):
        done = cluster.lab.exec(owner, ["nft", script])
        assert done.returncode == 0, done.stderr
        return done.stdout

    def attempts():
        return int(re.search(r"packets (\d+)", nft("list table inet host"))[1])

    with cluster.absent("stop", owner) as others, ExitStack() as undo:
        nft(KUBELET_FIREWALL % "accept")
        undo.callback(nft, "delete table inet host")
        wait_until("the others find the port open", lambda: attempts() >= CHECKS)
        nft("flush table inet host")
        nft(KUBELET_FIREWALL % "reject")
        wait_until("they keep trying it", lambda: attempts() >= CHECKS)
        assert cluster.standing_in(others)
    assert cluster.claimants(cluster.began) <= {owner}


def test_a_client_that_gets_no_answer_of_a_stand_in_ends_the_grace(cluster):
    """The filter compares the sender's MAC address in ARP with the frame's."""
    macs = [node.mac for node in cluster.lab.status().nodes]
    rules = [f"ether saddr {mac} arp saddr ether != {mac} drop" for mac in macs]
    script = FILTER % "\n".join(rules)
    done = cluster.lab.exec("sw", ["sh", "-c", 'echo "$0" | nft -f -', script])
    assert done.returncode == 0, done.stderr
    try:
        owner = cluster.owner()
        with cluster.absent("kill", owner):
            cluster.lab.exec("router", ["arping", "-b", "-f", "-w", "9", "-I", "eth0", IP])
            cluster.wait_moved(owner)
    finally:
        cluster.lab.exec("sw", ["nft", "delete", "table", "bridge", "antispoof"])
