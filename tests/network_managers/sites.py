"""A lab whose nodes run a speaker and `ferrolb vip`, and what a client sees of their addresses."""

import json
import sys
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import Final

from tests.network_managers.machines import Machine, Programs
from tests.support import vip_server
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_router import RoutedCluster, web
from tests.support.tls import key_pem, pem, signed
from tests.support.vip_lab import FERROLB, VIP, VIP6

from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab import Lab, LabOptions
from ferrolb.vip import new_key

FLOATING: Final = (VIP, VIP6)
SERVICE: Final = ("192.168.100.1", "fd00:100::1")
API_PORT: Final = 6444
"""The lab's own API server has 6443 on each node."""
LIFETIME_S: Final = 8
PATIENT_S: Final = 3.0
"""A failover time with which no delay of a busy machine moves an address."""

_HERE: Final = Path(__file__).parent


def url(ip):
    host = f"[{ip}]" if ":" in ip else ip
    return f"https://{host}:{API_PORT}" if ip in FLOATING else f"http://{host}:80"


class Site(RoutedCluster):
    @cached_property
    def programs(self):
        return Programs(self.lab)

    @cached_property
    def nodes(self):
        return {node.name: node for node in self.lab.status().nodes}

    @cached_property
    def stop_vip(self):
        """For each node, a function that takes a signal's name."""
        return {}

    def machine(self, host):
        return Machine(self.programs, host)

    def start_service(self):
        """Its Pod is on n1, and n2 announces it."""
        self.lab.add_pod("web", "n1", labels={"app": "web"})
        preferred = {"weight": 100, "preference": {"matchLabels": {"kubernetes.io/hostname": "n2"}}}
        self.apply(
            pool("near", f"{SERVICE[0]}/32", f"{SERVICE[1]}/128"),
            advertisement(ipAddressPools=["near"], preferredNodeSelectors=[preferred]),
            web("web", ipFamilyPolicy="RequireDualStack"),
        )
        self.wait_served(*SERVICE)

    def start_vips(self, *flags):
        authority = signed("cluster", is_authority=True)
        certificate, key = signed("kubernetes.default.svc", authority=authority)
        (self.folder / "ca.crt").write_bytes(pem(authority[0]))
        (self.folder / "server.crt").write_bytes(pem(certificate))
        (self.folder / "server.key").write_bytes(key_pem(key))
        (self.folder / "vip.key").write_text(new_key())
        server = (vip_server.__file__, "::", str(API_PORT), str(self.folder))
        for name in self.nodes:
            self.programs.start("server", name, sys.executable, "-P", *server)
            self.start_vip(name, *flags)

    def start_vip(self, name, *flags):
        flags += (
            *(f"--address={ip}" for ip in FLOATING),
            *(f"--peer={node.ipv4}" for node in self.nodes.values()),
            *(f"--key-file={self.folder}/vip.key", f"--ca-file={self.folder}/ca.crt"),
            *(f"--api-server=127.0.0.1:{API_PORT}", f"--restart-grace={LIFETIME_S}"),
        )
        self.stop_vip[name] = self.programs.start_daemon("vip", name, *FERROLB, "vip", *flags)

    def ready_vips(self, name):
        """Return how many nodes with a ready server this node's `vip` knows."""
        page = self.lab.exec(name, ["curl", "-s", "http://127.0.0.1:7475/status"]).stdout
        rows = json.loads(page or "{}").get("nodes", ())
        return sum(row["apiServer"] == "ready" for row in rows)

    def wait_settled(self):
        """Wait until all programs know each other, and one node serves each address."""
        everyone = {len(self.nodes)}
        wait_until(
            "each vip knows all the others",
            lambda: {*map(self.ready_vips, self.nodes)} == everyone,
            deadline_s=START_S,
        )
        self.wait_members()
        wait_until("one holder", lambda: len(self.holders(VIP)) == len(self.holders(VIP6)) == 1)
        wait_until("n2 announces", lambda: self.nodes_answering(SERVICE[0]) == {"n2"})
        self.wait_served(*FLOATING, *SERVICE)

    def is_served(self, ip):
        return self.lab.exec("client", ["curl", "-sfk", "--max-time", "1", url(ip)]).returncode == 0

    def wait_served(self, *ips):
        wait_until(f"{ips} answer", lambda: all(map(self.is_served, ips)))

    def addresses(self, name):
        """Return the addresses of a node's card in the kernel's order, with their details."""
        (card,) = json.loads(self.lab.exec(name, ["ip", "-j", "address", "show", "eth0"]).stdout)
        return {one["local"]: one for one in card["addr_info"]}

    def holders(self, ip):
        return [name for name in self.nodes if ip in self.addresses(name)]

    @contextmanager
    def undisturbed(self, what, ips=(*FLOATING, *SERVICE), *, gap_s=PATIENT_S):
        """Meanwhile, open connections must survive, and new ones succeed. Print the gaps."""
        with self.watched(ips) as seen:
            yield
        sys.stdout.write(f"{what}: {seen}\n")
        assert all(gap < gap_s and is_open for gap, is_open in seen.values()), (what, seen)

    @contextmanager
    def watched(self, ips=(*FLOATING, *SERVICE)):
        """Run a client meanwhile. Afterwards, the result has each address's longest gap between
        new connections, and whether an open connection has survived."""
        argv = (sys.executable, "-P", str(_HERE / "client.py"), *map(url, ips))
        client, seen = self.programs.start("client", "client", *argv), {}
        assert client.stdout.readline() == "open\n", self.lab.log("client-client")
        yield seen
        seen.update(json.loads(client.communicate()[0]))


@contextmanager
def running_site(folder, **options):
    site = None
    try:
        with Lab.up(LabOptions(root=folder, **options)) as lab:
            yield (site := Site(folder=folder, kubeconfig=lab.kubeconfig, lab=lab))
    finally:
        if site:
            site.programs.close()
