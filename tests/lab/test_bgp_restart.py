"""Replaced speakers, unnumbered peers, MED and prepending, as FRR and BIRD see them.

Besides the lab's network, the router has two cables with only link-local addresses, the same on
both: `p2p` to n1 for iBGP, and `uplink` to n2 for eBGP.
"""

import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import pytest
from tests.peers.bgp_routers import Bird, Frr
from tests.support.cluster import pool, service, wait_until
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import FAR, N1, N2, ROUTER, RoutedCluster, web
from tests.support.repetitions import variants
from tests.support.routing import bfd_object, bgp_ad, peer_object

from ferrolb.sandbox.lab import Lab
from ferrolb.speaker.bgp.component import SESSIONS_S

pytestmark = [
    pytest.mark.skipif(Frr.is_missing() or Bird.is_missing(), reason="needs frr and bird2"),
    pytest.mark.skipif(os.getuid() != 0, reason="FRR needs a user of its own"),
]

FOUR, SIX = "203.0.113.0", "2001:db8:5::"
NODES = {N1: "n1", N2: "n2", "fd00:99::11": "n1", "fd00:99::12": "n2"}
P2P_NODE, P2P_ROUTER = "fe80::11", "fe80::2"
OURS = "-n=metallb-system"
DETECTION_S = 3
"""Of BFD: 300 ms times 10, which also holds on a busy machine."""

CLIENT = Path(__file__).parents[1] / "peers" / "steady_client.py"

FRR = """
bfd
 profile patient
  detect-multiplier 10
 exit
exit
router bgp 64512
 bgp router-id 10.99.0.2
 no bgp ebgp-requires-policy
 neighbor NODES peer-group
 neighbor NODES remote-as 64513
 neighbor NODES passive
 neighbor p2p interface remote-as internal
 neighbor p2p bfd profile patient
 neighbor uplink interface remote-as external
 address-family ipv6 unicast
  neighbor NODES activate
  neighbor p2p activate
  neighbor uplink activate
 exit-address-family
""" + "".join(f" neighbor {ip} peer-group NODES\n" for ip in NODES)

BIRD = f"""
router id 10.99.0.2;
protocol device {{}}
protocol kernel {{ ipv4 {{ export all; }}; merge paths; }}
protocol kernel {{ ipv6 {{ export all; }}; merge paths; }}
protocol bfd {{ interface "*" {{ interval 300 ms; multiplier 10; }}; }}
protocol radv {{ interface "p2p", "uplink" {{ default lifetime 0; min delay 1; }}; }}
template bgp node {{
  local as 64512; passive; direct; bfd graceful; error wait time 1, 1;
  ipv4 {{ import all; export none; extended next hop; }};
  ipv6 {{ import all; export none; }};
}}
protocol bgp from node {{ neighbor {P2P_NODE}%p2p as 64512; }}
protocol bgp from node {{ neighbor {P2P_NODE}%uplink as 64513; bfd off; }}
""" + "".join(f"protocol bgp from node {{ neighbor {ip} as 64513; }}\n" for ip in NODES)


