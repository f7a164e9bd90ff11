"""README, tutorial, recipes, "Before production" and the upgrade, followed in one cluster.

The recipe for a second network needs other cables: `tests/lab/test_replies.py` follows it.
So does the one for a fabric, which `tests/lab/test_fabric.py` follows.
"""

import json
import os
import subprocess
import sys

import pytest
from tests.nodes.conftest import TAG, running_nodes, wait_installed
from tests.support.cluster import wait_until
from tests.support.examples import Reader
from tests.support.manual import REPOSITORY, Administrator, documented, start_router

from ferrolb.sandbox.lab import holding

pytestmark = pytest.mark.alone

SYSTEM = "-n=metallb-system"
NODES = ("n1", "n2", "n3")
ON_LAYER_2, ROUTED = "192.168.100.5", "198.51.100.1"

_BACKEND = f"--image=localhost/backend:1 --overrides='{json.dumps({'spec': {'nodeName': 'n1'}})}'"
SERVERS = {
    "--image=nginx --port=80": f"{_BACKEND} --port=80 -- 80",
    "--image=axllent/mailpit --port=1025": f"{_BACKEND} --port=1025 -- 1025",
}
IPV6_NEIGHBOURS = """\
router bgp 64513
 neighbor nodes6 peer-group
 neighbor nodes6 remote-as 64512
 neighbor nodes6 bfd
 bgp listen range fd00:99::/64 peer-group nodes6
 address-family ipv6 unicast
  neighbor nodes6 activate
  neighbor nodes6 prefix-list services6 in
 exit-address-family
exit
ipv6 prefix-list services6 seq 10 permit 2001:db8:2::/64 le 128
"""


@pytest.fixture
def nodes(tmp_path_factory):
    """Empty nodes that have pulled two builds, `first` and `next`."""
    with running_nodes(tmp_path_factory.mktemp("manual"), has_strict_admission=True) as cluster:
        names = (f"localhost/ferrolb:{TAG}", f"{REPOSITORY}:first", f"{REPOSITORY}:next")
        for node in NODES:
            done = cluster.lab.exec(node, ["ctr", "-n=k8s.io", "images", "tag", *names])
            assert done.returncode == 0, done.stderr
        yield cluster


def follow_pages(cluster):
    start_router("FRR", cluster.lab, IPV6_NEIGHBOURS)
    reader = Reader(cluster, cluster.lab, SERVERS)
    reader.follow("README.md", skip=["FerroLB"])
    # This pool is outside the nodes' subnet, so it has a remark until a client has asked for it.
    # The README's client may have learned the address from its announcement.
    cluster.lab.exec("client", ["ip", "neighbour", "flush", "all"])
    reader.follow("docs/tutorial.md", skip=["Install", "Run a web server"])
    reader.follow_until("docs/recipes/addresses.md", "Give a Gateway its address")
    reader.follow_until("docs/recipes/layer2.md", "Serve a second network")
    reader.follow_until("docs/recipes/bgp.md", "Give each node its own AS")
    cluster.kubectl("delete", "bgppeer/rack-b", SYSTEM)  # the lab has no such router


def addresses(cluster):
    services = cluster.get("services", "-A")["items"]
    return {one["metadata"]["name"]: one["status"]["loadBalancer"] for one in services}


def configuration(cluster):
    kinds = "ipaddresspools,l2advertisements,bgpadvertisements,bgppeers"
    objects = cluster.get(kinds, SYSTEM)["items"]
    return [(one["metadata"]["annotations"], one["spec"]) for one in objects]


def healthy_node(cluster, name):
    """Return what `explain` says; "" for a fault, such as a session that is not reported yet."""
    command = (sys.executable, "-m", "ferrolb", "explain", "node", name)
    environment = os.environ | cluster.environment
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    return "" if done.returncode else done.stdout


@pytest.mark.parametrize("way", ["Kustomize", pytest.param("Helm", marks=pytest.mark.long)])
def test_settings_and_connections_survive_the_upgrade(way, nodes, tmp_path):
    """The README's reader begins with the manifest, and takes up Kustomize for production."""
    admin = Administrator(nodes, tmp_path)
    prefix = "ferrolb-" if way == "Helm" else ""
    programs = (f"deployment/{prefix}controller", f"daemonset/{prefix}speaker")
    admin.install("Helm" if way == "Helm" else "the manifest")
    wait_installed(nodes, programs)
    follow_pages(nodes)
    admin.paste(*documented("production.md", "The values"))
    before = addresses(nodes), configuration(nodes)

    with (
        holding(nodes.lab, ON_LAYER_2, 10) as on_layer_2,
        holding(nodes.lab, ROUTED, 10, host="router") as routed,
    ):
        admin.add_values("production.md")
        admin.change_setting(way)
        wait_installed(nodes, programs)
        admin.upgrade(way)
        wait_installed(nodes, programs)

    assert (on_layer_2.broken, routed.broken) == (0, 0)
    assert (addresses(nodes), configuration(nodes)) == before
    failback = r"-o=jsonpath={.metadata.annotations.ferrolb\.io/failback}"
    assert nodes.kubectl("get", "l2advertisement/lan", SYSTEM, failback) == "never"
    controller, speaker = (nodes.get(program, SYSTEM) for program in programs)
    assert controller["status"]["readyReplicas"] == 2
    assert speaker["spec"]["template"]["spec"]["containers"][0]["image"] == f"{REPOSITORY}:next"
    wait_until("n1 works, with its failover time", lambda: " 5 s," in healthy_node(nodes, "n1"))
    for address in (ON_LAYER_2, "192.168.100.40", "192.168.100.200"):
        assert nodes.curl(address)
    for address in (ROUTED, "[2001:db8:2::10]"):
        assert nodes.lab.exec("router", ["curl", "-sfm5", f"http://{address}"]).returncode == 0
