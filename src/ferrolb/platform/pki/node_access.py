"""The users, kubeconfig paths and addresses by which kubelets join a test control plane."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pathlib import Path

ADVERTISED: Final = "192.0.2.1"
"""Address under which pods reach the API server: of the range for documentation, so it is unused.
The caller that runs the nodes has it answered on each of them. It cannot be one of the loopback
range."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeAccess:
    """The node names of a test control plane, and the folder with their kubeconfigs and socket."""

    names: tuple[str, ...]
    folder: Path

    @property
    def egress(self) -> Path:
        """Socket of an HTTP proxy (CONNECT) that the nodes' side runs.

        Through it the API server reaches kubelets and pods, which are in other networks.
        """
        return self.folder / "egress"

    @property
    def proxy_kubeconfig(self) -> Path:
        """The path of the kubeconfig that the control plane writes for kube-proxy."""
        return self.folder / "kubeconfig-kube-proxy"

    def kubelet_kubeconfig(self, node: str) -> Path:
        """Return the path of the kubeconfig that the control plane writes for a kubelet."""
        return self.folder / f"kubeconfig-kubelet-{node}"
