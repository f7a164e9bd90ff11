"""Three control-plane nodes and a client on one segment, in private network namespaces.

Each node can run `ferrolb vip` and a real API server that refuses anonymous requests. They share
one etcd, by a Unix socket.
"""

import json
import os
import select
import signal
import sys
import time
from contextlib import contextmanager

from tests.support import vip_client, vip_server, vip_watch
from tests.support.cluster import wait_until
from tests.support.netns import new_world
from tests.support.tls import key_pem, pem, signed

from ferrolb.sandbox.envtest import EnvtestOptions, find_binaries
from ferrolb.sandbox.envtest.credentials import prepare_credentials
from ferrolb.sandbox.envtest.flags import api_server_argv, etcd_argv
from ferrolb.vip import new_key

VIP, VIP6, CLIENT = "10.99.0.100", "fd00:99::100", "10.99.0.1"
NODES = {"n1": "10.99.0.11", "n2": "10.99.0.12", "n3": "10.99.0.13"}
PATIENCE_S = 180.0
FERROLB = (sys.executable, "-m", "ferrolb")
PATIENT = ("--api-timeout=30s", "--restart-grace=600")
"""With these, no delay of a busy machine is a reason to move."""


class Watch:
    """A connection of `vip_watch`."""

    def __init__(self, program):
        self._program = program
        assert self.read() == "ok"

    def read(self):
        """Wait for the next answer (`ok`), or for the connection's end (`ended`)."""
        assert select.select([self._program.stdout], [], [], 60)[0], "the client still waits"
        return self._program.stdout.readline().strip()

    def ask(self):
        self._program.stdin.write("\n")
        self._program.stdin.flush()
        return self.read()


class VipLab:
    def __init__(self, world, folder):
        self.world, self.folder, self.programs = world, folder, {}
        self._token = prepare_credentials(folder, None, [VIP, VIP6]).administrator
        authority = signed("clients", is_authority=True)
        certificate, key = signed("nobody", authority=authority)
        (folder / "clients.crt").write_bytes(pem(authority[0]))
        (folder / "client.pem").write_bytes(pem(certificate) + key_pem(key))
        (folder / "vip.key").write_text(new_key())
        script = ["ip link add br0 up type bridge mcast_snooping 0"]
        for host, ip in {"client": CLIENT, **NODES}.items():
            script += (
                f"ip netns add {host}",
                f"ip netns exec {host} sysctl -q net.ipv6.conf.default.accept_dad=0",
                f"ip link add {host} up master br0 type veth peer name eth0 netns {host}",
                f"ip -n {host} address add {ip}/24 dev eth0",
                f"ip -n {host} address add fd00:99::{ip.split('.')[-1]}/64 dev eth0",
                f"ip -n {host} link set lo up",
                f"ip -n {host} link set eth0 up",
            )
        script += (f"ip -n {node} route add default via {CLIENT}" for node in NODES)
        world.run("sh", "-ec", "\n".join(script))

    def start(self, name, host, *argv):
        inside = ("sh", "-c", 'cd "$0" && exec "$@" >&2', str(self.folder), *argv)
        log = self.folder / f"{name}-{host}.log"
        self.programs[name, host] = self.world.start(*inside, at=host, log=log)

    def kill(self, name, host, number=signal.SIGKILL):
        program = self.programs[name, host]
        self.world.kill(program, number)
        if number == signal.SIGCONT:
            program.send_signal(number)  # nsenter stops with its child
        elif number == signal.SIGTERM:
            program.wait(PATIENCE_S)

    def start_etcd(self):
        self.start("etcd", "client", *etcd_argv(self._envtest(), self.folder))

    def server_argv(self):
        argv = api_server_argv(self._envtest(), self.folder, address="::", port=6443)
        return (*argv, "--anonymous-auth=false", "--client-ca-file=clients.crt")

    def start_server(self, node, *flags):
        self.start("server", node, *self.server_argv(), "--shutdown-delay-duration=5s", *flags)

    def start_stand_in(self, node, address="::"):
        self.start("server", node, sys.executable, "-P", vip_server.__file__, address)

    def watch(self, host, ip):
        return Watch(self.world.start(sys.executable, "-P", vip_watch.__file__, ip, at=host))

    def start_vip(self, node, *flags, addresses=(VIP, VIP6), peers=(), before=(), name="vip"):
        files = ("--key-file=vip.key", "--ca-file=ca.crt", "--client-cert=client.pem")
        ips = [f"--address={ip}" for ip in addresses]
        ips += (f"--peer={ip}" for ip in peers or NODES.values())
        self.start(name, node, *before, *FERROLB, "vip", *ips, *files, *flags)

    def kubectl(self, ip=VIP):
        """Return the start of a command for the client."""
        return (
            *("kubectl", f"--kubeconfig={os.devnull}", f"--cache-dir={self.folder}/cache"),
            f"--server=https://{f'[{ip}]' if ':' in ip else ip}:6443",
            *(f"--certificate-authority={self.folder}/ca.crt", f"--token={self._token}"),
        )

    def holders(self, ip=VIP):
        return [node for node in NODES if self.world.run("ip", "-n", node, "a", "show", "to", ip)]

    def page(self, node, path):
        """Return a page of a node's program; nothing if that does not listen."""
        return self.world.run("sh", "-c", f"curl -s --noproxy '*' 127.0.0.1:7475{path}; :", at=node)

    def wait(self, what, check):
        return wait_until(what, check, deadline_s=PATIENCE_S)

    def wait_ready(self, *nodes):
        """Wait until these nodes know each other's servers as ready."""

        def knows_all(node):
            rows = json.loads(self.page(node, "/status") or "{}").get("nodes", ())
            ready = {row["node"] for row in rows if row["apiServer"] == "ready"}
            return ready >= {NODES[name] for name in nodes}

        self.wait(f"{nodes} are ready", lambda: all(map(knows_all, nodes)))

    def plug(self, node, *, is_in):
        self.world.run("ip", "link", "set", node, *(("master", "br0") if is_in else ("nomaster",)))

    def _envtest(self):
        return EnvtestOptions(binaries=find_binaries(os.environ))


@contextmanager
def vip_lab(folder):
    with new_world() as world:
        try:
            yield VipLab(world, folder)
        finally:
            for log in sorted(folder.glob("vip-*.log")):
                sys.stderr.write(f"{log}\n{log.read_text()[-3000:]}")


@contextmanager
def longest_gap(lab, gaps):
    """Yield the holder; append the longest time in which the client could not connect."""
    argv = (sys.executable, "-P", vip_client.__file__, VIP, f"{lab.folder}/ca.crt")
    lab.wait_ready(*NODES)
    time.sleep(3)
    client = lab.world.start(*argv, at="client")
    assert client.stdout.readline() == "connected\n"
    (owner,) = lab.holders()
    yield owner
    time.sleep(6)
    gaps.append(round(float(client.communicate()[0]), 3))
