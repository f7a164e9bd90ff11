"""By default, open TCP connections survive moves, and new ones avoid a dead node's Pods."""

import json
import re
import shlex
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from ipaddress import ip_address
from pathlib import Path

import pytest
from tests.support import lab_strays
from tests.support.api_server import Kind, wanted_kind
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import HAS_ROUTER, ROUTER, RoutedCluster, web
from tests.support.routing import bgp_ad, peer_object

from ferrolb.decisions.config import ConnectionFacts, read_facts
from ferrolb.decisions.connections import HOP_NETWORKS
from ferrolb.sandbox.lab import Lab, holding

NODES = ("n1", "n2", "n3")
SHARED = ("192.168.100.1", "fd00:100::1")
LOCAL = ("192.168.100.2", "fd00:100::2")
ROUTED = ("198.51.100.3", "fd00:200::3")
IPS = (*SHARED, *LOCAL)
HELD = 5

COUNTERS = """
table inet test
delete table inet test
table inet test { chain arriving { type filter hook prerouting priority -150
  tcp sport 1000-1023 counter
  icmp mtu 1400 ct state related counter
  icmpv6 mtu 1400 ct state related counter
}
}
"""
"""The strays' ports are below 1024: a masqueraded connection can get any higher one."""

SPEAKER = """
test -e "$0/powerless-$METALLB_NODE_NAME" && set -- setpriv --bounding-set=-net_admin "$@"
test -e "$0/asked-$METALLB_NODE_NAME" && set -- "$@" --keep-connections
test -e "$0/by-ipv6" && set -- "$@" "--ml-bindaddr=fd00:99::1${METALLB_NODE_NAME#n}"
script="$0/kernel-$METALLB_NODE_NAME"
test -e "$script" && { python=$1; shift 3; set -- "$python" "$script" "$@"; }
exec "$@"
"""

SMALL_KERNEL = """
import runpy
from ferrolb.platform.net import nftables
nftables.duplicate = nftables.reset = lambda: nftables._expression("missing")
runpy.run_module("ferrolb", run_name="__main__")
"""
"""A speaker whose kernel refuses `dup`, as on Talos, and `reject`, as before Linux 5.9."""

GOSSIP_ONLY = """
table inet host { chain in { type filter hook input priority 0
  iifname eth0 udp dport != 7946 ct state new drop
}
}
"""

SOURCE_FILTER = """
table netdev guard { chain n3 { type filter hook ingress device p-n3 priority 0
  ip saddr { 10.99.0.1, 192.168.100.0/24 } tcp flags & syn == 0 drop
  ip6 saddr { fd00:99::1, fd00:100::/64 } tcp flags & syn == 0 drop
}
}
"""

NEW_FLOWS = """
import socket, sys
for ip in sys.argv[1:] * 45:
    flow = socket.socket(socket.getaddrinfo(ip, 53)[0][0], socket.SOCK_DGRAM)
    flow.settimeout(0.5)
    flow.connect((ip, 53))
    flow.send(b"?")
    try:
        print(flow.recv(999))
    except TimeoutError:
        pass
"""

SECOND_SEGMENT = """
ip link add br1 up type bridge
for pair in client:1 n1:11 n2:12 n3:13; do host=${pair%:*}
  ip link add q-$host up master br1 type veth peer name eth1 netns $host
  ip -n $host address add 192.0.2.${pair#*:}/24 dev eth1
  ip -n $host link set eth1 up
  ip netns exec $host sysctl net.ipv4.conf.eth0.rp_filter=1
done
ip -n client route add 203.0.113.7 dev eth1
"""


def hop_of(node):
    return str(HOP_NETWORKS[4][int(ip_address(node.ipv4)) % 2**28])


