"""An administrator who follows `docs/vip.md` and `docs/install.md`, and types their commands.

What is typed differs from the pages in the addresses, the image's name, and the flags below.
"""

import base64
import re
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import yaml
from tests.kubeadm.cluster import (
    VIP,
    VIP6,
    VIP_MANIFEST,
    WORKER,
    KubeadmCluster,
    ipv4,
    ipv6,
    say,
    wait,
)
from tests.kubeadm.images import version_of
from tests.nodes.conftest import IMAGE, MANIFEST, ROOT, TAG, wait_installed
from tests.support.examples import blocks, is_shown

OUR_IMAGE = f"localhost/ferrolb:{TAG}"
FIRST_THREE = ("n1", "n2", "n3")

ON_CGROUP_V1 = "--ignore-preflight-errors=SystemVerification"
"""Real nodes need that version of control groups, which kubeadm refuses since 1.35."""
_NO_INTERNET = "--kubernetes-version={version} --skip-phases=addon"
"""There is no image of CoreDNS, and `install_kube_proxy` runs the other add-on's phase."""
_SERVICE_NETWORKS = {VIP: "10.96.0.0/16", VIP6: "fd00:96::/112"}
"""kubeadm's default includes the lab's segment, to which kube-proxy would then drop all packets."""


def written(page: str, heading: str, language: str = "sh") -> str:
    """Return the one block of this language below a heading, with the lab's addresses."""
    (text,) = (
        block.text
        for block in blocks(f"docs/{page}")
        if (block.heading, block.language) == (heading, language)
    )
    return text.replace("192.168.1.", "10.99.0.").replace("2001:db8::", "fd00:99::")


def on_each(nodes: Iterable[str], work: Callable[[str], object]) -> None:
    """Do something on several nodes at the same time."""
    with ThreadPoolExecutor() as pool:
        list(pool.map(work, nodes))


def _deleting_first(script: str) -> str:
    return script.replace(" mv ", f" rm {VIP_MANIFEST} && mv ")


