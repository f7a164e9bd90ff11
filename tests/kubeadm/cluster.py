"""A cluster that kubeadm makes of a lab's nodes, as its administrator sees it."""

import json
import re
import shlex
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.kubeadm.images import write_images
from tests.support.cluster import wait_until
from tests.support.lab_cluster import LabCluster

from ferrolb.sandbox import START_S
from ferrolb.sandbox.envtest import Binaries
from ferrolb.sandbox.lab import Completed, KubeletKind, Lab, LabOptions

VIP, VIP6 = "10.99.0.10", "fd00:99::10"
WORKER = "n4"
MANIFESTS = "/etc/kubernetes/manifests"
VIP_MANIFEST = f"{MANIFESTS}/ferrolb-vip.yaml"

_COMMAND_S = 900.0
"""kubeadm gives up by itself before that, and says why."""
_LOGIN = 'cd && exec env -i HOME="$HOME" PATH="${PATH%%:*}:/usr/sbin:/usr/bin:/sbin:/bin" "$@"'
"""Only the node's own programs and the system's: no `ferrolb`, no kubeconfig and no proxy."""
_BEGAN = time.monotonic()


def say(text: str) -> None:
    """Report a step or a figure, with the time since the tests' start."""
    sys.stdout.write(f"{time.monotonic() - _BEGAN:6.0f} s  {text}\n")
    sys.stdout.flush()


def wait(what: str, check: Callable[[], Any]) -> Any:
    """Wait for something that includes the start of programs."""
    return wait_until(what, check, deadline_s=START_S)


def ipv4(node: str) -> str:
    return f"10.99.0.{10 + int(node[1:])}"


def ipv6(node: str) -> str:
    return f"fd00:99::{10 + int(node[1:])}"


