"""Remembers which of this node's addresses another host has just announced by ARP or NDP."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import IPAddress

CLAIMED_S: Final = 2.5
"""Seconds for which a host counts as an address's new owner after announcing it by ARP or NDP.

This spans the gaps between a new owner's five announcements, which are 1.1 s apart.
"""


class LateClaims:
    """Remembers when other hosts last announced this node's addresses. `now` is monotonic."""

    def __init__(self) -> None:
        self._claims: dict[IPAddress, float] = {}
        """The time of the last claim to each address, the oldest first."""

    def add(self, ip: IPAddress, *, now: float) -> None:
        """Record that another host has announced one of this node's addresses by ARP or NDP."""
        self._claims.pop(ip, None)
        self._claims[ip] = now
        while now - self._claims[oldest := next(iter(self._claims))] >= CLAIMED_S:
            del self._claims[oldest]

    def has_any(self, ips: Iterable[IPAddress], *, now: float) -> bool:
        """Return whether another host has lately announced one of these addresses by ARP or NDP."""
        return any(now - self._claims.get(ip, float("-inf")) < CLAIMED_S for ip in ips)