class Cluster(RoutedCluster):
    """Each node has a Pod. The addresses of layer 2 are on the node that is preferred."""

    def add_service(self, name, ips, **spec):
        chosen = {"metallb.io/address-pool": name}
        self.apply(
            pool(name, f"{ips[0]}/32", f"{ips[1]}/128"),
            web(name, annotations=chosen, ipFamilyPolicy="RequireDualStack", **spec),
        )

    def move_to(self, node):
        preference = {"matchLabels": {"kubernetes.io/hostname": node}}
        preferred = [{"weight": 100, "preference": preference}]
        pools = ["shared", "local", "near", "far"]
        self.apply(advertisement("main", ipAddressPools=pools, preferredNodeSelectors=preferred))
        # The former node's repeated announcements can pull the client back until it has withdrawn.
        for other in set(NODES) - {node}:
            wait_until(f"{other} has withdrawn", lambda other=other: not self.announces(other))
        self.wait_announcer(node)

    def announces(self, node):
        return bool(re.search(r'metallb_speaker_announced\{.*"layer2"', self.metrics(node)))

    def wait_announcer(self, *nodes):
        """Wait until one of these nodes has each address, and the client knows it."""
        macs = {one.mac for one in self.lab.status().nodes if one.name in nodes}

        def has_moved():
            known = json.loads(self.on("client", "ip", "-j", "neighbour"))
            ways = {one["dst"]: one.get("lladdr") for one in known}
            return all(ways.get(ip) in macs for ip in IPS)

        wait_until(f"the client sends to {nodes}", has_moved)

    def on(self, host, *argv, stdin=""):
        done = self.lab.exec(host, argv, stdin=stdin)
        assert done.returncode == 0, done.stderr
        return done.stdout

    @contextmanager
    def unbroken(self, ips=IPS, count=HELD, **patience):
        with ExitStack() as stack:
            held = {ip: stack.enter_context(holding(self.lab, ip, count, **patience)) for ip in ips}
            yield
        assert {ip: one.broken for ip, one in held.items()} == dict.fromkeys(ips, 0)

    @contextmanager
    def maintenance(self, node):
        self.kubectl("annotate", "node", node, "ferrolb.io/maintenance=true")
        try:
            yield
        finally:
            self.kubectl("annotate", "node", node, "ferrolb.io/maintenance-")

    @contextmanager
    def few_ports(self):
        """Give the client six ports, free again at once. Of an odd range Linux may skip one."""
        names = ("net.ipv4.ip_local_port_range", "net.ipv4.tcp_max_tw_buckets")
        before = self.on("client", "sysctl", *names)
        self.on("client", "sysctl", f"{names[0]}=20000 20005", f"{names[1]}=0")
        try:
            yield
        finally:
            self.on("client", "sysctl", "-p-", stdin=before)

    def restart(self, node):
        """Restart a speaker as a rolling update does."""
        self.lab.fault("restart", node)
        argv = ["curl", "-sf", "http://127.0.0.1:17472/readyz"]
        wait_until(f"{node} is ready", lambda: self.lab.exec(node, argv).returncode == 0)

    def ask(self, *words):
        argv = [sys.executable, "-m", "ferrolb", *words, f"--kubeconfig={self.kubeconfig}"]
        return subprocess.run(argv, capture_output=True, text=True, check=False).stdout

    def state(self, node):
        return self.get("configurationstate", f"speaker-{node}", "-n=metallb-system")

    def facts(self, node):
        found = read_facts(self.state(node))
        return (found and found.connections) or ConnectionFacts()

    def drained(self, node):
        conditions = {one["type"]: one for one in self.state(node)["status"]["conditions"]}
        return conditions["ferrolb.io/drained"]["status"], conditions["ferrolb.io/drained"][
            "reason"
        ]

    def wait_carried(self, node, count):
        line = f"ferrolb_connections_carried {count}.0"
        argv = ["curl", "-s", "http://127.0.0.1:9120/metrics"]
        wait_until(f"{node} carries {count}", lambda: line in self.lab.exec(node, argv).stdout)

    def passes_to(self, node):
        """Return the nodes in a node's IPv4 rules."""
        table = self.lab.exec(node, ["nft", "list table ip ferrolb"]).stdout
        rules = "".join(re.findall(r"map (?:first|onward)-node \{[^}]*", table))
        return {one.name for one in self.lab.status().nodes if f": {hop_of(one)}" in rules}

    def hops(self, node, ips):
        """Return the nodes to which a node's rules pass packets for an IPv4 and an IPv6 address."""
        rules = self.on(node, "nft", "list", "ruleset")
        four, six = (re.findall(rf"{re.escape(ip)} [^,:}}]*: ([\w.:]+)", rules) for ip in ips)
        nodes = self.lab.status().nodes if len({*four}) == len({*six}) else ()
        return {other.name for other in nodes if hop_of(other) in four}

    def serves(self, node, ips):
        """Return whether the service proxy of a node has rules for these addresses."""
        rules = self.on(node, "nft", "list", "ruleset")
        return all(f"{ip} . tcp . 80 : goto" in rules for ip in ips)

    def send(self, kind, ip, number):
        script = str(Path(lab_strays.__file__))
        return self.on("client", sys.executable, "-IS", script, kind, ip, str(number))

    def reset_counters(self):
        for node in NODES:
            self.on(node, "nft", "-f", "-", stdin=COUNTERS)

    def counters(self, node):
        """Return the stray segments that arrived, and by family the errors of known connections."""
        listed = self.on(node, "nft", "list", "table", "inet", "test")
        return [int(one) for one in re.findall(r"packets (\d+)", listed)]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    command = ("sh", "-c", SPEAKER, str(folder), sys.executable, "-m", "ferrolb", "speaker")
    options = lab_options(name="keep", root=folder, speaker_command=command)
    with Lab.up(options) as lab:
        up = Cluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        for node in NODES:
            lab.add_pod(f"web-{node}", node, labels={"app": "web"})
        up.add_service("shared", SHARED)
        up.add_service("local", LOCAL, externalTrafficPolicy="Local")
        up.apply(advertisement("main", ipAddressPools=["shared", "local"]))
        up.wait_members()
        # Linux drops an entry that is unused for a minute, and no announcement adds it again.
        for family in ("ipv4", "ipv6"):
            up.on("client", "sysctl", f"net.{family}.neigh.eth0.gc_stale_time=3600")
        for ip in IPS:
            up.curl(ip)
        yield up


