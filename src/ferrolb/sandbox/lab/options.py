"""What a caller may choose of a lab."""

from __future__ import annotations

import json
import re
from dataclasses import asdict, dataclass
from enum import StrEnum
from ipaddress import ip_network
from pathlib import Path
from typing import TYPE_CHECKING, Final, Self

from ferrolb.sandbox.lab.errors import LabError

if TYPE_CHECKING:
    from ferrolb.model import IPNetwork

DEFAULT_NAME: Final = "default"

MAX_NODES: Final = 50
"""Every node is a speaker process of some 40 MB, and every broadcast wakes all of them; the
host's neighbour table (1,024 entries, all namespaces together) is spared by permanent entries."""

DEFAULT_SERVICE_NETWORKS: Final[tuple[IPNetwork, ...]] = (
    ip_network("192.168.100.0/24"),
    ip_network("172.31.249.0/24"),
    ip_network("203.0.113.0/24"),
    ip_network("fd00:100::/64"),
)
"""Where client and router look for Services on the segment: the pools of
OpenShift's documentation and of the demo, and one prefix for IPv6."""

_NAME: Final = re.compile(r"[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?")
"""Part of a path and of messages; short, since a Unix socket's path has at most 107 bytes."""


class ApiKind(StrEnum):
    """Which API server a lab starts."""

    DEV = "dev"
    """The development API server; the lab makes the EndpointSlices."""
    REAL = "real"
    """kube-apiserver, etcd and kube-controller-manager, which makes them."""


class ProxyKind(StrEnum):
    """What serves Services on the nodes."""

    OWN = "own"
    """One nftables table a node, written by the supervisor."""
    REAL = "real"
    """kube-proxy, one process a node."""
    NONE = "none"
    """Nothing: Services are announced and not reached, and the CPU is left to the speakers."""


class ProxyMode(StrEnum):
    """How the real kube-proxy writes its rules."""

    NFTABLES = "nftables"
    IPTABLES = "iptables"
    """Only on real nodes."""


