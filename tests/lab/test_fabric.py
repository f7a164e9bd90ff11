"""The recipe for a fabric with an AS for each node, between two FRR routers."""

import json
import shlex
import statistics
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml
from tests.support.cluster import wait_until
from tests.support.examples import Reader, blocks
from tests.support.installers import CHART, Helm, helm_path
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import HAS_ROUTER, RoutedCluster, web
from tests.support.routing import peer_object

from ferrolb.sandbox.lab import Lab

pytestmark = pytest.mark.skipif(not HAS_ROUTER, reason="needs root and frr")

RECIPES = "docs/recipes/bgp.md"
SYSTEM = "-n=metallb-system"
SHOP = "198.51.100.1"
BFD_INTERVAL_S = 0.3
NODES = {"n1": "router", "n2": "router", "n3": "rogue", "n4": "router"}
"""Each node's router. The lab's spare host is that of rack b."""
RACK_B = {"65100": "65200", "10.99.0.2": "10.99.0.9", "10.255.1.": "10.255.2."}

_UNTIL_UNROUTED = """
import subprocess, sys, time
while sys.argv[2].encode() in subprocess.check_output(["ip", "route", "show", sys.argv[1]]).split():
    time.sleep(0.01)
print(time.monotonic())
"""


def text_below(heading):
    (text,) = (one.text for one in blocks(RECIPES) if one.heading == heading)
    return text


def loopback(node):
    return f"10.255.{1 if NODES[node] == 'router' else 2}.{node[1]}"


def run(lab, host, script, stdin=""):
    done = lab.exec(host, ["sh", "-ec", script], stdin=stdin)
    assert done.returncode == 0, done.stderr or done.stdout
    return done.stdout


def vtysh(lab, host, command):
    return json.loads(run(lab, host, f"vtysh -N {host} -c {shlex.quote(command)}"))


def start_frr(lab, host, config):
    folder = f"/run/frr/{host}"
    run(lab, host, f"install -d -o frr -g frr /run/frr {folder}; cat > {folder}/conf", config)
    run(lab, host, "sysctl -q net.ipv4.fib_multipath_hash_policy=1")
    for daemon in ("zebra", "bfdd", "bgpd"):
        flags = f"-d -P 0 -N {host} -f {folder}/conf"
        run(lab, host, f"/usr/lib/frr/{daemon} {flags} >{folder}/{daemon}.out 2>&1")


def plug_in(lab, node):
    run(lab, node, f"ip address add {loopback(node)}/32 dev lo")
    run(lab, NODES[node], f"ip route add {loopback(node)} via 10.99.0.1{node[1]}")


def wait_for_bfd(lab, node):
    def is_up():
        peers = vtysh(lab, NODES[node], "show bfd peers json")
        own = [one for one in peers if (one["peer"], one["status"]) == (loopback(node), "up")]
        return own and own[0]["remote-transmit-interval"] == BFD_INTERVAL_S * 1000

    wait_until(f"BFD with {node} is up", is_up)


def pod_reached(lab, host, ip):
    done = lab.exec(host, ["curl", "-sS", "-m", "1", f"http://{ip}/"])
    return json.loads(done.stdout)["pod"] if done.returncode == 0 else None


@pytest.fixture(scope="module")
def fabric(tmp_path_factory):
    """A lab in which a reader has followed the recipe, except for adding a node."""
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="fabric", nodes=4, root=folder)) as lab:
        cluster = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        for node in ("n1", "n2", "n3"):
            plug_in(lab, node)
        config = text_below("A rack's router")
        start_frr(lab, "router", config)
        for of_a, of_b in RACK_B.items():
            config = config.replace(of_a, of_b)
        start_frr(lab, "rogue", config)
        (values := folder / "values.yaml").write_text(text_below("The values"))
        # the lab has the definitions, and runs the programs
        parts = "--set=crds.enabled=false,controller.enabled=false,speaker.enabled=false"
        Helm(kubeconfig=lab.kubeconfig)("install", "ferrolb", CHART, parts)
        instead = {
            "helm ": f"{helm_path(4)} ",
            "dist/ferrolb-chart": str(CHART),
            "values.yaml": f"{values} {parts}",
            "ferrolb explain": f"{sys.executable} -m ferrolb explain",
        }
        reader = Reader(cluster, lab, instead)
        reader.follow_section(RECIPES, "Label the nodes")
        yield cluster, reader


def add_node(cluster, reader):
    if "rack" not in cluster.get("node", "n4")["metadata"]["labels"]:
        plug_in(cluster.lab, "n4")
        reader.follow_section(RECIPES, "Add a node")


def outage_s(lab, node):
    """Cut a node's cable; return for how long its router goes on sending traffic to it."""
    next_hop = f"10.99.0.1{node[1]}"
    wait_until("it has a route", lambda: next_hop in run(lab, "router", f"ip route show {SHOP}"))
    wait_for_bfd(lab, node)
    argv = [sys.executable, "-ISc", _UNTIL_UNROUTED, SHOP, next_hop]
    with ThreadPoolExecutor() as pool:
        watching = pool.submit(lab.exec, "router", argv)
        cut_at = lab.fault("port-down", node).at
        seconds = float(watching.result().stdout) - cut_at
    lab.heal("port-down", node)
    return seconds


def test_a_new_node_gets_traffic_without_a_new_object(fabric):
    cluster, reader = fabric
    lab = cluster.lab
    assert wait_until("rack b is served", lambda: pod_reached(lab, "rogue", SHOP)) == "shop"
    peers = cluster.get("bgppeers", SYSTEM)["items"]
    lab.add_pod("new", "n4", labels={"app": "web"})
    cluster.apply(web("local", externalTrafficPolicy="Local"))
    ip = cluster.address("local")
    add_node(cluster, reader)
    assert wait_until("n4 gets traffic", lambda: pod_reached(lab, "router", ip)) == "new"
    assert cluster.get("bgppeers", SYSTEM)["items"] == peers
    for node, router in NODES.items():
        neighbor = vtysh(lab, router, "show bgp neighbors json")[loopback(node)]
        assert neighbor["remoteAs"] == 4200000000 + int(node[1])
        wait_for_bfd(lab, node)


@pytest.mark.long
@pytest.mark.alone
def test_a_death_costs_no_more_than_with_a_peer_for_each_node(fabric):
    cluster, reader = fabric
    add_node(cluster, reader)
    victims = ("n1", "n2", "n4") * 2
    shared = [outage_s(cluster.lab, node) for node in victims]
    rack = yaml.safe_load(text_below("The values"))["peers"][0]
    cluster.kubectl("delete", "bgppeer/rack-a", SYSTEM)
    for node in set(victims):
        own = {
            "myASN": 4200000000 + int(node[1]),
            "sourceAddress": loopback(node),
            "nodeSelectors": [{"matchLabels": {"kubernetes.io/hostname": node}}],
            **{name: rack[name] for name in ("peerASN", "ebgpMultiHop", "bfdProfile")},
        }
        cluster.apply(peer_object(node, rack["peerAddress"], **own))
    separate = [outage_s(cluster.lab, node) for node in victims]
    # the cut falls anywhere between two BFD packets
    assert statistics.median(shared) < statistics.median(separate) + BFD_INTERVAL_S