def test_connections_survive_maintenance_and_the_return(cluster):
    cluster.move_to("n1")
    with ExitStack() as stack:
        stack.enter_context(cluster.unbroken())
        with cluster.maintenance("n1"):
            cluster.wait_announcer("n2", "n3")
            stack.enter_context(cluster.unbroken())
        cluster.wait_announcer("n1")


def test_connections_survive_two_moves_and_restarts_until_their_node_is_drained(cluster):
    cluster.move_to("n3")
    wait_until("n3 announces", lambda: cluster.drained("n3") == ("False", "Announcing"))
    with cluster.unbroken():
        cluster.move_to("n2")
        with cluster.unbroken():
            cluster.move_to("n1")
            for node in NODES:
                cluster.restart(node)
                cluster.wait_carried(node, 0 if node == "n1" else HELD * len(IPS))
            wait_until("n3 carries", lambda: cluster.drained("n3") == ("False", "Carrying"))
            assert read_facts(cluster.state("n3")).connections.carried == HELD * len(IPS)
            carried = f"{HELD * len(IPS)} connections on n3"
            assert carried in cluster.ask("explain", "node", "n3")
            assert carried in cluster.ask("status", "-owide")
    where = ("configurationstate/speaker-n2", "configurationstate/speaker-n3", "-n=metallb-system")
    cluster.kubectl("wait", "--for=condition=ferrolb.io/drained", "--timeout=20s", *where)
    wait_until("the owner passes nothing on", lambda: not cluster.passes_to("n1"))


def test_an_ended_connection_does_not_hide_a_later_one_with_its_port(cluster):
    def is_known(ip):
        argv = ("conntrack", "-L", f"--family=ipv{6 if ':' in ip else 4}", f"--orig-dst={ip}")
        return bool(re.search(r"sport=2000\d dport=80 ", cluster.on("n1", *argv)))

    cluster.move_to("n1")
    with cluster.few_ports():
        with cluster.unbroken():
            pass
        assert all(map(is_known, IPS))
        cluster.move_to("n2")
        with cluster.unbroken():
            wait_until("n1 forgets", lambda: not any(map(is_known, IPS)))
            cluster.move_to("n1")


