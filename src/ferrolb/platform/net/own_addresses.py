"""For which addresses the kernel of this node answers by itself, whatever the speaker does."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ferrolb.model import IPAddress
    from ferrolb.platform.net.interfaces import KernelInterface
    from ferrolb.protocols.arp_ndp import Interface

_SETTINGS: Final = Path("/proc/sys/net/ipv4/conf")
"""The IPv4 sysctls of each interface, in the network namespace of the reading process."""

_ONLY_ITS_OWN: Final = frozenset({1, 2})
_NEVER: Final = 8
"""The values of `arp_ignore` with which an interface answers only for its own addresses, or
never. With any other, it answers for those of all interfaces."""


def read_arp_ignore(interface: str) -> int:
    """Return an interface's effective `arp_ignore`: the greater of its own and that of `all`.

    If it cannot be read, return 1 (answer only for the interface's own addresses). That avoids
    false warnings that the kernel answers for a Service's address.
    """
    try:
        return max(
            int((_SETTINGS / name / "arp_ignore").read_text("ascii")) for name in ("all", interface)
        )
    except OSError, ValueError:
        return min(_ONLY_ITS_OWN)


def answers_for_other_interfaces(interface: str) -> bool:
    """Return whether an interface answers ARP for the addresses of other interfaces."""
    return read_arp_ignore(interface) not in {*_ONLY_ITS_OWN, _NEVER}


def answered_by_kernel(
    interfaces: Mapping[int, KernelInterface],
    usable: Mapping[int, Interface],
    *,
    arp_ignore: Callable[[str], int] = read_arp_ignore,
) -> dict[IPAddress, str]:
    """Return the node's addresses for which its kernel answers ARP or NDP on these interfaces.

    Each maps to the name of its interface. IPv4 addresses count even on one that is down,
    such as kube-proxy's `kube-ipvs0`. For IPv6, an interface answers only for its own addresses.
    """
    settings = {
        interface.index: arp_ignore(interface.name)
        for interface in usable.values()
        if interface.has_arp
    }
    found: dict[IPAddress, str] = {}
    for interface in interfaces.values():
        has_arp = _answers_for(interface.index, settings.items())
        has_ndp = interface.index in usable and usable[interface.index].has_ndp
        for ip in interface.addresses:
            if has_arp if ip.version == 4 else has_ndp:
                found.setdefault(ip, interface.name)
    return found


def _answers_for(index: int, settings: Iterable[tuple[int, int]]) -> bool:
    """Return whether the kernel answers ARP anywhere for the addresses of the interface `index`.

    `settings` has the index and the `arp_ignore` value of each interface that could answer.
    """
    return any(
        value != _NEVER and (value not in _ONLY_ITS_OWN or own == index) for own, value in settings
    )
