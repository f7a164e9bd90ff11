"""Where a speaker gossips after its node has got another address.

The kubelet updates the Node. The environment of a running Pod keeps the former address, and so
may its status.

The speaker waits until the old address is gone from both the interface and the Node's status, and
then takes the Node's first of the same family. It ignores changes if `--ml-bindaddr` was never in
that status. Other speakers accept the new address within 15 s, MetalLB's in a minute or two.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.model import BadAddress, parse_address

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import IPAddress, NodeName


class RenumberedNodes:
    """Tracks the new addresses of Nodes that no longer have the IP their speaker gossiped on."""

    def __init__(self) -> None:
        self._addresses: dict[NodeName, list[IPAddress]] = {}

    def on_node(
        self, name: NodeName, used: IPAddress, *, old: Iterable[str], new: Iterable[str]
    ) -> None:
        """Record a change of a Node's addresses; `used` is its speaker's last gossip address.

        The Node is tracked once it loses `used`. If it never listed `used`, a user has chosen that
        address, and no replacement is offered.
        """
        before = _parse_addresses(old)
        after = _parse_addresses(new)
        has_lost_used = used in before and used not in after
        if has_lost_used or name in self._addresses:
            self._addresses[name] = after

    def forget(self, name: NodeName) -> None:
        """Drop the stored addresses of a Node that has been deleted."""
        self._addresses.pop(name, None)

    def successors(self, name: NodeName, ip: IPAddress) -> list[IPAddress]:
        """Return the Node's addresses that could replace its gossip address `ip`, the best first.

        The list is empty unless the Node is known to have lost `ip`.
        """
        current = self._addresses.get(name, [])
        if ip in current:
            return []
        return [other for other in current if other.version == ip.version]


def _parse_addresses(texts: Iterable[str]) -> list[IPAddress]:
    return [ip for ip in map(parse_address, texts) if not isinstance(ip, BadAddress)]
