"""The users, kubeconfig paths and addresses by which kubelets join a test control plane."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pathlib import Path

ADVERTISED: Final = "192.0.2.1"
"""The address at which Pods reach the API server of a test control plane.

It must not be a loopback address, so it is taken from the unused documentation range. The code that
runs the nodes must make the API server reachable at this address on each of them.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeAccess:
    """The node names of a test control plane, and the folder with their kubeconfigs and socket."""

    names: tuple[str, ...]
    folder: Path

    @property
    def egress(self) -> Path:
        """The path of the Unix socket by which the API server reaches kubelets and Pods.

        They are in other networks, so the code that runs the nodes serves an HTTP CONNECT proxy
        there.
        """
        return self.folder / "egress"

    @property
    def proxy_kubeconfig(self) -> Path:
        """The path of the kubeconfig that the control plane writes for kube-proxy."""
        return self.folder / "kubeconfig-kube-proxy"

    def kubelet_kubeconfig(self, node: str) -> Path:
        """Return the path of the kubeconfig that the control plane writes for a kubelet."""
        return self.folder / f"kubeconfig-kubelet-{node}"
