"""A lab whose speakers have BGP sessions with a router."""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from tests.support.cluster import wait_until
from tests.support.lab_router import N1, N2, ROUTER, RoutedCluster
from tests.support.routing import peer_object

FOUR, SIX = "203.0.113.0", "2001:db8:5::"
NODES = {N1: "n1", N2: "n2", "fd00:99::11": "n1", "fd00:99::12": "n2"}
P2P_NODE, P2P_ROUTER = "fe80::11", "fe80::2"
OURS = "-n=metallb-system"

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

    def start_on_router(self, *argv: str) -> subprocess.Popen[str]:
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


def only(node: str) -> dict[str, Any]:
    return {"matchLabels": {"kubernetes.io/hostname": node}}


def unnumbered(interface: str, **spec: Any) -> dict[str, Any]:
    return peer_object("tor", "", interface=interface, connectTime="1s", **spec)