@dataclass(kw_only=True)
class KubeadmCluster(LabCluster):
    """kubectl runs on the lab's client, and reaches the API by the floating address."""

    binaries: Binaries
    """Those that its nodes have now."""
    addresses: tuple[str, ...]
    """The floating ones."""
    control_plane: list[str] = field(default_factory=list)
    workers: list[str] = field(default_factory=list)

    @property
    def nodes(self) -> list[str]:
        return [*self.control_plane, *self.workers]

    def run(self, host: str, script: str, *, stdin: str = "") -> Completed:
        """Run a script in a root shell of a node, or on the client."""
        shell = ["bash", "-eo", "pipefail", "-c", script]
        if host == "client":
            argv = ["env", *(f"{name}={value}" for name, value in self.environment.items()), *shell]
        else:
            argv = ["env", "HOME=/run", "sh", "-c", _LOGIN, "login", *shell]
        return self.lab.exec(host, argv, stdin=stdin, timeout_s=_COMMAND_S)

    def on(self, host: str, script: str, *, stdin: str = "") -> str:
        """Return what a script prints; it must succeed."""
        done = self.run(host, script, stdin=stdin)
        assert done.returncode == 0, f"on {host}: {script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def kubectl(self, *arguments: str, stdin: str = "", ok: bool = True) -> str:
        assert ok
        return self.on("client", shlex.join(["kubectl", *arguments]), stdin=stdin)

    def holders(self, address: str = VIP) -> list[str]:
        """Return the nodes whose kernel has a floating address."""
        show = f'[ -z "$(ip -n $node address show to {address})" ] || echo $node'
        script = f"for node in {' '.join(self.nodes)}; do {show}; done"
        return self.lab.exec("sw", ["sh", "-ec", script]).stdout.split()

    def wait_moved(self, former: str) -> str:
        """Wait until another node has the address, and return that."""
        (holder,) = wait(f"the address leaves {former}", lambda: {*self.holders()} - {former})
        return holder

    def wait_whole(self) -> str:
        """Wait until all servers and kube-proxies work; return the one holder of the addresses."""
        for node in self.control_plane:
            wait(f"{node} knows all servers as ready", lambda n=node: self._knows_all(n))
        for node in self.nodes:
            self.wait_answer(node, "https://10.96.0.1/readyz")

        def only_holder() -> str:
            first, *others = (self.holders(address) for address in self.addresses)
            return first[0] if len(first) == 1 and all(one == first for one in others) else ""

        holder = wait("one node has the addresses", only_holder)
        for address in self.addresses:
            self.wait_answer("client", f"https://{in_url(address)}:6443/readyz")
        return str(holder)

    def wait_answer(self, host: str, url: str) -> None:
        """Wait until a host gets a page; the server's certificate must be the cluster's."""
        curl = ["curl", "-sf", "-m2", "--cacert", str(self.folder / "ca.crt"), url]
        wait(f"{host} gets {url}", lambda: self.lab.exec(host, curl).returncode == 0)

    def containers(self, node: str, name: str) -> set[str]:
        """Return the IDs of a node's running containers of this name."""
        label = shlex.quote(f'labels."io.kubernetes.container.name"=={name}')
        named = self.on(node, f"ctr -n k8s.io containers list --quiet {label}").split()
        tasks = self.on(node, "ctr -n k8s.io tasks list").splitlines()
        return {line.split()[0] for line in tasks if "RUNNING" in line} & {*named}

    def replace_kube_proxies(self) -> None:
        """Give every node a kube-proxy that has just started, and has read the Services."""
        old = {node: self.containers(node, "kube-proxy") for node in self.nodes}
        proxies = ("-n=kube-system", "daemonset/kube-proxy")
        (container,) = self.get(*proxies)["spec"]["template"]["spec"]["containers"]
        # kube-proxy 1.34.0 leaves its map of Services empty if it finds its predecessor's rules
        flush = {
            "name": "flush",
            "image": container["image"],
            "command": ["nft", "flush ruleset"],
            "securityContext": {"privileged": True},
        }
        template = {
            "metadata": {"annotations": {"replaced": str(time.monotonic())}},
            "spec": {"initContainers": [flush]},
        }
        at_once = {"rollingUpdate": {"maxUnavailable": "100%"}}
        patch = {"spec": {"updateStrategy": at_once, "template": template}}
        self.kubectl("patch", *proxies, f"--patch={json.dumps(patch)}")
        for node in self.nodes:
            wait(f"{node} has a new one", lambda n=node: self.containers(n, "kube-proxy") - old[n])
        for node in self.nodes:
            wait(f"that of {node} has written its rules", lambda n=node: self._has_synced(n))

    def load(self, node: str, archive: Path) -> None:
        self.on(node, f"ctr -n k8s.io images import {archive}")

    def install_package(self, node: str, program: Path) -> None:
        """Replace a node's kubeadm or kubelet."""
        self.on(node, f'ln -sf {program} "$(command -v {program.name})"')

    @contextmanager
    def without_pods(self, node: str, *names: str) -> Iterator[None]:
        """Move the manifests of static Pods away during the block."""
        files = " ".join(f"{name}.yaml" for name in names)
        self.on(node, f"cd {MANIFESTS}; mv {files} ..")
        try:
            yield
        finally:
            for name in names:  # an API server would use up its 30 s of grace
                for container in self.containers(node, name):
                    self.run(node, f"ctr -n k8s.io tasks kill --signal=KILL {container}")
            self.on(node, f"cd {MANIFESTS}/..; mv {files} {MANIFESTS}")

    def without_api_server(self, node: str) -> AbstractContextManager[None]:
        return self.without_pods(node, "kube-apiserver")

    @contextmanager
    def without_power(self, node: str) -> Iterator[None]:
        self.lab.fault("power-off", node)
        try:
            yield
        finally:
            self.lab.heal("power-off", node)

    def begin_shutdown(self, node: str) -> None:
        """Do what systemd does first: end the kubelet, and send SIGTERM to every container."""
        self.on(node, "systemctl stop kubelet")
        self.on(node, "kill $(ctr -n k8s.io tasks list | awk '/RUNNING/ {print $2}') || true")

    def _has_synced(self, node: str) -> bool:
        page = self.lab.exec(node, ["curl", "-sf", "-m5", "http://127.0.0.1:10249/metrics"]).stdout
        return bool(re.search(r"_sync_proxy_rules_duration_seconds_count\S* [1-9]", page))

    def _knows_all(self, node: str) -> bool:
        page = self.lab.exec(node, ["curl", "-sf", "-m5", "http://127.0.0.1:7475/status"]).stdout
        rows = json.loads(page or "{}").get("nodes", ())
        ready = {row["node"] for row in rows if row["apiServer"] == "ready"}
        return ready == {ipv4(one) for one in self.control_plane}


def in_url(address: str) -> str:
    return f"[{address}]" if ":" in address else address


@contextmanager
def machines(
    folder: Path, binaries: Binaries, *, nodes: int, addresses: tuple[str, ...] = (VIP,)
) -> Iterator[KubeadmCluster]:
    """Boot nodes that have kubeadm, the kubelet and Kubernetes' images, and nothing of FerroLB."""
    archive = write_images(binaries, folder)
    options = LabOptions(
        name="kubeadm",
        root=folder,
        nodes=nodes,
        kubelet=KubeletKind.REAL,
        kubelet_path=binaries.kubelet,
        kubeadm_path=binaries.kubeadm,
        backend_path=binaries.backend,
        images=(archive,),
    )
    try:
        with Lab.up(options, progress=say) as lab:
            for disk in lab.folder.glob("disks/*/"):
                (disk / "bin/kubectl").symlink_to(shutil.which("kubectl"))
            yield KubeadmCluster(
                folder=folder,
                kubeconfig=folder / "admin.conf",
                lab=lab,
                binaries=binaries,
                addresses=addresses,
            )
    finally:
        archive.unlink()
