"""Nodes with a second card, and nodes that return: judged by a client's requests."""

import json
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import ip_address

import pytest
from tests.support.checking import printed
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import SHORT_GRACE, LabCluster
from tests.support.repetitions import IS_LONG

from ferrolb.decisions.announce.reporting import PROXY_WAIT_S
from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Lab, LabOptions

NODES = ("n1", "n2", "n3")
SPARE = "02:fe:00:00:01:0b"

SECOND_SEGMENT = """
ip link add br1 type bridge; ip link set br1 up
for one in client:1 n1:11 n3:13; do host=${one%:*}
  ip link add q-$host type veth peer name eth1 netns $host; ip link set q-$host master br1 up
  ip -n $host address add 198.51.100.${one#*:}/24 dev eth1
  ip -n $host address add fd00:51::${one#*:}/64 dev eth1 nodad
  ip -n $host link set eth1 up
done
ip -n client route add 192.168.100.128/25 dev eth1
ip -n router route add 192.168.100.128/25 via 10.99.0.1
"""
"""n2 is not on it, although it comes before n3 in the election of each address here."""

PROXY = """
import http.server, pathlib, sys, threading
class Proxy(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"\\nkubeproxy_sync_proxy_rules_queued 1\\n")
        if pathlib.Path(sys.argv[1]).exists():
            self.wfile.write(b'kubeproxy_sync_proxy_rules_last_timestamp_seconds{f="4"} 1.7e+09\\n')
for port in 10249, 10256:
    server = http.server.HTTPServer(("127.0.0.1", port), Proxy)
    threading.Thread(target=server.serve_forever, daemon=True).start()
print(flush=True)
sys.stdin.read()
"""
"""Like kube-proxy, it is "healthy" at once; it has written its rules when a file exists."""


def address_from(first: str) -> str:
    """Return the next address for which the nodes' order is that of their names."""
    every = (ip_address(first) + n for n in range(50))
    return str(next(ip for ip in every if elect(ip, NODES, scores={}) == NODES))


ADDRESSES = {
    "subnet": address_from("198.51.100.100"),
    "ipv6": address_from("fd00:51::100"),
    "routed": address_from("192.168.100.130"),
    "named": address_from("198.51.100.200"),
    "first-card": address_from("192.168.100.10"),
}
SECOND_CARD = ("subnet", "ipv6", "routed", "named")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    folder = tmp_path_factory.mktemp("lab")
    options = LabOptions(
        name="cards", has_fast_failover=True, nodes=3, root=folder, speaker_arguments=SHORT_GRACE
    )
    with Lab.up(options) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        run(up, "sw", SECOND_SEGMENT)
        up.wait_members()
        lab.add_pod("web-1", "n3", labels={"app": "web"})
        up.apply(
            pool("main", "198.51.100.100-198.51.100.150", "192.168.100.0/24", "fd00:51::100/120"),
            pool("named", "198.51.100.200-198.51.100.250"),
            advertisement("main", ipAddressPools=["main"]),
            advertisement("named", ipAddressPools=["named"], interfaces=["eth1"]),
            *(
                service(
                    name,
                    annotations={"metallb.io/loadBalancerIPs": ip},
                    selector={"app": "web"},
                    ports=[{"port": 80, "targetPort": 8080}],
                    ipFamilies=["IPv6" if ":" in ip else "IPv4"],
                )
                for name, ip in ADDRESSES.items()
            ),
        )
        served_by(up, "n1", *ADDRESSES)
        yield up


def run(cluster: LabCluster, host: str, script: str) -> str:
    done = cluster.lab.exec(host, ["sh", "-ec", script])
    assert done.returncode == 0, done.stderr
    return done.stdout


def served_by(cluster: LabCluster, node: str, *names: str) -> None:
    """Wait for the statuses, then make a request for each Service."""
    for name in names:
        cluster.wait_status(name, node)
    for name in names:
        assert cluster.curl(ADDRESSES[name])["pod"].endswith("web-1")


def statuses(cluster: LabCluster, *options: str) -> set[str]:
    found = cluster.get("servicel2statuses", "-n=metallb-system", *options)["items"]
    return {one["metadata"]["uid"] for one in found}


def explain(cluster: LabCluster, *words: str) -> str:
    return " ".join(printed(cluster, "explain", *words).split())


@pytest.mark.rule("L2")
def test_addresses_leave_a_card_without_carrier_until_its_cable_is_back(cluster):
    run(cluster, "sw", "ip link set q-n1 down")
    try:
        served_by(cluster, "n3", *SECOND_CARD)
        served_by(cluster, "n1", "first-card")
        before = statuses(cluster)
        cause = 'the interface "eth1" of n1, which served'
        wait_until("explain knows it", lambda: cause in explain(cluster, "default/subnet"))
        time.sleep(2)  # a speaker that disputes a status replaces it after 1 s
        assert statuses(cluster) == before
        past = "the interface of n1 that served the address had failed"
        wait_until("the log has it", lambda: past in explain(cluster, "default/routed", "--at=now"))

        cluster.lab.fault("stop", "n1")
        run(cluster, "n1", "ip address flush dev eth1")  # as network managers do
        cluster.wait_status("first-card", "n2")
        cluster.lab.heal("stop", "n1")
        served_by(cluster, "n1", "first-card")
        served_by(cluster, "n3", *SECOND_CARD)
    finally:
        run(
            cluster,
            "n1",
            "ip link set eth1 down; ip address replace 198.51.100.11/24 dev eth1; "
            "ip address replace fd00:51::11/64 dev eth1 nodad; ip link set eth1 up",
        )
        run(cluster, "sw", "ip link set q-n1 up")
    served_by(cluster, "n1", *SECOND_CARD)


