"""Probes a new address before it is announced, because a foreign host may have it.

Hosts do the same (RFC 5227 section 2.1, RFC 4862 section 5.4), but take seconds instead of 90 ms.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Occupied
from ferrolb.decisions.failover.needs import Question
from ferrolb.decisions.failover.parts import ForeignHost

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ferrolb.decisions.failover.parts import Parts, Pass
    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.model import IPAddress, MacAddress, NodeName
    from ferrolb.protocols.records import Port

NEIGHBOURS: Final = 3
"""How many nearby addresses are also probed when a host answers for a Service's new address.

A host that answers for all of them is an ARP proxy (RFC 1027), and owns none.
"""


class FirstUse:
    """Checks by ARP or NDP that no host outside the cluster uses a Service's new addresses."""

    def __init__(
        self, parts: Parts, prober: Prober, *, node_at: Callable[[MacAddress], NodeName | None]
    ) -> None:
        """Create the check that no host outside the cluster uses a new address.

        `node_at` returns the node that has a MAC address. A node's kernel may answer a probe too,
        and must not be mistaken for an outside host.
        """
        self._parts = parts
        self._prober = prober
        self._node_at = node_at

    def check(
        self, run: Pass, ports: Callable[[IPAddress], Sequence[Port]]
    ) -> tuple[Occupied, ...]:
        """Probe a Service's new addresses by ARP or NDP; return those that outside hosts use."""
        for ip in [ip for ip in run.part.addresses if ip in run.part.unchecked]:
            questions = [Question(port.name, ip) for port in ports(ip)]
            is_open = any(self._prober[question].is_pending for question in questions)
            for question in questions:
                mac = self._prober[question].answer
                if mac is None or self._node_at(mac) is not None:
                    continue
                nearby = [Question(question.interface, other) for other in self._nearby(ip)]
                run.needs += nearby
                if any(self._prober[other].is_pending for other in nearby):
                    is_open = True
                elif not nearby or any(self._prober[other].answer != mac for other in nearby):
                    is_sure = self._prober[question].answers > 1 and not run.part.may_be_announced
                    run.foreign_hosts[ip] = ForeignHost(mac, is_replaceable=is_sure)
                    is_open = True
                    break
            if is_open:
                run.needs += questions
            else:
                run.part.unchecked.remove(ip)
        return tuple(Occupied(ip, host.mac) for ip, host in run.foreign_hosts.items())

    def _nearby(self, ip: IPAddress) -> Iterator[IPAddress]:
        others = (type(ip)(int(ip) ^ (0x15 * number & 0xFF)) for number in range(1, 0x100))
        return islice((other for other in others if not self._parts.having(other)), NEIGHBOURS)