@dataclass
class Administrator:
    cluster: KubeadmCluster
    _printed: str = ""
    """By `kubeadm init`."""

    def build_control_plane(self) -> None:
        """Make a cluster of three control-plane nodes."""
        on_each(FIRST_THREE, self.prepare)
        first, *others = FIRST_THREE
        self._init(first)
        (join,) = (one for one in self._printed_joins() if "--control-plane" in one)
        for node in others:
            self._join_control_plane(node, join)

    def join_worker(self) -> None:
        self.prepare(WORKER)
        (join,) = (one for one in self._printed_joins() if "--control-plane" not in one)
        self.cluster.on(WORKER, f"{join} {ON_CGROUP_V1}")
        self.cluster.workers.append(WORKER)
        say(f"{WORKER} has joined as a worker")

    def install(self) -> None:
        """Install controller and speakers on a cluster without workers, and a Service `web`."""
        for heading in ("Without a registry", "Without workers"):
            commands = re.findall(r"^\$ (.+)", written("install.md", heading, "console"), re.M)
            self.cluster.on("client", "\n".join(commands).replace("dist/", f"{MANIFEST.parent}/"))
        wait_installed(self.cluster)
        self.cluster.apply((ROOT / "scripts/cluster/web.yaml").read_text())
        say("FerroLB is installed")

    def prepare(self, node: str) -> None:
        """Do what comes before `kubeadm init` or `join`."""
        command = written("install.md", "Without a registry")
        self.cluster.on(node, command.replace("ferrolb-amd64.tar", str(IMAGE.absolute())))
        if VIP6 in self.cluster.addresses:
            command = written("vip.md", "Both IP families").replace(ipv4("n1"), ipv4(node))
            self.cluster.on(node, command.replace(ipv6("n1"), ipv6(node)))

    def type(self, node: str, script: str, *, image: str = OUR_IMAGE, run: str = "ferrolb") -> str:
        """Run a script in a node's shell, in which `ferrolb` is the command `run` in an image."""
        shell = re.sub(r"IMAGE=\S+", f"IMAGE={image}", written("vip.md", "The command on a node"))
        shell = shell.replace('ferrolb "$@"', f'{run} "$@"')
        addresses = " ".join(f"--address {address}" for address in self.cluster.addresses)
        return self.cluster.on(node, shell + script.replace(f"--address {VIP}", addresses))

    def check_status(self, holder: str) -> None:
        """Each of the first three nodes must show the page's status, but for the holder."""
        command, header, *rows = written("vip.md", "The other nodes", "text").splitlines()
        rows = [row.removesuffix(VIP) for row in rows]
        rows = [f"{row} {VIP}" if row.startswith(ipv4(holder)) else row for row in rows]
        command, shown = command.removeprefix("$ "), "\n".join([header, *rows])
        for node in FIRST_THREE:  # on a busy machine, a server is `slow` now and then
            wait(f"{node} shows\n{shown}", lambda n=node: is_shown(self.type(n, command), shown))

    def put_in_manifest(self, node: str, *, flags: str = "") -> None:
        """Give a node a manifest with today's peers, and further flags."""
        self._replace_vip(node, self._new_manifest(flags))

    def put_in_release(self, node: str, **image: str) -> None:
        """Give a node the manifest that 0.6 prints."""
        script = self._new_manifest().replace("--append-hash ", "")
        self._replace_vip(node, _deleting_first(script), **image)

    def change_image(self, node: str) -> None:
        """Edit a node's manifest of 0.6, so that it has our image and another name."""
        edit = f"sed 's|image: .*|image: {OUR_IMAGE}|; s|^  name: .*|&-edited|' {VIP_MANIFEST} >"
        self._replace_vip(node, _deleting_first(edit + self._new_manifest().partition(">")[2]))

    def add_node(self, node: str) -> None:
        """Add a control-plane node to a cluster whose `kubeadm init` may be long ago."""
        self.prepare(node)
        join = self.cluster.on(self.cluster.control_plane[0], written("vip.md", "Add a node"))
        self._join_control_plane(node, join.strip())

    def remove_node(self, node: str) -> None:
        (server,) = self.cluster.containers(node, "kube-apiserver")
        by_name, rest = written("vip.md", "Remove or reset a node").split("\n", 1)
        assert by_name == "pkill -x kube-apiserver"  # the same signal, without needing procps
        self.cluster.on(node, f"ctr -n k8s.io tasks kill {server}\n{rest}")
        self.cluster.control_plane.remove(node)
        self.cluster.wait_whole()
        self.cluster.kubectl("delete", "node", node)
        say(f"{node} is reset")

    def install_kube_proxy(self) -> None:
        """Run kubeadm's phase for it: by default it would resize the machine's conntrack table."""
        cluster = {
            "apiVersion": "kubeadm.k8s.io/v1beta4",
            "kind": "ClusterConfiguration",
            "kubernetesVersion": version_of(self.cluster.binaries),
            "controlPlaneEndpoint": f"{VIP}:6443",
        }
        proxy = {
            "apiVersion": "kubeproxy.config.k8s.io/v1alpha1",
            "kind": "KubeProxyConfiguration",
            "mode": "nftables",
            "conntrack": {"maxPerCore": 0},
            "oomScoreAdj": 0,
        }
        self.cluster.on(
            self.cluster.control_plane[0],
            "cat > proxy.yaml; kubeadm init phase addon kube-proxy --config proxy.yaml",
            stdin=yaml.safe_dump_all([cluster, proxy]),
        )

    def fetch_kubeconfig(self) -> None:
        """Copy the administrator's kubeconfig to the client; curl gets its parts as files."""
        text = self.cluster.on(self.cluster.control_plane[0], "cat /etc/kubernetes/admin.conf")
        self.cluster.kubeconfig.write_text(text)
        config = yaml.safe_load(text)
        parts = config["clusters"][0]["cluster"] | config["users"][0]["user"]
        for name, keys in {
            "ca.crt": ["certificate-authority-data"],
            "admin.pem": ["client-certificate-data", "client-key-data"],
        }.items():
            data = b"".join(base64.b64decode(parts[key]) for key in keys)
            (self.cluster.folder / name).write_bytes(data)

    def _init(self, node: str) -> None:
        flags = _NO_INTERNET.format(version=version_of(self.cluster.binaries))
        networks = ",".join(_SERVICE_NETWORKS[address] for address in self.cluster.addresses)
        flags += f" {ON_CGROUP_V1} --service-cidr={networks}"
        if VIP6 in self.cluster.addresses:
            flags += f" --apiserver-cert-extra-sans={VIP6}"
        script = written("vip.md", "The first node")
        self._printed = self.type(node, script.replace("kubeadm init", f"kubeadm init {flags}"))
        self.cluster.control_plane.append(node)
        self.fetch_kubeconfig()
        self.install_kube_proxy()
        say(f"kubeadm init has ended on {node}")

    def _new_manifest(self, flags: str = "") -> str:
        peers = "".join(f"--peer {ipv4(one)} " for one in self.cluster.control_plane)
        script = written("vip.md", "Put in a new manifest")
        return re.sub(r"(--peer \S+ )+", f"{peers}{flags} ", script)

    def _replace_vip(self, node: str, script: str, **image: str) -> None:
        old = self.cluster.containers(node, "vip")
        self.type(node, script, **image)
        wait(f"{node} ends its old vip", lambda: not self.cluster.containers(node, "vip") & old)
        self.cluster.wait_whole()

    def _printed_joins(self) -> list[str]:
        return re.findall(r"kubeadm join .+", self._printed.replace("\\\n", ""))

    def _join_control_plane(self, node: str, join: str) -> None:
        self.cluster.on(node, f"{join} {ON_CGROUP_V1}")
        # the lab has no ssh
        copy = re.fullmatch(r"ssh \S+ (.+) \| (.+)\n", written("vip.md", "The other nodes"))
        assert copy
        files = self.cluster.on(self.cluster.control_plane[0], copy[1])
        self.cluster.on(node, copy[2], stdin=files)
        self.cluster.control_plane.append(node)
        self.cluster.wait_whole()
        say(f"{node} has joined the control plane")