def test_the_commands_of_a_planned_drain_end_when_the_node_is_drained(cluster):
    cluster.move_to("n2")
    wait_until("n2 announces", lambda: cluster.drained("n2") == ("False", "Announcing"))
    cluster.curl(LOCAL[0])
    wait_until("n2 has seen its rules work", lambda: cluster.facts("n2").has_seen_traffic)
    plan = json.loads(cluster.ask("plan", "--drain=n2", "-ojson"))
    assert {one["connections"] for one in plan["changes"]} == {"kept"}
    *commands, _undo = plan["do"]
    try:
        for line in commands:
            cluster.kubectl(*shlex.split(line)[1:])
        assert cluster.drained("n2") == ("True", "Drained")
    finally:
        cluster.kubectl("annotate", "node", "n2", "ferrolb.io/maintenance-")


def test_strays_visit_each_carrier_once_and_errors_find_their_connection(cluster):
    cluster.move_to("n3")
    with cluster.unbroken():
        ports = {
            ip: cluster.on("client", "ss", "-Htn", "dst", f"[{ip}]").split()[3].rpartition(":")[2]
            for ip in LOCAL
        }
        cluster.move_to("n2")
        with cluster.unbroken():
            cluster.move_to("n1")
            cluster.reset_counters()
            assert [cluster.send("acks", ip, 10) for ip in IPS] == ["10"] * len(IPS)
            for ip, port in ports.items():
                cluster.send("too-big", ip, port)
            counted = {node: cluster.counters(node) for node in NODES}
    assert counted == {"n1": [40, 0, 0], "n2": [40, 0, 0], "n3": [40, 1, 1]}


def test_a_dead_node_leaves_the_rules_and_hides_no_other_carrier(cluster):
    cluster.move_to("n3")
    # n3's connections pause until the silent node is dropped
    with ExitStack() as healing, cluster.unbroken(LOCAL, answer_s=55):
        cluster.move_to("n2")
        with holding(cluster.lab, LOCAL[0], HELD) as lost:
            cluster.move_to("n1")
            assert cluster.passes_to("n1") == {"n2"}
            cluster.lab.fault("black-hole", "n2")
            healing.callback(cluster.lab.heal, "black-hole", "n2")
            wait_until("n1 skips n2", lambda: cluster.passes_to("n1") == {"n3"})
    cluster.wait_members()
    assert lost.broken == HELD


@pytest.mark.skipif(not HAS_ROUTER, reason="needs frr, and root")
def test_connections_survive_when_a_router_spreads_them_anew(cluster):
    def wait_ways(count):
        def ways(ip):
            return cluster.on_router("ip", "-6" if ":" in ip else "-4", "route", "show", ip)

        wait_until(f"{count} ways", lambda: all(ways(ip).count("via") == count for ip in ROUTED))

    cluster.start_router()
    hashing = (f"net.ipv{version}.fib_multipath_hash_policy=1" for version in (4, 6))
    cluster.on_router("sysctl", "-w", *hashing)
    for ip, router in zip(ROUTED, (ROUTER, "fd00:99::2"), strict=True):
        cluster.on("client", "ip", "route", "add", ip, "via", router)
        name = "six" if ":" in ip else "four"
        cluster.apply(peer_object(name, router, myASN=64513, peerASN=64512))
    cluster.apply(bgp_ad(ipAddressPools=["routed"]))
    cluster.add_service("routed", ROUTED, externalTrafficPolicy="Local")
    wait_ways(3)
    for node in NODES:  # a real kube-proxy may lag behind the routes
        wait_until("the proxy serves", lambda n=node: cluster.serves(n, ROUTED))
    chain = {"n1": {"n2"}, "n2": {"n1", "n3"}, "n3": {"n1"}}
    wait_until(
        "the nodes have heard of the new carriers",
        lambda: {node: cluster.hops(node, ROUTED) for node in NODES} == chain,
    )
    with ExitStack() as stack:
        stack.enter_context(cluster.unbroken(ROUTED, 30))
        with cluster.maintenance("n2"):
            wait_ways(2)
            stack.enter_context(cluster.unbroken(ROUTED, 30))
        wait_ways(3)