@pytest.mark.rule("L2")
def test_an_address_leaves_the_gossips_card_although_another_card_hears_the_next_node(cluster):
    run(cluster, "client", "ip neighbour flush all")
    served_by(cluster, "n1", "first-card")
    run(cluster, "sw", "ip link add q-n2 type veth peer name eth1 netns n2")
    try:
        run(cluster, "sw", "ip link set q-n2 master br1 up; ip -n n2 link set eth1 up")
        cluster.lab.fault("port-down", "n1")
        served_by(cluster, "n2", "first-card")
    finally:
        cluster.lab.heal("port-down", "n1")
        run(cluster, "sw", "ip link del q-n2")
    cluster.wait_members()
    served_by(cluster, "n1", *ADDRESSES)
    # Its old status may still be there, while it suspects the speaker that has the address.
    wait_until("n1 announces again", lambda: 'service="default/named"' in cluster.metrics("n1"))


def test_the_status_stays_although_the_old_node_never_hears_the_new_one(cluster):
    isolate = "for port in q-n1 q-n3; do bridge link set dev $port isolated {}; done"
    run(cluster, "sw", isolate.format("on"))
    try:
        cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
        served_by(cluster, "n3", "named")
        before = statuses(cluster, "-l=metallb.io/service-name=named")
        time.sleep(3)
        assert statuses(cluster, "-l=metallb.io/service-name=named") == before
    finally:
        run(cluster, "sw", isolate.format("off"))
        cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance-")
    served_by(cluster, "n1", *ADDRESSES)


@pytest.mark.rule("W-20")
def test_a_spare_port_on_the_same_switch_attracts_no_request(cluster):
    ip = ADDRESSES["first-card"]
    run(cluster, "n1", "sysctl -qw net.ipv4.conf.all.rp_filter=2")
    run(cluster, "sw", f"ip link add spare type veth peer name eth2 address {SPARE} netns n1")
    try:
        run(cluster, "sw", "ip link set spare master br0 up; ip -n n1 link set eth2 up")
        assert cluster.wait_owner(ip, among=["n1", SPARE]) == "n1"
        request = f"ip neighbour flush to {ip}; curl -sSf -m 5 http://{ip}/ >/dev/null"
        run(cluster, "client", "; ".join([request] * 5))
        before = statuses(cluster)
    finally:
        run(cluster, "sw", "ip link del spare")
    cluster.assert_answering(ip, "n1")
    assert statuses(cluster) == before


@contextmanager
def proxy_on(cluster: LabCluster, node: str, synced: object) -> Iterator[None]:
    argv = cluster.lab.enter_argv(node, [sys.executable, "-IS", "-c", PROXY, str(synced)])
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline()
        yield


def set_ready(cluster: LabCluster, status: str) -> None:
    patch = json.dumps({"status": {"conditions": [{"type": "Ready", "status": status}]}})
    cluster.kubectl("patch", "node", "n1", "--subresource=status", "-p", patch)


@pytest.mark.rule("L2")
def test_a_node_that_returns_takes_nothing_back_until_it_can_forward(cluster, tmp_path):
    ip, synced = ADDRESSES["first-card"], tmp_path / "synced"

    def stays_away(cause: str) -> None:
        wait_until(f"explain says {cause}", lambda: cause in explain(cluster, "node", "n1"))
        cluster.assert_answering(ip, "n2")
        served_by(cluster, "n2", "first-card")

    with proxy_on(cluster, "n2", tmp_path):
        cluster.lab.fault("stop", "n1")
        set_ready(cluster, "False")
        chain = "add chain inet boot in { type filter hook prerouting priority -300; }"
        drop = f"add rule inet boot in ip daddr {ip} drop"
        run(cluster, "n1", f"nft 'add table inet boot; {chain}; {drop}'")
        cluster.wait_status("first-card", "n2")
        cluster.lab.heal("stop", "n1")
        stays_away("its Node is not ready")
        set_ready(cluster, "True")
        stays_away("its service proxy is not healthy")
        with proxy_on(cluster, "n1", synced):
            stays_away("its service proxy is not healthy")
            run(cluster, "n1", "nft delete table inet boot")
            synced.touch()
            served_by(cluster, "n1", *ADDRESSES)


@pytest.mark.skipif(not IS_LONG, reason="it waits for a minute")
def test_a_node_without_the_others_proxy_warns_and_takes_its_addresses_back(cluster, tmp_path):
    def warnings() -> list[str]:
        events = cluster.get("events", "--field-selector=reason=proxyNotHealthy")["items"]
        return [one["involvedObject"]["name"] for one in events]

    with proxy_on(cluster, "n2", tmp_path):
        cluster.lab.fault("restart", "n1")
        time.sleep(PROXY_WAIT_S - 10)
        cluster.assert_answering(ADDRESSES["first-card"], "n2")
        assert wait_until("the Node has a Warning", warnings) == ["n1"]
        served_by(cluster, "n1", *ADDRESSES)