class KubeletKind(StrEnum):
    """What runs the pods."""

    OWN = "own"
    """The lab itself: a pod is a small server, controller and speakers are programs of the lab."""
    REAL = "real"
    """containerd and a kubelet on each node; the lab installs nothing, as in any new cluster."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LabOptions:
    """Settings of one lab; the defaults are what `ferrolb lab up` takes."""

    name: str = DEFAULT_NAME
    """Several labs run side by side under different names."""
    nodes: int = 3
    kubeconfig: Path | None = None
    """An API server to use; None: one of the lab's own."""
    api: ApiKind = ApiKind.DEV
    """Which one that is."""
    kube_proxy: ProxyKind = ProxyKind.OWN
    kube_proxy_path: Path | None = None
    """The real kube-proxy; the code that builds the options finds it."""
    kube_proxy_mode: ProxyMode = ProxyMode.NFTABLES
    kubelet: KubeletKind = KubeletKind.OWN
    """`REAL` needs the real API server and kube-proxy, or `kubeadm_path`."""
    kubelet_path: Path | None = None
    backend_path: Path | None = None
    """The real kubelet, and the program of the lab's own image."""
    kubeadm_path: Path | None = None
    """Real nodes get this kubeadm, and the lab starts neither API server nor kube-proxy."""
    images: tuple[Path, ...] = ()
    """Archives of further images that real nodes have."""
    has_strict_admission: bool = False
    """A real API server enforces Pod Security `restricted`, and further admission plugins."""
    has_overlay: bool = False
    """Nodes reach each other's Pods by VXLAN, and no other host has a route to them."""
    service_networks: tuple[IPNetwork, ...] = DEFAULT_SERVICE_NETWORKS
    """Networks that are on the client's and the router's link."""
    root: Path | None = None
    """Folder in which labs have their folders; None: `default_root()`."""
    speaker_command: tuple[str, ...] = ()
    """What to run on a node instead of `ferrolb speaker`; the speaker's arguments follow it."""
    speaker_arguments: tuple[str, ...] = ()
    """Further arguments for every speaker."""
    keeps_connections: bool = False
    """The speakers get `--keep-connections`."""
    has_net_admin: bool = True
    """False: the speakers lack `NET_ADMIN`, as under MetalLB's operator."""
    failover_time_s: float | None = None
    """The speakers' `--failover-time`."""
    has_fast_failover: bool = False
    """Whether their time is 0.3 s unless the user sets one. Unlike the flag, this suits MetalLB."""
    has_controller: bool = True
    """False: the API server's own controller, or none, gives the addresses."""
    has_speakers: bool = True
    """False: nothing announces, so that a test may play the speaker itself."""
    log_level: str = "info"
    """Of controller and speakers."""

    def check(self) -> None:
        """Raise LabError if a setting is out of range."""
        if not _NAME.fullmatch(self.name):
            raise LabError(
                f"{self.name!r} is no name for a lab: lower-case letters, digits and '-', "
                "at most 32 of them"
            )
        if not 1 <= self.nodes <= MAX_NODES:
            raise LabError(f"a lab has 1 to {MAX_NODES} nodes, not {self.nodes}")
        if self.kubeconfig is not None and not self.kubeconfig.is_file():
            raise LabError(f"kubeconfig {self.kubeconfig} is not a file")
        if self.kubeconfig is not None and self.api is ApiKind.REAL:
            raise LabError("a lab that is given a kubeconfig starts no API server of its own")
        if self.kube_proxy is ProxyKind.REAL and self.kube_proxy_path is None:
            raise LabError("there is no kube-proxy: `make envtest-build` builds it")
        if self.kubelet is KubeletKind.REAL:
            self._check_real_nodes()
        elif self.images:
            raise LabError("only real nodes have images")
        elif self.kubeadm_path is not None:
            raise LabError("only real nodes have kubeadm")
        elif self.kube_proxy_mode is not ProxyMode.NFTABLES:
            raise LabError(f"only real nodes run kube-proxy in {self.kube_proxy_mode} mode")

    def _check_real_nodes(self) -> None:
        if self.has_overlay:
            raise LabError("real nodes have no overlay")
        is_real = self.api is ApiKind.REAL and self.kube_proxy is ProxyKind.REAL
        if not is_real and self.kubeadm_path is None:
            raise LabError("a real kubelet needs a real API server and a real kube-proxy")
        if self.kubelet_path is None or self.backend_path is None:
            raise LabError("there is no kubelet: `make envtest-build` builds it")
        for image in self.images:
            if not image.is_file():
                raise LabError(f"image {image} is not a file")

    def encode(self) -> bytes:
        """Return the settings as text, for another process."""
        return json.dumps(asdict(self), default=str).encode()

    @classmethod
    def decode(cls, text: bytes) -> Self:
        """Read what `encode` has written."""
        fields = json.loads(text)
        return cls(
            **{
                **fields,
                "kubeconfig": _path(fields["kubeconfig"]),
                "api": ApiKind(fields["api"]),
                "kube_proxy": ProxyKind(fields["kube_proxy"]),
                "kube_proxy_path": _path(fields["kube_proxy_path"]),
                "kube_proxy_mode": ProxyMode(fields["kube_proxy_mode"]),
                "kubelet": KubeletKind(fields["kubelet"]),
                "kubelet_path": _path(fields["kubelet_path"]),
                "backend_path": _path(fields["backend_path"]),
                "kubeadm_path": _path(fields["kubeadm_path"]),
                "images": tuple(map(Path, fields["images"])),
                "root": _path(fields["root"]),
                "service_networks": tuple(map(ip_network, fields["service_networks"])),
                "speaker_command": tuple(fields["speaker_command"]),
                "speaker_arguments": tuple(fields["speaker_arguments"]),
            }
        )


def _path(text: str | None) -> Path | None:
    return None if text is None else Path(text)
