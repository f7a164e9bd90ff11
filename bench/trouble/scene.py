"""One Service on three nodes, its clients, and what a row can do to them."""

import asyncio
import hashlib
import random
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from http import HTTPStatus
from ipaddress import IPv4Network, collapse_addresses
from pathlib import Path
from typing import Final

import msgspec

from bench.objects import POOL_NAMESPACE, advertisement_object, pool_object
from bench.programs import BenchError
from bench.trouble.results import Harm
from ferrolb.model import EXCLUDE_LABEL, JsonObject
from ferrolb.platform.kube import (
    ENDPOINT_SLICES,
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    NAMESPACES,
    NODES,
    PODS,
    SERVICE_L2_STATUSES,
    SERVICES,
    ApiClient,
    NotFoundError,
    connect,
)
from ferrolb.sandbox.lab import Lab
from ferrolb.sandbox.lab.network.topology import CLIENT, INTERFACE, SEGMENT
from ferrolb.sandbox.lab.workloads.proxy_rules import TABLE

ADDRESS: Final = "192.168.100.10"
ALL: Final = sorted(
    ("n1", "n2", "n3"), key=lambda node: hashlib.sha256(f"{node}#{ADDRESS}".encode()).digest()
)
"""In the order of the election, which is the same in both products."""
OWNER, NEXT, THIRD = ALL
CONNECTIONS: Final = 10

_NEW_CLIENTS: Final = {f"new{n}": (SEGMENT[0][n], f"02:fe:00:00:01:{n:x}") for n in range(100, 160)}
"""Each asks once in 12 s. Speakers conclude from a host that keeps asking that it hears nothing."""
_SETTLE_S: Final = 6.0
"""A new owner repeats its gratuitous ARP for 5 s, which would hide an outage."""
_LABELS: Final = {"app": "web"}
_OTHER_ADDRESS: Final = "192.168.100.14"
"""Of another team's Service. `OWNER` wins its election too."""
_OTHER_NAMESPACE: Final = "other"
_OTHER_PORT: Final = 9000


