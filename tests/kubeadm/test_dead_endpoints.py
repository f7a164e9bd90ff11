"""What `--drop-dead-endpoints` saves when the dead node also ran a part of the control plane.

Steering is off, as under other proxies: it would save this client's connections without any mark.
"""

import os
from itertools import islice

import pytest
from tests.kubeadm.cluster import ipv4, machines, say
from tests.kubeadm.manual import Administrator
from tests.nodes import deaths
from tests.nodes.conftest import wait_installed

from ferrolb.sandbox.envtest import find_binaries

pytestmark = pytest.mark.alone

WATCH_S = 100
"""A new controller manager begins a Node's 50 s again."""
NODES = ("n1", "n2", "n3")
IPS = dict(zip(("kept", "dropped"), islice(deaths.addresses_of("n1", NODES), 2), strict=True))
URLS = [f"http://{ip}/" for ip in IPS.values()]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with machines(tmp_path_factory.mktemp("dead"), find_binaries(os.environ), nodes=3) as cluster:
        administrator = Administrator(cluster)
        administrator.build_control_plane()
        administrator.install()
        deaths.opt_in(cluster, leader="n1", standby="n2", steers=False)
        cluster.apply(
            *deaths.configuration(),
            *map(deaths.on_each_node, IPS),
            deaths.exposed("kept", IPS["kept"]),
            deaths.exposed("dropped", IPS["dropped"], labels=deaths.LABEL),
        )
        yield cluster


def managers_leader(cluster):
    lease = cluster.get("lease/kube-controller-manager", "-n=kube-system")
    return lease["spec"]["holderIdentity"].partition("_")[0]


def server_of_our_pods(cluster):
    """Restart our Pods while only one API server is open to them; return its node."""
    chosen = max(set(NODES) - {managers_leader(cluster)})
    chains = "".join(
        f"add chain ip pinned {hook} {{ type nat hook {hook} priority -150; }}; add rule ip pinned "
        f"{hook} ip daddr 10.96.0.1 tcp dport 443 dnat to {ipv4(chosen)}:6443; "
        for hook in ("prerouting", "output")
    )
    for node in NODES:
        cluster.on(node, f"nft 'add table ip pinned; {chains}'")
    cluster.kubectl("delete", "pods", "--all", "-n=metallb-system")
    wait_installed(cluster)
    deaths.wait_served(cluster, URLS)
    for node in NODES:
        cluster.on(node, "nft delete table ip pinned")
    return chosen


@pytest.mark.parametrize("choose", [server_of_our_pods, managers_leader])
def test_clients_recover_sooner_than_by_kubernetes_alone(cluster, choose):
    cluster.wait_whole()
    deaths.wait_served(cluster, URLS)
    node = choose(cluster)
    kept, dropped = deaths.lose_power(cluster, node, URLS, seconds=WATCH_S).values()
    cluster.lab.heal("power-off", node)
    say(f"{choose.__name__} {node} dies: {dropped}; without the label {kept}")
    assert dropped.failed < kept.failed / 2
