"""Settings of interfaces that rtnetlink's link messages do not show."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

_SETTINGS: Final = Path("/proc/sys/net/ipv4/conf")
_IPV6_SETTINGS: Final = Path("/proc/sys/net/ipv6/conf")


def read_rp_filter(interface: str) -> int:
    """Return the effective `rp_filter`, the greater of its own and `all`; 0 if it is unreadable."""
    try:
        return max(
            int((_SETTINGS / name / "rp_filter").read_bytes()) for name in ("all", interface)
        )
    except OSError, ValueError:
        return 0


def forwards_ipv4(interface: str) -> bool:
    """Return whether IPv4 forwarding is on for an interface; True if that is unreadable."""
    try:
        return int((_SETTINGS / interface / "forwarding").read_bytes()) != 0
    except OSError, ValueError:
        return True


def forwards_ipv6(interface: str) -> bool:
    """Return whether IPv6 forwarding is on for an interface; True if that is unreadable."""
    forced = _IPV6_SETTINGS / interface / "force_forwarding"  # since Linux 6.17
    try:
        is_on = int((_IPV6_SETTINGS / "all/forwarding").read_bytes()) != 0
        return is_on or (forced.exists() and int(forced.read_bytes()) != 0)
    except OSError, ValueError:
        return True


def is_wireless(interface: str) -> bool:
    """Return whether an interface is Wi-Fi. A hostNetwork Pod has the node's `/sys/class/net`."""
    return os.access(f"/sys/class/net/{interface}/phy80211", os.F_OK)