class Scene:
    """A lab without a controller. Only what follows `start_clients` is measured."""

    def __init__(self, lab: Lab) -> None:
        self.lab: Final = lab
        self._nodes = {node.name: node for node in lab.status().nodes}
        self._scripts: dict[str, subprocess.Popen[bytes]] = {}  # by host
        self._pods: dict[str, str] = {}  # their addresses by node
        self._other_pods: list[str] = []

    def prepare(self) -> None:
        """Add the new clients, the pool and the other team's namespace."""
        links, neighbours = "", ""
        for name, (ip, mac) in _NEW_CLIENTS.items():
            links += f"link add {name} link {INTERFACE} address {mac} up type macvlan\n"
            links += f"address add {ip}/32 dev {name}\n"
            # permanent entries take no room in the neighbour table that all labs share
            neighbours += f"neighbour add {ip} lladdr {mac} dev {INTERFACE} nud permanent\n"
        settings = "net.ipv4.conf.all.arp_ignore=1 net.ipv6.conf.default.disable_ipv6=1"
        self._run(CLIENT, f"sysctl -w {settings}")
        self._run(CLIENT, "ip -batch -", links)
        for node in ALL:
            self._run(node, "ip -batch -", neighbours)
        pool = pool_object() | {"spec": {"addresses": [f"{ADDRESS}-{_OTHER_ADDRESS}"]}}
        advertisement = advertisement_object()
        self._ask(lambda api: api.create(IP_ADDRESS_POOLS.path(POOL_NAMESPACE), pool))
        self._ask(lambda api: api.create(L2_ADVERTISEMENTS.path(POOL_NAMESPACE), advertisement))
        namespace: JsonObject = {
            "apiVersion": "v1",
            "kind": "Namespace",
            "metadata": {"name": _OTHER_NAMESPACE},
        }
        self._ask(lambda api: api.create(NAMESPACES.path(None), namespace))

    def reset(self) -> None:
        """Undo all that a row can do, and start new speakers, which remember nothing."""
        for node in ALL:
            self.lab.fault("kill", node)
        for fault in self.lab.status().faults:
            if fault.kind not in ("kill", "stop"):
                self.lab.heal(fault.kind, fault.target)
        for node in list(self._pods):
            self.delete_pod(node)
        while self._other_pods:
            self.lab.delete_pod(self._other_pods.pop(), namespace=_OTHER_NAMESPACE)
        self._ask(_clear_objects)
        self._run(CLIENT, "ip neighbour flush all")
        for node in ALL:
            self._run(node, "nft add table inet firewall; delete table inet firewall")
            self._run(node, "ip neighbour flush all")
            self._run(node, "conntrack --flush")
            if node not in self._scripts:
                self._start_script(node, "kubelet.py")
        for node in ALL:
            self.lab.heal("kill", node)
        for node in ALL:
            self.await_speaker(node)

    def close(self) -> None:
        """End the scripts that still run."""
        for host in list(self._scripts):
            self._end_script(host)

    def serve(self, *local_pods: str) -> None:
        """Let `OWNER` serve, with the policy `Local` and Pods on these nodes.

        Without any, the policy is `Cluster` and the Pod is on `THIRD`.
        """
        for node in local_pods or (THIRD,):
            self.add_pod(node)
        self.add_service(is_local=bool(local_pods))
        # from other ports than the clients': an early try leaves a conntrack entry without NAT
        retries = "--retry 30 --retry-delay 1 --retry-all-errors --local-port 2000-2999"
        time.sleep(_SETTLE_S / 2)
        self._run(CLIENT, f"curl -sSf -m1 {retries} http://{ADDRESS}")
        time.sleep(_SETTLE_S / 2 + random.SystemRandom().random())  # any phase of the probes
        if self._nodes[OWNER].mac not in self._run(CLIENT, f"ip neighbour show {ADDRESS}"):
            raise BenchError(f"{OWNER} does not have the address before the event")

    def add_service(self, *, is_local: bool = False) -> None:
        """Create the Service, and give it the address."""
        self._add_service("default", ADDRESS, port=8080, is_local=is_local)

    def add_other_team(self, *nodes: str) -> None:
        """Create a Service that no client uses, with Pods on these nodes."""
        for node in nodes:
            self.lab.add_pod(
                node, node, labels=_LABELS, ports=[_OTHER_PORT], namespace=_OTHER_NAMESPACE
            )
            self._other_pods.append(node)
        self._add_service(_OTHER_NAMESPACE, _OTHER_ADDRESS, port=_OTHER_PORT, is_local=False)

    def isolate_other_team(self) -> None:
        """Do as a NetworkPolicy that denies all: a Pod gets only what its own node masquerades."""
        self.drop(f"tcp dport {_OTHER_PORT} ct status & dnat == 0", *ALL)

    def restrict_sources(self, *late_nodes: str, lag_s: float = 0.0) -> None:
        """Give the Service source ranges that admit the clients, but not the nodes.

        The lab's proxy writes all nodes' rules at once, so the late nodes lose theirs for a time.
        """
        clients = (self.lab.status().client_ipv4, *(ip for ip, _ in _NEW_CLIENTS.values()))
        ranges = collapse_addresses(IPv4Network(ip) for ip in clients)
        patch: JsonObject = {"spec": {"loadBalancerSourceRanges": [str(each) for each in ranges]}}
        self._ask(lambda api: api.patch(SERVICES.path("default", "web"), patch))
        chain = f"chain inet {TABLE} admit"
        take_out = f"until nft list {chain}; do sleep 0.02; done; nft flush {chain}"
        rules = {node: self._run(node, "sh", take_out) for node in late_nodes}
        time.sleep(lag_s)
        for node in late_nodes:
            self._run(node, "nft -f -", rules[node])

    def set_proxy_health(self, node: str, status: HTTPStatus) -> None:
        """Choose what the proxy's health port answers. Its rules stay."""
        if pipe := self._scripts[node].stdin:
            pipe.write(b"%d\n" % status)
            pipe.flush()

    def _add_service(self, namespace: str, address: str, *, port: int, is_local: bool) -> None:
        service: JsonObject = {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {"name": "web"},
            "spec": {
                "type": "LoadBalancer",
                "externalTrafficPolicy": "Local" if is_local else "Cluster",
                "selector": {**_LABELS},
                "ports": [{"port": 80, "targetPort": port}],
            },
        }
        status: JsonObject = {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}}
        self._ask(lambda api: api.create(SERVICES.path(namespace), service))
        self._ask(lambda api: api.patch(SERVICES.path(namespace, "web", "status"), status))

    def start_clients(self, connections: int = CONNECTIONS) -> None:
        """Begin to measure."""
        self._start_script(CLIENT, "clients.py", ADDRESS, str(connections), *_NEW_CLIENTS)

    def stop_clients(self) -> Harm:
        """Return what the clients have lost."""
        return msgspec.json.decode(self._end_script(CLIENT), type=Harm)

    def add_pod(self, node: str) -> None:
        self._pods[node] = self.lab.add_pod(f"web-{node}", node, labels=_LABELS).ips[0]

    def drain_pod(self, node: str, *, seconds: float) -> None:
        """Show a Pod as terminating and serving for a time, and then as its own replacement."""
        conditions = {"ready": False, "serving": True, "terminating": True}
        endpoint = {"addresses": [self._pods[node]], "nodeName": node, "conditions": conditions}
        draining: JsonObject = {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {"name": "draining", "labels": {"kubernetes.io/service-name": "web"}},
            "addressType": "IPv4",
            "ports": [{"name": "", "port": 8080}],
            "endpoints": [endpoint],
        }
        pod = PODS.path("default", f"web-{node}")
        self._ask(lambda api: api.create(ENDPOINT_SLICES.path("default"), draining))
        self._ask(lambda api: api.patch(pod, {"metadata": {"labels": None}}))
        time.sleep(seconds)
        self._ask(lambda api: api.patch(pod, {"metadata": {"labels": {**_LABELS}}}))
        time.sleep(seconds / 2)
        self._ask(lambda api: api.delete(ENDPOINT_SLICES.path("default", "draining")))

    def delete_pod(self, node: str) -> None:
        self.lab.delete_pod(f"web-{node}")
        del self._pods[node]

    def exclude(self, node: str) -> None:
        """Give the Node the label that keeps load balancers away."""
        patch: JsonObject = {"metadata": {"labels": {EXCLUDE_LABEL: "true"}}}
        self._ask(lambda api: api.patch(NODES.path(None, node), patch))

    def drop(self, match: str, *nodes: str) -> None:
        """Let the firewalls of these nodes drop what arrives and matches, in nftables' syntax."""
        chain = f'type filter hook input priority 0; iifname "{INTERFACE}" {match} drop;'
        for node in nodes:
            self._run(node, "nft -f -", f"table inet firewall {{\nchain input {{ {chain} }}\n}}\n")

    def part(self, one: str, other: str) -> None:
        """Drop all IP packets between two nodes."""
        for node, peer in ((one, other), (other, one)):
            self.drop(f"ether saddr {self._nodes[peer].mac}", node)

    def interrupt(self, node: str, *faults: str, seconds: float) -> None:
        """Keep these faults of the lab for a time."""
        for fault in faults:
            self.lab.fault(fault, node)
        time.sleep(seconds)
        for fault in faults:
            self.lab.heal(fault, node)

    def power_off(self, node: str) -> None:
        """Cut the cable first, so that no other node sees the speaker's sockets close."""
        self.lab.fault("port-down", node)
        self.lab.fault("kill", node)

    def power_on(self, node: str) -> None:
        """Boot a node whose kubelet was stopped."""
        self._run(node, "conntrack --flush")
        self.lab.heal("port-down", node)
        self._start_script(node, "kubelet.py")
        self.lab.heal("kill", node)

    def stop_kubelet(self, node: str) -> None:
        self._end_script(node)

    def kill_all(self, node: str) -> None:
        """Do as `k3s-killall.sh`: the host stays up, without kubelet, containers or proxy rules."""
        self.stop_kubelet(node)
        self.lab.fault("kill", node)
        self._run(node, f"nft delete table inet {TABLE}")

    def await_speaker(self, node: str) -> None:
        retries = "--retry 60 --retry-delay 1 --retry-all-errors"
        self._run(node, f"curl -sSf {retries} http://127.0.0.1:17472/readyz")

    def _start_script(self, host: str, name: str, *arguments: str) -> None:
        path = str(Path(__file__).with_name(name))
        argv = self.lab.enter_argv(host, [sys.executable, "-IS", path, *arguments])
        script = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._scripts[host] = script
        if script.stdout is None or not script.stdout.readline():
            raise BenchError(f"{name} did not start on {host}")

    def _end_script(self, host: str) -> bytes:
        return self._scripts.pop(host).communicate()[0]

    def _run(self, host: str, command: str, stdin: str = "") -> str:
        done = self.lab.exec(host, command.split(), stdin=stdin, timeout_s=90)
        if done.returncode:
            raise BenchError(f"{command!r} failed on {host}: {done.stderr.strip()}")
        return done.stdout

    def _ask(self, request: Callable[[ApiClient], Awaitable[object]]) -> None:
        async def ask() -> None:
            async with connect(self.lab.kubeconfig) as api:
                await request(api)

        asyncio.run(ask())


async def _clear_objects(api: ApiClient) -> None:
    services = (SERVICES.path(namespace, "web") for namespace in ("default", _OTHER_NAMESPACE))
    for path in (*services, SERVICE_L2_STATUSES.path(POOL_NAMESPACE)):
        with suppress(NotFoundError):
            await api.delete(path)
    for node in ALL:
        await api.patch(NODES.path(None, node), {"metadata": {"labels": {EXCLUDE_LABEL: None}}})
