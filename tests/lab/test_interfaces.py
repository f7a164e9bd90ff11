"""Nodes whose interfaces other software adds, shares with other nodes, and deletes."""

import random
import re
import shutil
import subprocess
from collections.abc import Iterator

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster
from tests.support.repetitions import variants

from ferrolb.sandbox.lab import Lab, LabOptions

IPS = ("10.99.0.200", "fd00:100::1")
OTHER = {"n1": "n2", "n2": "n1"}
ROUTER_IP, ROUTER_MAC = "10.99.0.100", "00:00:5e:00:01:33"

KEEPALIVED = """
vrrp_instance shared {{
  interface eth0
  virtual_router_id 51
  priority {priority}
  advert_int 30
  use_vmac
  virtual_ipaddress {{
    {ip}/24
  }}
}}
"""
"""Priority 255 is master at once. With rare adverts no busy machine makes the other one master."""

PINGS = """
ping -q -c 1 -W 30 $0 > /dev/null; echo
while [ ! -e /run/enough ]; do ping -q -c 1 -W 10 $0 > /dev/null || echo lost; sleep 0.1; done
"""

PLUG = "ip link add {node}-{name} type veth peer name {name} netns {node}; "
KINDS = {
    "macvlan": "ip -n {node} link add {name} link eth0 type macvlan mode bridge",
    "private macvlan": "ip -n {node} link add {name} link eth0 type macvlan mode private",
    "spare port": PLUG + "ip link set {node}-{name} master br0 up",
    "port to nowhere": PLUG + "ip link set {node}-{name} up",
    "pair": "ip -n {node} link add {name}p up type veth peer {name}",
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(LabOptions(name="interfaces", has_fast_failover=True, nodes=2, root=folder)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        up.apply(
            pool("main", f"{IPS[0]}/30", f"{IPS[1]}/128"),
            advertisement("main"),
            web("web", ipFamilyPolicy="RequireDualStack"),
        )
        up.wait_owner(IPS[0])
        yield up


def web(name: str, **spec: object) -> dict:
    return service(name, selector={"app": "web"}, ports=[{"port": 80, "targetPort": 8080}], **spec)


def run(cluster: LabCluster, host: str, script: str, stdin: str = "") -> str:
    done = cluster.lab.exec(host, ["sh", "-ec", script], stdin=stdin)
    assert done.returncode == 0, done.stderr
    return done.stdout


def plug(cluster: LabCluster, kind: str, node: str, name: str) -> str:
    """Give a node an interface, and return its MAC address."""
    script = KINDS[kind] + "; ip -n {node} link set {name} up; ip -n {node} link show {name}"
    return re.search(r"ether (\S+)", run(cluster, "sw", script.format(node=node, name=name)))[1]


def wait_answer(cluster: LabCluster, sender: str, *ips: str) -> None:
    """The wait is shorter than that of a speaker for an interface that leads nowhere."""
    wait_until(
        f"only {sender} answers",
        lambda: all(cluster.nodes_answering(ip) == {sender} for ip in ips),
        deadline_s=40,
    )


def move_to(cluster: LabCluster, node: str) -> None:
    for name, value in (node, "false"), (OTHER[node], "true"):
        cluster.kubectl("annotate", "--overwrite", "node", name, f"ferrolb.io/maintenance={value}")
    wait_answer(cluster, node, *IPS)


@pytest.mark.rule("L2", "W-20")
@pytest.mark.parametrize("seed", variants(1, long=range(2, 8)))
def test_addresses_move_and_get_one_answer_whatever_interfaces_come_and_go(cluster, seed):
    chance, present = random.Random(seed), set()
    places = [(node, name) for node in OTHER for name in ("x0", "x1")]
    try:
        for owner in [*OTHER] * 3:
            for node, name in chance.choices(places, k=5):
                if (node, name) in present:
                    run(cluster, node, f"ip link delete {name}")
                else:
                    plug(cluster, chance.choice([*KINDS]), node, name)
                present ^= {(node, name)}
            move_to(cluster, owner)
            assert cluster.curl(IPS[0])["pod"].endswith("web-1")
    finally:
        for node, name in present:
            run(cluster, node, f"ip link delete {name}")


def test_a_stand_in_names_the_interface_that_the_owner_answers_through(cluster):
    move_to(cluster, "n1")
    mac = plug(cluster, "macvlan", "n1", "shim")
    try:
        cluster.apply(advertisement("shim", interfaces=["shim"]))
        wait_answer(cluster, mac, IPS[0])
        cluster.lab.fault("stop", "n1")
        try:
            assert wait_until("n2 stands in", lambda: cluster.nodes_answering(IPS[0])) == {mac}
        finally:
            cluster.lab.heal("stop", "n1")
    finally:
        cluster.kubectl("delete", "-n=metallb-system", "l2advertisement/shim")
        run(cluster, "n1", "ip link delete shim")


def test_a_node_whose_kernel_answers_through_a_card_without_address_is_no_foreign_host(cluster):
    """It does with kube-proxy's IPVS mode, unless `strictARP` is set."""
    ip = "10.99.0.203"
    plug(cluster, "port to nowhere", "n2", "eth1")
    run(cluster, "sw", "ip link set n2-eth1 netns n1; ip -n n1 link set n2-eth1 up")
    settings = "sysctl -qw net.ipv4.conf.all.arp_ignore={0} net.ipv4.conf.eth1.arp_ignore={0}"
    run(cluster, "n2", f"ip address add {ip}/32 dev lo; {settings.format(0)}")
    try:
        move_to(cluster, "n1")
        cluster.apply(web("known", loadBalancerIP=ip))
        cluster.wait_status("known", "n1")
    finally:
        cluster.kubectl("delete", "service", "known")
        run(cluster, "n2", f"ip address del {ip}/32 dev lo; {settings.format(1)}; ip link del eth1")


@pytest.mark.skipif(not shutil.which("/usr/sbin/keepalived"), reason="needs keepalived")
def test_keepalived_loses_no_packet_while_its_backup_probes_announces_and_stands_in(cluster):
    for node, priority in ("n2", 255), ("n1", 100):
        files = f"-f /run/{node}.conf -p /run/{node}.pid -r /run/{node}-vrrp.pid"
        text = KEEPALIVED.format(priority=priority, ip=ROUTER_IP)
        run(cluster, node, f"cat > /run/{node}.conf; /usr/sbin/keepalived --vrrp {files}", text)
    wait_until("n1 is backup", lambda: ROUTER_MAC in run(cluster, "n1", "ip link show up"))
    wait_answer(cluster, ROUTER_MAC, ROUTER_IP)
    argv = cluster.lab.enter_argv("client", ["sh", "-c", PINGS, ROUTER_IP])
    with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as pings:
        try:
            pings.stdout.readline()
            move_to(cluster, "n1")
            cluster.apply(web("new"))
            wait_answer(cluster, "n1", cluster.wait_address("new"))
            move_to(cluster, "n2")
            cluster.lab.fault("stop", "n2")
            wait_answer(cluster, "n2", *IPS)
            cluster.lab.heal("stop", "n2")
        finally:
            run(cluster, "client", "touch /run/enough")
        assert pings.stdout.read() == ""