@dataclass(kw_only=True)
class Network(RoutedCluster):
    is_frr: bool

    def add_cable(self, name: str, node: str) -> None:
        self.on_router("ip", "link", "add", name, "type", "veth", "peer", name, "netns", node)
        for host, address in (("router", P2P_ROUTER), (node, P2P_NODE)):
            lines = f"link set {name} addrgenmode none\naddress add {address}/64 dev {name} nodad\n"
            self.lab.exec(host, ("ip", "-batch", "-"), stdin=f"{lines}link set {name} up\n")

    def start_router(self) -> None:
        self.add_cable("p2p", "n1")
        self.add_cable("uplink", "n2")
        if not self.is_frr:
            self.on_router("sh", "-c", "mkdir -p /run/bird && cat > /run/bird.conf", stdin=BIRD)
            self.on_router("bird", "-c", "/run/bird.conf")
            return
        write = "install -d -o frr -g frr /run/frr && cat > /run/frr/frr.conf"
        self.on_router("sh", "-c", write, stdin=FRR)
        for daemon, *flags in (("zebra", "--v6-rr-semantics"), ("bfdd",), ("bgpd",)):
            self.start_frr(daemon, *flags, "-f", "/dev/null")
        self.on_router("vtysh", "-f", "/run/frr/frr.conf")

    def ask(self, *, frr: str, bird: str) -> str:
        return self.on_router(*(("vtysh", "-c", frr) if self.is_frr else ("birdc", bird)))

    def nodes_leading_to(self, ip: str) -> set[str]:
        """Return the next hops in the router's kernel: nodes by name, others with the device."""
        routes = self.on_router("ip", "-6" if ":" in ip else "-4", "route", "show", ip)
        hops = re.findall(r"via (?:inet6 )?(\S+) dev (\S+)", routes)
        names = NODES | self.link_locals
        return {names.get(hop, f"{hop}%{device}") for hop, device in hops}

    @cached_property
    def link_locals(self) -> dict[str, str]:
        """The nodes by their link-local addresses in the lab's network, which FRR routes by."""
        show = ("ip", "-6", "address", "show", "dev", "eth0", "scope", "link")
        return {
            address: node
            for node in ("n1", "n2")
            for address in re.findall(r"fe80[^/]+", self.lab.exec(node, show).stdout)
        }

    def wait_both_led(self, *nodes: str) -> None:
        for ip in (FOUR, SIX):
            self.wait_led(ip, *nodes)

    def wait_forwarding(self, ip: str) -> None:
        """Wait for the kube-proxy of each node; by BGP's routes a request would test only one."""
        for hop in NODES:
            if (":" in hop) == (":" in ip):
                self.on_router("ip", "route", "add", ip, "via", hop)
                self.pod_reached(f"[{ip}]" if ":" in ip else ip)
                self.on_router("ip", "route", "delete", ip, "via", hop)

    def wait_bfd(self, sessions: int) -> None:
        def count() -> int:
            shown = self.ask(frr="show bfd peers brief", bird="show bfd sessions")
            return shown.lower().split().count("up")

        wait_until(f"{sessions} BFD sessions are up", lambda: count() == sessions)

    def set_router_bfd(self, *, is_on: bool) -> None:
        """Turn FRR's BFD with the nodes on or off. It starts off; BIRD's is always on.

        FRR 10.3 accepts no BGP session while the BFD that it expects is down.
        """
        if self.is_frr:
            line = "neighbor {} bfd profile patient" if is_on else "no neighbor {} bfd"
            self.configure_router(*map(line.format, NODES))

    def connect(self, **spec: Any) -> None:
        """Give each node one session for each address family."""
        self.set_router_bfd(is_on="bfdProfile" in spec)
        spec |= {"myASN": 64513, "peerASN": 64512, "connectTime": "1s"}
        self.apply(peer_object("four", ROUTER, **spec), peer_object("six", "fd00:99::2", **spec))
        self.wait_both_led("n1", "n2")

    def start_on_router(self, *argv: str) -> "subprocess.Popen[str]":
        command = self.lab.enter_argv("router", argv)
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    @contextmanager
    def losing_no_request(self, protocol: str, *ips: str) -> Iterator[None]:
        with self.start_on_router(sys.executable, "-IS", str(CLIENT), protocol, *ips) as run:
            assert run.stdout is not None
            assert run.stdout.readline() == "started\n"
            yield
            rounds = run.communicate()[0]
            assert run.returncode == 0, "a request was lost"
            assert int(rounds) > 0

    @contextmanager
    def losing_no_route(self) -> Iterator[None]:
        """Each change of the routes in the router's kernel must leave both next hops."""
        with self.start_on_router("sh", "-c", "ip -o monitor route & read x; kill $!") as monitor:
            yield
            changes = monitor.communicate()[0].splitlines()
        ours = [line for line in changes if {FOUR, SIX} & set(line.split())]
        assert [line for line in ours if "Deleted" in line or line.count("via") != 2] == []


