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
        for ip in [ip for ip in ev.announcement.addresses if ip in ev.announcement.unchecked]:
            targets = [ProbeTarget(interface.name, ip) for interface in interfaces(ip)]
            is_open = any(self._prober[target].is_pending for target in targets)
            for target in targets:
                mac = self._prober[target].answer
                if mac is None or self._node_at(mac) is not None:
                    continue
                nearby = [ProbeTarget(target.interface, other) for other in self._nearby(ip)]
                ev.dependencies += nearby
                if any(self._prober[other].is_pending for other in nearby):
                    is_open = True
                elif not nearby or any(self._prober[other].answer != mac for other in nearby):
                    is_sure = (
                        self._prober[target].answers > 1 and not ev.announcement.may_be_announced
                    )
                    ev.foreign_hosts[ip] = ForeignHost(mac, is_replaceable=is_sure)
                    is_open = True
                    break
            if is_open:
                ev.dependencies += targets
            else:
                ev.announcement.unchecked.remove(ip)
        return tuple(Occupied(ip, host.mac) for ip, host in ev.foreign_hosts.items())

    def _nearby(self, ip: IPAddress) -> Iterator[IPAddress]:
        others = (type(ip)(int(ip) ^ (0x15 * number & 0xFF)) for number in range(1, 0x100))
        return islice((other for other in others if not self._groups.having(other)), NEIGHBOURS)