def test_the_rules_hold_nothing_that_does_not_expire(cluster):
    cluster.move_to("n1")
    wait_until("n2 has rules", lambda: "n1" in cluster.passes_to("n2"))
    for family in ("ip", "ip6"):
        listed = json.loads(cluster.on("n2", "nft", "-j", "list", "table", family, "ferrolb"))
        sets = [one[kind] for one in listed["nftables"] for kind in ("set", "map") if kind in one]
        assert {one["timeout"] for one in sets} == {195}
        (addresses,) = (one["elem"] for one in sets if one["name"] == "addresses")
        assert all(0 < one["elem"]["expires"] <= 195 for one in addresses)


@pytest.mark.parametrize(
    ("interface", "words"),
    [("kube-ipvs0", "IPVS"), ("ovn-k8s-mp0", "OVN"), ("cilium_host", "eBPF")],
)
def test_an_unsupported_proxy_is_an_obstacle_while_it_is_there(cluster, interface, words):
    """Only the interface that each of them creates is real."""
    cluster.move_to("n2")
    wait_until("n1 has rules", lambda: "n2" in cluster.passes_to("n1"))
    cluster.on("n2", "ip", "link", "add", interface, "type", "bridge")
    try:
        if interface == "cilium_host" and wanted_kind() is Kind.REAL:  # Cilium beside kube-proxy
            words = "Cilium"
        wait_until("n2 says why", lambda: words in cluster.facts("n2").obstacle)
        wait_until("n1 passes nothing to it", lambda: "n2" not in cluster.passes_to("n1"))
        assert "ferrolb0" not in cluster.on("n2", "ip", "link")
        assert cluster.curl(LOCAL[0])["pod"] == "web-n2"
    finally:
        cluster.on("n2", "ip", "link", "delete", interface)
    wait_until("n1 has rules again", lambda: "n2" in cluster.passes_to("n1"))


def test_rules_that_another_program_removes_come_back(cluster):
    cluster.move_to("n1")
    with cluster.unbroken():
        for _ in range(4):  # a change of the carriers restores them too, but not so often
            cluster.on("n2", "nft", "delete table ip ferrolb; flush table ip6 ferrolb")
            wait_until(
                "both tables are back",
                lambda: cluster.on("n2", "nft", "list", "ruleset").count("goto passed") == 2,
                deadline_s=20,  # the routine renewal comes after a minute
            )
        cluster.move_to("n2")


def test_the_network_sees_an_address_only_at_its_owner_even_behind_a_firewall(cluster):
    cluster.move_to("n3")
    for node in NODES:
        cluster.on(node, "nft", "-f", "-", stdin=GOSSIP_ONLY)
    with cluster.unbroken():
        cluster.move_to("n1")
        wait_until(
            "n3 uses the tunnel", lambda: "back-node" in cluster.on("n3", "nft", "list ruleset")
        )
        cluster.on("sw", "nft", "-f", "-", stdin=SOURCE_FILTER)
    cluster.on("sw", "nft", "delete table netdev guard")
    for node in NODES:
        cluster.on(node, "nft", "delete table inet host")