@pytest.fixture(scope="module", params=variants("frr", long=["bird"]))
def lab(request: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="restart", root=folder, nodes=2)) as up:
        is_frr = request.param == "frr"
        network = Network(folder=folder, kubeconfig=up.kubeconfig, lab=up, is_frr=is_frr)
        network.start_router()
        up.add_pod("web-1", "n1", labels={"app": "web"})
        ports = [
            {"name": one.lower(), "protocol": one, "port": 80, "targetPort": 8080}
            for one in ("TCP", "UDP")
        ]
        network.apply(
            pool("far", FAR, f"{SIX}/124"),
            bgp_ad(),
            bfd_object("patient", detectMultiplier=10),
            service("web", ports=ports, ipFamilyPolicy="RequireDualStack"),
        )
        for ip in (FOUR, SIX):
            network.wait_forwarding(ip)
        yield network


@pytest.fixture
def network(lab: Network) -> Iterator[Network]:
    """Each test ends with the check that deleted peers leave no route."""
    yield lab
    lab.kubectl("delete", "bgppeers", "--all", OURS)
    lab.wait_both_led()


@pytest.mark.rule("B-111")
def test_a_rolling_update_without_graceful_restart_loses_no_request(network: Network) -> None:
    """By UDP: a TCP connection breaks if the router moves it to another node.

    By IPv4: BIRD deletes an IPv6 route from the kernel before it adds the new one.
    """
    network.connect()
    with network.losing_no_request("udp", FOUR):
        for node, other in (("n1", "n2"), ("n2", "n1")):
            network.lab.fault("stop", node)
            network.wait_both_led(other)
            network.lab.heal("stop", node)
            network.wait_both_led("n1", "n2")


@pytest.mark.rule("C-5", "C-8", "B-66")
def test_replacing_all_speakers_at_once_withdraws_no_route(network: Network) -> None:
    """By UDP too: when a session returns, the router may put its next hops in another order."""
    network.apply(web("outdated", ipFamilyPolicy="RequireDualStack"))
    network.connect(enableGracefulRestart=True, bfdProfile="patient")
    network.wait_address("outdated")
    status = network.get("service", "outdated")["status"]
    outdated = [one["ip"] for one in status["loadBalancer"]["ingress"]]
    for ip in outdated:
        network.wait_led(ip, "n1", "n2")
    network.wait_bfd(4)
    shown = network.ask(frr=f"show bgp neighbors {N1}", bird="show protocols all")
    assert re.search("Remote GR Mode: Restart|AF preserved: ipv4", shown)
    with network.losing_no_route(), network.losing_no_request("udp", FOUR, SIX):
        for node in ("n1", "n2"):
            network.lab.fault("stop", node)
        network.kubectl("delete", "service", "outdated")
        time.sleep(DETECTION_S)
        assert [network.nodes_leading_to(ip) for ip in outdated] == [{"n1", "n2"}] * 2
        for node in ("n1", "n2"):
            network.lab.heal("stop", node)
        for ip in outdated:
            network.wait_led(ip)  # by End-of-RIB, so all four sessions are back
        network.wait_bfd(4)


@pytest.mark.rule("C-5")
def test_a_cordoned_node_leaves_no_route_behind(network: Network) -> None:
    network.kubectl("cordon", "n2")
    network.connect(enableGracefulRestart=True)
    network.lab.fault("stop", "n2")
    network.wait_both_led("n1")
    network.kubectl("uncordon", "n2")
    network.lab.heal("stop", "n2")


