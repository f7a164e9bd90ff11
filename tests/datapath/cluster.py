"""Three nodes with OVN on Open vSwitch's kernel datapath, a client, and no speakers.

The uplinks of n1 and n3 are a VLAN of a bond, and that of n2 is a plain NIC. So each move passes
packets from one kind to the other. The tests write the rules, and point the client at a node.
"""

import asyncio
import json
import socket
import socketserver
import subprocess
import threading
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from typing import Final

from tests.kernel.hosts import inside, ip, run, sysctl, wait_for

from ferrolb.decisions.connections import Offer, Passing, TunnelEnd, buckets_of, request_hops
from ferrolb.platform.net import InterfaceMonitor, PassingRules, UplinkRules
from ferrolb.speaker.connections.uplinks import find_uplinks

NODES: Final = ("n1", "n2", "n3")
SHARED: Final = ("10.99.0.101", "fd00:99::101")
"""As with the policy Cluster: the nodes masquerade the clients, for a Pod on n3."""
LOCAL: Final = ("10.99.0.102", "fd00:99::102")
"""As with the policy Local: each node has a Pod, which sees the client's address."""
VIA_HOST: Final = "10.99.0.103"
"""As with `routingViaHost`: br-ex leaves the requests to the host."""
SECOND: Final = "10.98.0.104"
"""On the nodes' second NIC."""
ADDRESSES: Final = (*SHARED, *LOCAL, VIA_HOST, SECOND)
CLIENT: Final = {4: "10.99.0.1", 6: "fd00:99::1"}

ANSWER_S: Final = 30.0
_OVNKUBE: Final = Path(__file__).parents[1] / "ovn" / "ovnkube.sh"


def ovnkube(*arguments: str) -> None:
    run("sw", "env", "DATAPATH=system", str(_OVNKUBE), *arguments)


def pod_ips(node: str) -> tuple[str, str]:
    return f"10.244.{node[1]}.10", f"fd00:244:{node[1]}::10"


class _Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6
    daemon_threads = True
    request_queue_size = 100


