"""Explains why `--keep-connections` cannot work on a node: its kernel or its service proxy."""

from __future__ import annotations

from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import IPVS_INTERFACE
from ferrolb.platform.net import PROXY_METRICS_PORT, is_listening

if TYPE_CHECKING:
    from collections.abc import Collection

NO_GOSSIP: Final = "the speakers do not gossip"

_EBPF: Final = "an eBPF proxy takes the packets before netfilter sees them"

_BY_INTERFACE: Final = {
    IPVS_INTERFACE: "kube-proxy runs in IPVS mode",
    "kube-dummy-if": "kube-router's proxy uses IPVS",
    "ovn-k8s-mp0": "OVN-Kubernetes keeps the connections in Open vSwitch",
    "bpfin.cali": _EBPF,
}

_CILIUM: Final = "cilium_host"
_LOOPBACK: Final = IPv4Address("127.0.0.1")


def refusal(error: Exception) -> str:
    """Explain why the kernel refused the nftables rules or the dump of conntrack."""
    if isinstance(error, PermissionError):
        return "the speaker lacks the capability NET_ADMIN"
    return f"the kernel lacks nf_tables with dup or TEE, or conntrack's netlink ({error})"


class ProxyCheck:
    """Recognizes service proxies that do not keep their connections in conntrack."""

    def __init__(self) -> None:
        self._has_kube_proxy = False

    async def obstacle(self, interfaces: Collection[str]) -> str:
        """Return why this node's service proxy rules out keeping connections; else ""."""
        for name, obstacle in _BY_INTERFACE.items():
            if name in interfaces:
                return obstacle
        if _CILIUM in interfaces and not self._has_kube_proxy:
            self._has_kube_proxy = bool(await is_listening(_LOOPBACK, PROXY_METRICS_PORT))
        return _EBPF if _CILIUM in interfaces and not self._has_kube_proxy else ""