@pytest.mark.rule("B-113")
def test_med_and_prepending_reach_the_router(network: Network) -> None:
    def paths() -> str:
        return network.ask(frr=f"show bgp ipv4 unicast {FOUR}", bird=f"show route {FOUR}/32 all")

    network.apply(bgp_ad("backup", nodeSelectors=[only("n2")]))
    network.connect()
    annotate = ("annotate", "bgpadvertisement", "backup", OURS)
    network.kubectl(*annotate, "ferrolb.io/med=77", "ferrolb.io/as-path-prepend=2")
    network.wait_both_led("n1")
    assert re.search(r"(metric|med:) 77\b", paths())
    assert re.search(r"\D 64513 64513 64513\n", paths())
    network.kubectl(*annotate, "ferrolb.io/med-", "ferrolb.io/as-path-prepend-")
    network.wait_both_led("n1", "n2")


@pytest.mark.rule("C-8", "B-112")
def test_an_unnumbered_peer_with_bfd_gets_both_families(network: Network) -> None:
    network.apply(unnumbered("p2p", peerASN=64512, bfdProfile="patient"))
    network.wait_both_led(f"{P2P_NODE}%p2p")
    network.wait_bfd(1)
    neighbor = network.ask(frr="show bgp neighbors p2p", bird="show protocols all bgp1")
    assert re.search(rf"(remote router ID|Neighbor ID:) +{N1}\b", neighbor)
    shown = network.lab.exec("n1", (sys.executable, "-m", "ferrolb", "bgp")).stdout
    assert f"{P2P_ROUTER}%p2p" in shown
    missing = 'interface \\"p2p\\" does not exist'
    wait_until("n2 reports the cause", lambda: missing in network.lab.log("speaker-n2"))


@pytest.mark.rule("B-112")
def test_an_unnumbered_peer_is_found_again_at_another_address(network: Network) -> None:
    network.apply(unnumbered("uplink", myASN=64513, peerASN=0, dynamicASN="external"))
    network.wait_both_led(f"{P2P_NODE}%uplink")
    assert network.pod_reached(FOUR) == "web-1"
    network.on_router("ip", "link", "set", "uplink", "down")
    down = r"interface \"uplink\" is down"
    wait_until("n2 reports the cause", lambda: down in network.lab.log("speaker-n2"))
    network.wait_both_led()
    network.on_router("ip", "address", "add", "fe80::3/64", "dev", "uplink", "nodad")
    network.on_router("ip", "link", "set", "uplink", "up")
    network.wait_both_led(f"{P2P_NODE}%uplink")


@pytest.mark.rule("B-111")
@pytest.mark.parametrize("lab", ["frr"], indirect=True)
def test_a_speaker_waits_for_its_routers_but_becomes_ready_without_them(network: Network) -> None:
    network.apply(peer_object("closed", ROUTER, peerPort=9))
    network.lab.fault("kill", "n2")
    began = time.monotonic()
    network.lab.heal("kill", "n2")
    ask = ("curl", "-fsS", "http://127.0.0.1:17472/readyz")
    wait_until("n2 is ready", lambda: network.lab.exec("n2", ask).returncode == 0)
    assert time.monotonic() - began >= SESSIONS_S  # load can only make it longer


@pytest.mark.parametrize("lab", ["frr"], indirect=True)  # BIRD's `bfd graceful` keeps them
def test_bfd_removes_the_routes_of_a_dead_node_despite_graceful_restart(network: Network) -> None:
    """The last test of its lab: n2 stays dead."""
    network.connect(enableGracefulRestart=True, bfdProfile="patient")
    network.wait_bfd(4)
    network.lab.fault("port-down", "n2")
    network.wait_both_led("n1")


def only(node: str) -> dict[str, Any]:
    return {"matchLabels": {"kubernetes.io/hostname": node}}


def unnumbered(interface: str, **spec: Any) -> dict[str, Any]:
    return peer_object("tor", "", interface=interface, connectTime="1s", **spec)
