"""Two nodes and a client on a switch that knows VLANs.

VLAN 1 carries the gossip. The client has a card in it, and one in VLAN 20.
"""

import socket
import socketserver
from collections.abc import Callable, Sequence
from contextlib import suppress
from multiprocessing.process import BaseProcess
from typing import Final

from tests.kernel.api import ADDRESS, KUBECONFIG, Api
from tests.kernel.hosts import become_ferrolb, fork, inside, ip, run, sysctl, wait_for

NODES: Final = ("n1", "n2")
NUMBERS: Final = {"client": 1, "n1": 11, "n2": 12}
_HOSTS: Final = ("switch", *NUMBERS)

_SETTINGS: Final = {
    "ipv6/conf/default/accept_dad": 0,
    "ipv4/conf/all/arp_ignore": 1,  # these two are kube-proxy's strictARP
    "ipv4/conf/all/arp_announce": 2,
}


def addresses(vlan: int, number: int) -> tuple[str, str]:
    return f"10.99.{vlan}.{number}", f"fd00:{vlan}::{number}"


def cable(host: str, card: str) -> str:
    """Give a host a card, and return the name of the other end."""
    ip("switch", f"link add {host}-{card} type veth peer name {card} netns {host}")
    return f"{host}-{card}"


def plug(port: str, vlan: str = "20") -> None:
    """Make it a port of the switch; by default VLAN 1 is untagged there and VLAN 20 tagged."""
    ip("switch", f"link set {port} master br0 up")
    run("switch", "bridge", "vlan", "add", "dev", port, "vid", *vlan.split())


def configure(host: str, link: str, vlan: int = 1) -> None:
    ipv4, ipv6 = addresses(vlan, NUMBERS[host])
    assign = (f"address add {own} dev {link}" for own in (f"{ipv4}/24", f"{ipv6}/64"))
    ip(host, f"link set {link} up", *assign)


class Network:
    """The hosts and programs of one test. The nodes have no cards yet."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.api = Api()
        self.speakers: dict[str, BaseProcess] = {}
        self._programs: list[BaseProcess] = []
        ip("api", *(f"netns add {host}" for host in _HOSTS))
        ip("switch", "link add br0 up type bridge vlan_filtering 1 mcast_snooping 0")
        for host in NUMBERS:
            sysctl(host, _SETTINGS)
        for vlan in 1, 20:
            plug(cable("client", f"eth{vlan}"), f"{vlan} pvid untagged")
            configure("client", f"eth{vlan}", vlan)
        run("switch", "bridge", "vlan", "delete", "dev", "client-eth20", "vid", "1")
        for node in NODES:
            self._add_node(node)

    def close(self) -> None:
        for program in self._programs:
            program.kill()
            program.join()
        ip("api", *(f"link delete {n}" for n in NODES), *(f"netns delete {h}" for h in _HOSTS))
        self.api.close()

    def start(self, host: str, function: Callable[..., object], *arguments: str) -> BaseProcess:
        self._programs.append(fork(host, f"{self.name}-{host}", function, *arguments))
        return self._programs[-1]

    def start_speakers(self, *nodes: str) -> None:
        """Wait until they are ready. The times leave room for a bond, and for a slow guest."""
        for node in nodes:
            flags = f"""--kubeconfig={KUBECONFIG} --namespace=metallb-system --host=127.0.0.1
                --node-name={node} --pod-name={node} --failover-time=5s --restart-grace=300s
                --ml-bindaddr={addresses(1, NUMBERS[node])[0]} --ml-labels=component=speaker
                --ml-secret-key=0123456789abcdef"""
            self.speakers[node] = self.start(node, become_ferrolb, "speaker", *flags.split())
        wait_for("ready speakers", lambda: tuple(filter(_is_ready, nodes)), nodes)

    def add_service(self, ips: Sequence[str]) -> None:
        """Create one with these addresses. Each node is an endpoint, and answers with its name."""
        self.api.create("IPAddressPool", "web", spec={"addresses": [f"{a}-{a}" for a in ips]})
        spec = {
            "type": "LoadBalancer",
            "ipFamilyPolicy": "RequireDualStack",
            "externalTrafficPolicy": "Local",
            "ports": [{"port": 80}],
        }
        ingress = [{"ip": address} for address in ips]
        self.api.create("Service", "web", spec=spec, status={"loadBalancer": {"ingress": ingress}})
        for at, family in enumerate(("IPv4", "IPv6")):
            self.api.create(
                "EndpointSlice",
                family.lower(),
                labels={"kubernetes.io/service-name": "web"},
                addressType=family,
                ports=[{"name": "", "port": 80, "protocol": "TCP"}],
                endpoints=[
                    {"addresses": [addresses(1, NUMBERS[node])[at]], "nodeName": node}
                    for node in NODES
                ],
            )

    def set_maintenance(self, node: str, value: str) -> None:
        patch = {"metadata": {"annotations": {"ferrolb.io/maintenance": value}}}
        self.api.send("PATCH", f"/api/v1/nodes/{node}", patch)

    def _add_node(self, node: str) -> None:
        """It reaches the API through a link without ARP, which speakers leave alone."""
        own, ips = f"10.77.0.{NUMBERS[node]}", addresses(1, NUMBERS[node])
        end = "address 02:00:00:00:00:77 arp off"
        pair = f"link add {node} {end} up type veth peer name control {end} netns {node}"
        ip("api", pair, f"route add {own} dev {node}")
        assign = f"address add {own} peer {ADDRESS} dev control"
        ip(node, "link set lo up", "link set control up", assign)
        status = {
            "addresses": [{"type": "InternalIP", "address": address} for address in ips],
            "conditions": [{"type": "Ready", "status": "True"}],
        }
        self.api.create("Node", node, labels={"name": node}, status=status)
        self.api.create(
            "Pod",
            node,
            labels={"component": "speaker"},
            spec={"nodeName": node, "containers": [{"name": "speaker", "image": "ferrolb"}]},
            status={"phase": "Running", "podIP": ips[0]},
        )
        self.start(node, _serve, node)


def _serve(node: str) -> None:
    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            while self.request.recv(1):
                self.request.sendall(node.encode())

    Server(("::", 80), Handler).serve_forever()


def _is_ready(node: str) -> bool:
    with suppress(OSError), inside(node), socket.create_connection(("127.0.0.1", 17472), 9) as sock:
        sock.sendall(b"GET /readyz HTTP/1.0\r\n\r\n")
        return b" 200 " in sock.recv(1024)
    return False
