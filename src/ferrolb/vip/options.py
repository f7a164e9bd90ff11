"""The settings of `ferrolb vip`; its help describes each."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

    from ferrolb.model import IPAddress


@dataclass(frozen=True, slots=True, kw_only=True)
class VipOptions:
    """The validated command-line options of `ferrolb vip`."""

    addresses: tuple[IPAddress, ...]
    """The virtual IP addresses: at most one for each family, IPv4 first."""
    peers: tuple[IPAddress, ...]
    key_file: Path
    interface: str | None
    gossip_port: int
    listen: tuple[str, int]
    api_server: tuple[str, int]
    api_timeout_s: float
    ca_file: Path
    client_cert: Path | None
    client_key: Path | None
    failover_s: float
    lifetime_s: int
    bgp_peers: tuple[IPAddress, ...]
    bgp_asn: int
    bgp_peer_asn: int
    bgp_password_file: Path | None
    port_wait_s: int = 0
