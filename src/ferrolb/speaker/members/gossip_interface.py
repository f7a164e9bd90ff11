"""Notices that the interface of the gossip has lost its address, although it has a carrier.

That happens while a network manager waits for DHCP, and when a lease ends. The node can then
neither forward traffic nor reach the other speakers, but it could still send ARP and NDP. As an
owner, it would veto the takeover of its addresses. Otherwise, it would take the other nodes for
dead, and draw their clients away. So failover treats the interface as if it had no carrier.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.model import IPAddress
    from ferrolb.platform.net import KernelInterface


class GossipInterface:
    """Remembers which interface had the gossip's address last."""

    def __init__(self) -> None:
        self._index: int | None = None

    def unaddressed(self, interfaces: Collection[KernelInterface], ip: IPAddress) -> str | None:
        """Return the interface's name if it has lost `ip`, and has no other subnet of that family.

        A node that has got another address can forward traffic, and its gossip will follow.
        """
        for interface in interfaces:
            if ip in interface.addresses:
                self._index = interface.index
                return None
        former = next(
            (interface for interface in interfaces if interface.index == self._index), None
        )
        if former is None or any(subnet.version == ip.version for subnet in former.subnets):
            return None
        return former.name
