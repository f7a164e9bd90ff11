"""Probes a new address before it is announced, because a foreign host may have it.

Hosts do the same (RFC 5227 section 2.1, RFC 4862 section 5.4), but take seconds instead of 90 ms.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Occupied
from ferrolb.decisions.failover.announcement import ForeignHost
from ferrolb.decisions.failover.dependencies import ProbeTarget

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.decisions.failover.groups import Groups
    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.model import IPAddress, MacAddress, NodeName
    from ferrolb.protocols.records import NodeInterface

NEIGHBOURS: Final = 3
"""How many nearby addresses are also probed when a host answers for a Service's new address.

A host that answers for all of them is an ARP proxy (RFC 1027), and owns none.
"""

_STRIDE: Final = 21
"""Scatters the nearby addresses, since one host may own several in a row. It must be odd."""


class FirstUse:
    """Checks by ARP or NDP that no host outside the cluster uses a Service's new addresses."""

    def __init__(
        self, groups: Groups, prober: Prober, *, node_at: Callable[[MacAddress], NodeName | None]
    ) -> None:
        """Create the check that no host outside the cluster uses a new address.

        `node_at` returns the node that has a MAC address. A node's kernel may answer a probe too,
        and must not be mistaken for an outside host.
        """
        self._groups = groups
        self._prober = prober
        self._node_at = node_at

    def check(
        self, ev: Evaluation, interfaces: Callable[[IPAddress], Sequence[NodeInterface]]
    ) -> tuple[Occupied, ...]:
        """Probe a Service's new addresses by ARP or NDP; return those that outside hosts use."""
        announcement = ev.announcement
        for ip in announcement.addresses:
            if ip not in announcement.unchecked:
                continue
            targets = [ProbeTarget(interface.name, ip) for interface in interfaces(ip)]
            if self._check_address(ev, ip, targets):
                announcement.unchecked.remove(ip)
            else:
                ev.dependencies += targets
        return tuple(Occupied(ip, host.mac) for ip, host in ev.foreign_hosts.items())

    def _check_address(self, ev: Evaluation, ip: IPAddress, targets: list[ProbeTarget]) -> bool:
        """Return whether an address is known to be free. Note in `ev` a host that uses it."""
        is_pending = any(self._prober[target].is_pending for target in targets)
        for target in targets:
            result = self._prober[target]
            mac = result.answer
            if mac is None or self._node_at(mac) is not None:
                continue
            nearby = [ProbeTarget(target.interface, other) for other in self._nearby(ip)]
            ev.dependencies += nearby
            if any(self._prober[other].is_pending for other in nearby):
                is_pending = True
            elif not self._is_arp_proxy(mac, nearby):
                is_replaceable = result.answers > 1 and not ev.announcement.may_be_announced
                ev.foreign_hosts[ip] = ForeignHost(mac, is_replaceable)
                return False
        return not is_pending

    def _is_arp_proxy(self, mac: MacAddress, nearby: list[ProbeTarget]) -> bool:
        return bool(nearby) and all(self._prober[target].answer == mac for target in nearby)

    def _nearby(self, ip: IPAddress) -> Iterator[IPAddress]:
        """Yield a few addresses that differ from `ip` in the last byte, and that no Service has."""
        masks = (number * _STRIDE % 256 for number in range(1, 256))
        others = (type(ip)(int(ip) ^ mask) for mask in masks)
        unused = (other for other in others if not self._groups.having(other))
        return islice(unused, NEIGHBOURS)
