"""The checks before this node takes addresses from a node that has not agreed to hand them over.

First, any other host must answer a new probe. Without such a *witness*, this node may be the one
that is cut off from the network.

Then the owning node gets unicast ARP or NDP probes on each segment. A reply from its speaker is a
*veto*: it prevents the takeover.

The checks run once per owning node, however many addresses it has.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.needs import Question, Takeover, Target
from ferrolb.decisions.failover.watch import Health

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.failover.links import Links
    from ferrolb.decisions.failover.parts import Pass
    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.decisions.failover.watch import Watch
    from ferrolb.model import MacAddress, NodeName
    from ferrolb.protocols.records import Port

WITNESS_S: Final = 0.05
"""How long a takeover waits for any host to answer, which shows that this node is connected."""

CUT_OFF_S: Final = 10.0
"""How long a takeover waits for a reply from any other host, if this node has a gateway.

If even the gateway is silent, this node is probably cut off. If it took the addresses, it would
draw clients away from a working node as soon as its network returned.
"""

WITNESSES: Final = 2
"""How many other nodes this node pings before it takes over a failed node's addresses.

A reply shows that this node is not itself cut off from the network.
"""


class Finding(Enum):
    """Whether this node may take a failed node's addresses, and has proved its own connectivity."""

    WAIT = auto()
    FREE = auto()
    FREE_WITHOUT_WITNESS = auto()


@dataclass(slots=True)
class _Checks:
    since: float
    witnessed_at: float | None = None
    counts_echoes: bool = False
    was_cut_off: bool = False
    """Whether all hosts that could prove this node's connection have failed to reply."""


class Takeovers:
    """Checks before taking a node's addresses that it is silent and this node is not cut off.

    `now` is monotonic seconds.
    """

    def __init__(self, links: Links, watch: Watch, prober: Prober) -> None:
        self._links = links
        self._watch = watch
        self._prober = prober
        self._checks: dict[NodeName, _Checks] = {}

    def end(self, owner: NodeName) -> None:
        """Drop the state of the checks whether this node may take over node `owner`'s addresses.

        Call it once no Service needs their result.
        """
        del self._checks[owner]

    def on_echo_reply(self, *, now: float) -> list[NodeName]:
        """Record an ICMP echo reply as proof that this node is connected to the network.

        Return the nodes whose addresses this node could not take over for lack of that proof.
        """
        waiting = (name for name, checks in self._checks.items() if checks.witnessed_at is None)
        owners = [name for name in waiting if self._checks[name].counts_echoes]
        for owner in owners:
            self._on_witness(owner, now)
        return owners

    def check(
        self,
        owner: NodeName,
        run: Pass,
        *,
        ports: Sequence[Port],
        others: Iterable[NodeName] | None,
        vetoes: Iterable[tuple[str, MacAddress]],
    ) -> Finding:
        """Return whether this node may take `owner`'s addresses, and request the probes for that.

        Args:
            owner: the node that has the address.
            run: the current evaluation of the Service, to which the needed probes are added.
            ports: the interfaces through which this node would announce.
            others: nodes to ping, to prove that this node is connected. None if the owner is
                unreachable only on the address's segment: pings over another network prove nothing
                then.
            vetoes: pairs of local interface and MAC address to probe; a reply forbids the takeover.
        """
        checks, vetoes = self._checks.setdefault(owner, _Checks(run.now)), [*vetoes]
        run.needs.append(Takeover(owner))
        if checks.witnessed_at is not None:
            inquiries = [self._prober[Question(*way, checks.witnessed_at)] for way in vetoes]
            was_vetoed = any(inquiry.answered_at is not None for inquiry in inquiries)
            if was_vetoed and all(inquiry.answer is None for inquiry in inquiries):
                checks.since, checks.witnessed_at = run.now, None  # it may be this node's link now
        if checks.witnessed_at is None and not self._seek_witness(owner, run, ports, others):
            return Finding.WAIT
        since = checks.since if checks.witnessed_at is None else checks.witnessed_at
        questions = [Question(*way, since) for way in vetoes]
        run.needs += questions
        if any(self._prober[veto].is_pending or self._prober[veto].answer for veto in questions):
            return Finding.WAIT
        return Finding.FREE_WITHOUT_WITNESS if checks.witnessed_at is None else Finding.FREE

    def _seek_witness(
        self, owner: NodeName, run: Pass, ports: Sequence[Port], others: Iterable[NodeName] | None
    ) -> bool:
        """Probe other hosts to prove that this node is connected; return whether the wait is over.

        It is over once a host has replied, or the time limit has passed.
        """
        checks = self._checks[owner]
        since = checks.since
        hosts = ((port.name, self._links.witness(port.name)) for port in ports)
        questions = [Question(name, host, since) for name, host in hosts if host is not None]
        if any(self._prober[question].answer for question in questions):
            self._on_witness(owner, run.now)
            return True
        checks.counts_echoes |= others is not None or not questions
        targets = [*map(Target, islice(others or (), WITNESSES))]
        run.needs += (*questions, *targets)
        failed = [not self._prober[question].is_pending for question in questions]
        failed += (self._watch.health(target) is not Health.ANSWERING for target in targets)
        checks.was_cut_off |= bool(failed) and all(failed)
        has_gateway = any(port.name in self._links.gateways for port in ports)
        return run.has_come(since + (CUT_OFF_S if has_gateway else WITNESS_S))

    def _on_witness(self, owner: NodeName, now: float) -> None:
        checks = self._checks[owner]
        self._watch.recount(owner, was_cut_off=checks.was_cut_off, now=now)
        checks.witnessed_at, checks.was_cut_off = now, False