class _Echo(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        with suppress(OSError):
            while data := self.request.recv(65536):
                self.request.sendall(data)


def works(connection: socket.socket) -> bool:
    try:
        connection.sendall(b"x")
        return connection.recv(1) == b"x"
    except OSError:
        return False


class Node:
    """What a speaker would do with the kernel."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.rules = UplinkRules()
        with inside(name):
            self.known = asyncio.run(_read_interfaces())
        by_name = {one.name: one for one in self.known}
        self.interfaces = (by_name["br-ex"], by_name["eth1"])
        self.end = TunnelEnd.derive(name, ip_address(f"10.99.0.1{name[1]}"), secret=b"test")
        self._in_netfilter = PassingRules()

    def write(self, others: list[Node]) -> None:
        ips = [ip_address(one) for one in ADDRESSES]
        offers = {one.name: Offer(end=one.end, buckets=buckets_of(ips)) for one in others}
        first, onward = request_hops(self.name, ips, offers=offers)
        passing = Passing(
            own=self.end,
            port=7946,
            versions=frozenset({4, 6}),
            ends=frozenset(one.end for one in others),
            addresses=frozenset(ips),
            first=first,
            onward=onward,
            uplinks=find_uplinks(self.known, bridge="br-ex"),
        )
        with inside(self.name):
            self._in_netfilter.write(passing)
            self.rules.write(passing)

    def copy(self) -> None:
        with inside(self.name):
            asyncio.run(self.rules.copy_conntrack())


async def _read_interfaces():
    found = asyncio.Queue()
    async with asyncio.TaskGroup() as group:
        monitor = group.create_task(InterfaceMonitor(found.put_nowait).run())
        interfaces = await found.get()
        monitor.cancel()
    return list(interfaces.values())


class Cluster:
    def __init__(self) -> None:
        self._connections: list[socket.socket] = []
        self._servers: list[_Server] = []
        _wire()
        ovnkube("start_central")
        for node in NODES:
            ovnkube("add_node", node)
            sysctl(node, {"ipv4/conf/eth1/forwarding": 1})
            ovnkube("add_pod", node, f"pod-{node}", *pod_ips(node), "true")
            with inside(f"pod-{node}"):
                self._servers.append(_Server(("::", 8080), _Echo))
            threading.Thread(target=self._servers[-1].serve_forever, daemon=True).start()
        for node in NODES:
            _serve(node)
        self.nodes = {name: Node(name) for name in NODES}
        for node in NODES:
            self.point_at(node)
            wait_for(f"{node} serves", self._unserved, [])

    def close(self) -> None:
        for server in self._servers:
            server.shutdown()
            server.server_close()

    def reset(self) -> None:
        for node in self.nodes.values():
            node.rules = UplinkRules()
            self.delete_tables(node.name)
        self.point_at("n1")

    def delete_tables(self, node: str) -> None:
        names = ("netdev ferrolb4", "netdev ferrolb6", "ip ferrolb", "ip6 ferrolb")
        run(node, "nft", "".join(f"add table {name}; delete table {name};" for name in names))

    def write(self, *names: str) -> None:
        """Write the rules of these nodes. Each takes all others for carriers."""
        for name in names:
            self.nodes[name].write([node for node in self.nodes.values() if node.name != name])

    def copy(self, *names: str) -> None:
        for name in names:
            self.nodes[name].copy()

    def keep_connections(self) -> None:
        self.write(*NODES)
        self.copy(*NODES)

    def point_at(self, node: str) -> None:
        """Move all addresses, as a gratuitous ARP would."""
        main, second = (one.mac.hex(":") for one in self.nodes[node].interfaces)
        ways = dict.fromkeys(ADDRESSES, f"{main} dev eth0") | {SECOND: f"{second} dev eth1"}
        ip("client", *(f"neighbour replace {to} lladdr {way}" for to, way in ways.items()))

    def connect(self, *addresses: str, count: int = 1) -> list[socket.socket]:
        with inside("client"):
            made = [socket.create_connection((to, 80), ANSWER_S) for to in addresses * count]
        self._connections += made
        assert all(map(works, made))
        return made

    def close_connections(self) -> None:
        while self._connections:
            self._connections.pop().close()

    def elements(self, node: str, version: int, prefix: str) -> list[object]:
        """Return the elements of the sets whose names begin so, as `nft` lists them."""
        listed = json.loads(run(node, "nft", "-j", "list", "table", "netdev", f"ferrolb{version}"))
        sets = (one["set"] for one in listed["nftables"] if "set" in one)
        return [
            each for one in sets if one["name"].startswith(prefix) for each in one.get("elem", ())
        ]

    def _unserved(self) -> list[str]:
        def answers(address: str) -> bool:
            with (
                suppress(OSError),
                inside("client"),
                socket.create_connection((address, 80), 3) as sock,
            ):
                return works(sock)
            return False

        return [address for address in ADDRESSES if not answers(address)]


def _wire() -> None:
    """Connect all hosts to two switches. The first has VLAN 20, which is tagged for the bonds."""
    Path("/run/netns").mkdir(exist_ok=True)
    hosts = ("client", *NODES)
    subprocess.run(
        ["ip", "-batch", "-"],
        input="".join(f"netns add {host}\n" for host in ("sw", *hosts)),
        text=True,
        check=True,
    )
    ip("sw", *(f"link add {name} up type bridge mcast_snooping 0" for name in ("br0", "br1")))
    for number, host in zip((1, 11, 12, 13), hosts, strict=True):
        sysctl(host, {"ipv6/conf/default/accept_dad": 0, "ipv4/conf/all/arp_ignore": 1})
        ip("sw", f"link add q-{host} up master br1 type veth peer name eth1 netns {host}")
        ip(host, "link set lo up", "link set eth1 up", f"address add 10.98.0.{number}/24 dev eth1")
        if host in ("n1", "n3"):
            ip(
                "sw",
                f"link add trunk-{host} up type veth peer name nic0 netns {host}",
                f"link add spare-{host} up type veth peer name nic1 netns {host}",
                f"link add p-{host} link trunk-{host} up master br0 type vlan id 20",
            )
            ip(
                host,
                "link add bond0 up type bond mode active-backup",
                "link set nic0 master bond0",
                "link set nic1 master bond0",
                "link add eth0 link bond0 up type vlan id 20",
            )
        else:
            ip("sw", f"link add p-{host} up master br0 type veth peer name eth0 netns {host}")
            ip(host, "link set eth0 up")
    ip("client", f"address add {CLIENT[4]}/24 dev eth0", f"address add {CLIENT[6]}/64 dev eth0")


def _serve(node: str) -> None:
    far, near = pod_ips("n3"), pod_ips(node)
    for number, address in enumerate((SHARED[0], VIA_HOST, SECOND), 1):
        ovnkube("serve_ipv4", node, address, far[0], f"10.96.0.{number}")
    ovnkube("serve_ipv6", node, SHARED[1], far[1])
    ovnkube("route_via_host", node, VIA_HOST)
    ovnkube("serve_locally", node, *LOCAL, *near)