def test_new_connections_avoid_the_pods_of_a_dead_node(cluster):
    def steers():
        return cluster.on("n1", "nft", "list", "tables").count("ferrolb-steering") == 2

    cluster.move_to("n1")
    with ExitStack() as healing:
        flows = ("192.168.100.53", "fd00:100::53")
        ports = [{"port": 53, "targetPort": 8080, "protocol": "UDP"}]
        spec = {"ports": ports, "selector": {"app": "web"}, "ipFamilyPolicy": "RequireDualStack"}
        cluster.apply(
            pool("near", f"{flows[0]}/32", f"{flows[1]}/128"),
            service("flows", annotations={"metallb.io/address-pool": "near"}, **spec),
        )
        healing.callback(cluster.kubectl, "delete", "service", "flows")
        for ip in flows:
            wait_until("n1 has it", lambda ip=ip: cluster.nodes_answering(ip) == {"n1"})
        cluster.lab.fault("black-hole", "n3")
        healing.callback(cluster.lab.heal, "black-hole", "n3")
        wait_until("n1 steers", steers)
        urls = [f"http://{SHARED[0]}/", f"http://[{SHARED[1]}]/"] * 45
        curl = (
            "curl",
            "-sZ",
            "--parallel-immediate",
            "-HConnection:close",
            "--connect-timeout",
            "9",
        )
        answers = cluster.on("client", *curl, "-w", " took %{time_connect} ", *urls)
        assert len(re.findall(r"web-n[12]", answers)) == len(urls)
        # If the packets were only dropped, a third would wait a second for their retransmission.
        assert len(re.findall(r" took [1-9]", answers)) < len(urls) / 6
        answers = cluster.on("client", sys.executable, "-ISc", NEW_FLOWS, *flows)
        assert len(re.findall(r"web-n[12]", answers)) > 90 * 5 / 6
        counted = r"ferrolb_connections_redirected_total [1-9]"
        wait_until("n1 has counted them", lambda: re.search(counted, cluster.metrics("n1")))
    wait_until("n1 steers no more", lambda: "ferrolb-o" not in cluster.on("n1", "ip", "link"))
    cluster.wait_members()


def test_clients_on_a_second_segment_are_served_also_with_a_small_kernel(cluster):
    ips = ("192.0.2.100", "203.0.113.7")
    cluster.move_to("n1")
    cluster.on("sw", "sh", "-ec", SECOND_SEGMENT)
    cluster.add_service("near", (ips[0], "fd00:100::3"), externalTrafficPolicy="Local")
    cluster.add_service("far", (ips[1], "fd00:100::4"), externalTrafficPolicy="Local")
    (cluster.folder / "kernel-n2").write_text(SMALL_KERNEL)
    cluster.restart("n2")
    assert "@first-hop0" in cluster.on("n2", "nft", "list", "ruleset")
    for ip in ips:
        cluster.curl(ip)
    for node in ("n2", "n3"):
        wait_until("it has rules", lambda n=node: ips[1] in cluster.on(n, "nft", "list ruleset"))
    for node in ("n2", "n3"):
        with cluster.unbroken((*ips, *LOCAL)):
            cluster.move_to(node)


def test_connections_survive_between_nodes_that_gossip_by_ipv6(cluster):
    (cluster.folder / "by-ipv6").touch()
    for node in cluster.lab.status().nodes:
        status = json.dumps({"status": {"podIP": node.ipv6, "podIPs": [{"ip": node.ipv6}]}})
        pod = (f"pod/speaker-{node.name}", "-n=metallb-system", "--subresource=status")
        cluster.kubectl("patch", *pod, "--type=merge", "-p", status)
    for node in NODES:
        cluster.restart(node)
    cluster.wait_members()
    cluster.move_to("n1")
    wait_until("probes pass", lambda: "are kept when" in cluster.ask("status"))
    assert "ferrolb1" in cluster.on("n1", "ip", "link")
    with cluster.unbroken():
        cluster.move_to("n3")


def test_a_speaker_without_the_capability_says_so_and_announces(cluster):
    earlier = len(cluster.lab.log("speaker-n1"))
    (cluster.folder / "powerless-n3").touch()
    cluster.restart("n3")
    cluster.move_to("n3")
    assert cluster.curl(LOCAL[0])["pod"] == "web-n3"
    wait_until("status says why", lambda: "NET_ADMIN" in cluster.ask("status"))
    assert not re.search(r'"warn".*NET_ADMIN', cluster.lab.log("speaker-n3"))
    (cluster.folder / "asked-n3").touch()
    cluster.restart("n3")
    wait_until("n3 says why", lambda: "NET_ADMIN" in cluster.facts("n3").obstacle)
    assert len(re.findall(r'"warn".*NET_ADMIN', cluster.lab.log("speaker-n3"))) == 1
    told = cluster.lab.log("speaker-n1")[earlier:]
    assert told.count("their speakers do not keep connections") == 1
