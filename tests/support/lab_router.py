"""A lab whose router is FRR: what its kernel and its sessions say of the nodes."""

import json
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import cycle
from typing import Any, Final

from tests.support.cluster import service, wait_until
from tests.support.lab_cluster import LabCluster

FAR: Final = "203.0.113.0/28"
"""On nobody's wire: without a route nothing gets there."""

ROUTER, N1, N2 = "10.99.0.2", "10.99.0.11", "10.99.0.12"

HAS_ROUTER: Final = os.getuid() == 0 and shutil.which("zebra", path="/usr/lib/frr") is not None
"""FRR needs root for its own user."""

_PORTS: Final = cycle(range(10_000, 30_000))
"""Below those that the kernel chooses for other clients."""

_CONFIG: Final = """
router bgp 64512
 bgp router-id 10.99.0.2
 no bgp ebgp-requires-policy
 no bgp default ipv4-unicast
 bgp bestpath as-path multipath-relax
 neighbor NODES peer-group
 neighbor NODES remote-as 64513
 neighbor NODES passive
 bgp listen range 10.99.0.0/24 peer-group NODES
 bgp listen range fd00:99::/64 peer-group NODES
 address-family ipv4 unicast
  neighbor NODES activate
  maximum-paths 16
 exit-address-family
 address-family ipv6 unicast
  neighbor NODES activate
 exit-address-family
"""


class RoutedCluster(LabCluster):
    """A lab whose router speaks BGP."""

    def start_router(self) -> None:
        """Start FRR's daemons; they end with the lab, whose /run is its own."""
        write = "install -d -o frr -g frr /run/frr && cat > /run/frr/frr.conf"
        self.on_router("sh", "-c", write, stdin=_CONFIG)
        for daemon in ("zebra", "bfdd", "bgpd"):
            self.start_frr(daemon, "-f", "/run/frr/frr.conf")

    def start_frr(self, daemon: str, *flags: str) -> None:
        """Start one daemon. FRR 10 keeps its output open, so that goes to a file."""
        logged = '"$@" >$0 2>&1 || { cat $0 >&2; exit 1; }'
        argv = (f"/usr/lib/frr/{daemon}", "-d", "-P", "0", *flags)
        self.on_router("sh", "-c", logged, f"/run/frr/{daemon}.out", *argv)

    def configure_router(self, *lines: str) -> None:
        """Change the router's part of BGP."""
        commands = ("configure terminal", "router bgp 64512", *lines)
        self.on_router("vtysh", *(word for command in commands for word in ("-c", command)))

    def offer_graceful_restart(self, *, is_offered: bool) -> None:
        """FRR 10 ignores the router's setting for dynamic neighbours, so set their group's too."""
        no = "no " if is_offered else ""
        self.configure_router(
            *(f"{no}{scope} graceful-restart-disable" for scope in ("bgp", "neighbor NODES"))
        )

    def wait_router_knows(self, interface: str) -> None:
        """Wait for FRR to see a new interface, which must have no address until then.

        A busy FRR 8.4 can miss an address that is added right after its link.
        It then refuses each session at that address with the notification 5/0.
        """
        show = ("vtysh", "-d", "zebra", "-c", f"show interface {interface} json")
        wait_until(f"FRR knows {interface}", lambda: json.loads(self.on_router(*show)))

    def on_router(self, *argv: str, stdin: str = "") -> str:
        done = self.lab.exec("router", argv, stdin=stdin)
        assert done.returncode == 0, done.stderr or done.stdout
        return done.stdout

    def nodes_leading_to(self, ip: str) -> set[str]:
        """Return the nodes that the router's kernel sends packets for an address to."""
        by_address = {str(node.ipv4): node.name for node in self.lab.status().nodes}
        found: set[str] = set()
        for route in json.loads(self.on_router("ip", "-j", "route", "show", f"{ip}/32")):
            for hop in route.get("nexthops", [route]):
                found.add(by_address[hop["gateway"]])
        return found

    def node_routes(self, node: str) -> str:
        """Return a node's own routes."""
        return self.lab.exec(node, ("ip", "route")).stdout

    def wait_led(self, ip: str, *nodes: str) -> None:
        wait_until(f"{nodes} lead to {ip}", lambda: self.nodes_leading_to(ip) == set(nodes))

    def pod_reached(self, ip: str) -> str:
        """Return the Pod that answers the router.

        The route may be there before the node's kube-proxy knows the address: a connection begun
        then stays without an answer, the next one gets it. For two minutes, conntrack also keeps
        the proxy from any later connection with that port, so each attempt has a port of its own.
        """
        argv = ["curl", "-sS", "--connect-timeout", "1", f"http://{ip}/"]

        def ask() -> Any:
            done = self.lab.exec("router", [*argv, "--local-port", str(next(_PORTS))])
            return json.loads(done.stdout) if done.returncode == 0 else None

        return str(wait_until(f"{ip} answers", ask)["pod"])

    def sessions(self) -> dict[str, tuple[int, int]]:
        """Return the ports of each session; a lost session returns with others.

        Either side may have dialled, and its port is the one that changes.
        """
        found = json.loads(self.on_router("vtysh", "-c", "show bgp neighbors json"))
        return {
            address: (one["portForeign"], one["portLocal"])
            for address, one in found.items()
            if isinstance(one, dict) and one.get("bgpState") == "Established"
        }

    def wait_sessions(self, *addresses: str) -> dict[str, tuple[int, int]]:
        wait_until(f"sessions of {addresses}", lambda: self.sessions().keys() >= {*addresses})
        return self.sessions()

    @contextmanager
    def judged(self, *steady: str) -> Iterator[None]:
        """Ask the router at the end of a run, whatever was done in it.

        The sessions with these nodes must never have ended, and the routes be those that were
        announced.
        """
        before = self.wait_sessions(*steady)
        yield
        after = self.sessions()
        assert {node: after.get(node) for node in steady} == {node: before[node] for node in steady}
        wait_until("the router knows what it was told", self.routes_are_as_told)

    def routes_are_as_told(self) -> bool:
        """Return whether the router's kernel has what the statuses say, and nothing else."""
        told: dict[str, set[str]] = {}
        for one in self.get("servicebgpstatuses", "-n=metallb-system")["items"]:
            name = one["metadata"]["labels"]["metallb.io/service-name"]
            told.setdefault(name, set()).add(one.get("status", {}).get("node", ""))
        routes = json.loads(self.on_router("ip", "-j", "route", "show", "proto", "bgp"))
        known = {one["dst"]: self.nodes_leading_to(one["dst"]) for one in routes}
        return known == {self.address(name): nodes for name, nodes in told.items()}


def web(name: str, **spec: Any) -> dict[str, Any]:
    """Return a Service of the Pods with the label `app: web`."""
    ports = ({"port": 80, "targetPort": 8080},)
    return service(name, ports=ports, selector={"app": "web"}, **spec)
