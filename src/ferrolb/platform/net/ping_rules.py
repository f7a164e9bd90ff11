"""Writes nftables rules by which the kernel answers echo requests for Service addresses.

They translate the destination to an address of the node. `redirect` would need one on the
interface on which the request arrives.

Conntrack translates all requests of one `ping` like the first. So a ping that began before this
node announced the address would never be answered, and one that began before the withdrawal would
be answered for ever. Requests for announced addresses therefore get a conntrack zone of their own.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net import nftables as nft
from ferrolb.platform.net.nftables import Hook
from ferrolb.platform.net.owned_tables import OwnedTables

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ferrolb.model import IPAddress

_ZONE: Final = 7470
_BEFORE_CONNTRACK: Final = -300
_BEFORE_PROXY: Final = -101


class PingRules:
    """Writes and checks the tables `ferrolb-ping`. It raises what `OwnedTables` raises."""

    def __init__(self) -> None:
        self._tables = OwnedTables("ferrolb-ping")

    def are_intact(self) -> bool:
        """Return whether the kernel still has what was last written."""
        return self._tables.are_intact()

    def write(self, answered: Mapping[IPAddress, Collection[IPAddress]]) -> None:
        """Let an own address of each IP version answer for these addresses. May block."""
        for version in nft.FAMILIES.keys() - {own.version for own in answered}:
            self._tables.remove(version)
        for own, ips in answered.items():
            variants = (partial(_fill, own, ips, has_zones=has) for has in (True, False))
            self._tables.write(own.version, *variants)


def _fill(
    own: IPAddress, ips: Collection[IPAddress], table: nft.Transaction, *, has_zones: bool
) -> None:
    family = nft.FAMILIES[own.version]
    table.set("addresses", {ip.packed: b"" for ip in ips}, key=family.address)
    is_ours = nft.is_icmp(family, family.echo_request)
    is_ours += nft.destination(family) + nft.member("addresses")
    translate = is_ours + nft.translate_destination(family, own.packed)
    for hook in Hook.PREROUTING, Hook.OUTPUT:
        name = hook.name.lower()
        table.chain(name, [translate], base=nft.Base("nat", hook, _BEFORE_PROXY))
        if has_zones:
            base = nft.Base("filter", hook, _BEFORE_CONNTRACK)
            table.chain(f"{name}-zone", [is_ours + nft.set_original_zone(_ZONE)], base=base)
