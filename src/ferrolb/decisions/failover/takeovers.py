"""The checks before this node takes addresses from a node that has not agreed to hand them over.

First, one of the `witnesses` must reply, or this node may be the one that is cut off from the
network. Gateway, latest client, router and other nodes are asked together. A client's request or a
BGP message alone is no proof, since this node may receive and not send.

Then the owning node gets unicast ARP or NDP probes on each segment. A reply from its speaker is a
*veto*: it prevents the takeover. But a speaker's packet socket also works on a node that drops or
misroutes all IP traffic. So the veto ends if the forwarding check proves that.

The checks run once per owning node, however many addresses it has.

Suppose that n2 is about to take over from n1. It can reach n1 on `eth0`, but not on `eth1`, the
clients' network. The fault might be in n2's own `eth1`, so n2 first needs a reply from some other
host on `eth1`. If n2 knows no other host on that network, it accepts a reply on `eth0` instead.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum
from itertools import chain, islice
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.dependencies import ProbeTarget, Takeover
from ferrolb.decisions.failover.requests import POLLING_S, WAITS_S
from ferrolb.decisions.liveness import EchoTarget, Reachability

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.failover.cluster import Cluster
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.decisions.failover.known_hosts import KnownHosts
    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.decisions.liveness import Liveness
    from ferrolb.model import NodeName
    from ferrolb.protocols.records import NodeInterface

FRESH_S: Final = 1.0
"""A reply of the API server, or of a witness, is valid for so long."""

WITNESS_S: Final = 0.05
"""How long a takeover waits for a witness, if this node knows no gateway and no third node."""

CUT_OFF_S: Final = 10.0
"""A node that has also lost its gateway or a third node is probably cut off, and takes nothing.

It would draw clients away from a working node. But some clients answer no probe. So it announces
after `CUT_OFF_S`, if a request has shown at least `WAITS_S` earlier that it receives.
"""

CONFIRMED_S: Final = 0.1
"""Do not probe a non-member again if this node's connectivity is confirmed within this time."""

WITNESSES: Final = 2
"""How many other nodes this node pings before it takes over a failed node's addresses.

A reply shows that this node is not itself cut off from the network.
"""


class CheckResult(Enum):
    """The result of the checks. Its value says why this node waits, if it does."""

    CHECKING = "the checks have not ended"
    NO_WITNESS = "no other host answers this node either"
    VETOED = "a speaker still answers for the address"
    FREE = "the failover time is not over"
    FREE_WITHOUT_WITNESS = "no host shows that this node is connected"


@dataclass(slots=True)
class _Checks:
    """The progress of the checks for one owner."""

    since: float
    witnessed_at: float | None = None
    pinged: frozenset[EchoTarget] = frozenset()
    counts_any_echo: bool = False
    """Whether a reply from elsewhere than `pinged` shows the connection too."""
    knows_others: bool = False
    """Whether a gateway or a third node should have answered."""
    may_be_answered: bool = False
    """Whether a host that has been asked may still reply."""
    interfaces: frozenset[str] = frozenset()
    first_request_at: float = inf
    last_request_at: float = -inf
    was_cut_off: bool = False
    """Whether all hosts that could prove this node's connection have failed to reply."""
    silent: frozenset[ProbeTarget] = frozenset()
    """The strangers whose veto has just ended."""


class Takeovers:
    """Checks before taking a node's addresses that it is silent and this node is not cut off.

    `now` is monotonic seconds.
    """

    def __init__(
        self,
        node: NodeName,
        liveness: Liveness,
        *,
        cluster: Cluster,
        hosts: KnownHosts,
        prober: Prober,
    ) -> None:
        self._node = node
        self._cluster = cluster
        self._liveness = liveness
        self._hosts = hosts
        self._prober = prober
        self._checks: dict[NodeName, _Checks] = {}

    def end(self, owner: NodeName) -> None:
        """Drop the state of the checks whether this node may take over node `owner`'s addresses.

        Call it once no Service needs their result.
        """
        del self._checks[owner]

    def on_echo_reply(self, target: EchoTarget, *, now: float) -> list[NodeName]:
        """Record an ICMP echo reply as proof that this node is connected to the network.

        Return the nodes whose addresses this node could not take over for lack of that proof.
        """
        owners = [
            owner
            for owner, checks in self._checks.items()
            if checks.witnessed_at is None and (checks.counts_any_echo or target in checks.pinged)
        ]
        for owner in owners:
            self._on_witness(owner, now)
        return owners

    def on_client(self, interface: str, *, now: float) -> list[NodeName]:
        """Note a client's request; return the nodes whose takeover should probe that client."""
        owners = []
        for owner, checks in self._checks.items():
            if checks.witnessed_at is not None or interface not in checks.interfaces:
                continue
            if now >= checks.last_request_at + POLLING_S:
                checks.first_request_at = min(checks.first_request_at, now)
                checks.last_request_at = now
                owners.append(owner)
        return owners

    def check(
        self,
        owner: NodeName,
        ev: Evaluation,
        *,
        interfaces: Sequence[NodeInterface],
        is_segment_alone: bool,
        vetoes: Iterable[ProbeTarget],
    ) -> CheckResult:
        """Return whether this node may take `owner`'s addresses, and request the probes for that.

        Args:
            owner: the node that has the address.
            ev: the current evaluation of the Service, to which the needed probes are added.
            interfaces: the interfaces through which this node would announce.
            is_segment_alone: whether the owner is unreachable only on the address's segment. Other
                nodes are then pinged there, because their gossip may take another network.
            vetoes: the probes whose reply forbids the takeover.
        """
        if owner not in self._checks:
            self._checks[owner] = _Checks(ev.now, knows_others=self._liveness.has_lost_all(owner))
        ev.dependencies.append(Takeover(owner))
        vetoes = [replace(veto, since=None) for veto in vetoes]
        if ended := self._ended_vetoes(self._checks[owner], vetoes):
            # This node's own link may have failed, so it needs a new witness.
            strangers = frozenset(veto for veto in ended if veto.stranger_version)
            self._checks[owner] = _Checks(ev.now, silent=strangers)
        checks = self._checks[owner]
        if checks.witnessed_at is None:
            self._seek_witness(owner, ev, interfaces, is_segment_alone=is_segment_alone)

        if checks.witnessed_at is not None:
            if ev.now < checks.since + CONFIRMED_S:
                vetoes = [veto for veto in vetoes if veto not in checks.silent]
            return self._objection(ev, vetoes, since=checks.witnessed_at) or CheckResult.FREE
        if ev.wait_until(_witness_deadline(checks)):
            return (
                self._objection(ev, vetoes, since=checks.since) or CheckResult.FREE_WITHOUT_WITNESS
            )
        return CheckResult.NO_WITNESS

    def keep_witness(self, owner: NodeName, ev: Evaluation) -> None:
        """Keep a successful connectivity check for `FRESH_S`, although the takeover is not due.

        That check restarts the count of missed pings, which makes `owner` a successor for other
        nodes' addresses. If that ended the checks, their repetition would exceed the ARP rate
        limit, and two dead owners would hold up each other's takeover in turn.
        """
        witnessed_at = self._checks[owner].witnessed_at if owner in self._checks else None
        if witnessed_at is not None and not ev.wait_until(witnessed_at + FRESH_S):
            ev.dependencies.append(Takeover(owner))

    def awaits_clients(self, owner: NodeName) -> bool:
        """Return whether only a client can still show that this node is connected."""
        checks = self._checks[owner]
        return checks.witnessed_at is None and checks.knows_others and not checks.may_be_answered

    def _ended_vetoes(self, checks: _Checks, vetoes: Iterable[ProbeTarget]) -> list[ProbeTarget]:
        """Return the speakers that have answered since the witness did, if none does any more."""
        if checks.witnessed_at is None:
            return []
        results = {veto: self._prober[replace(veto, since=checks.witnessed_at)] for veto in vetoes}
        if any(result.answer for result in results.values()):
            return []
        return [veto for veto, result in results.items() if result.answered_at is not None]

    def _objection(
        self, ev: Evaluation, vetoes: Iterable[ProbeTarget], *, since: float
    ) -> CheckResult | None:
        """Request the probes for a veto; return why to wait, or None if all have timed out.

        During a veto, the probes of silent speakers end. Their result would grow stale, and count
        for other addresses that those speakers do have.
        """
        targets = [replace(veto, since=since) for veto in vetoes]
        answered = [target for target in targets if self._prober[target].answer]
        ev.dependencies += answered or targets
        if answered:
            return CheckResult.VETOED
        if any(self._prober[target].is_pending for target in targets):
            return CheckResult.CHECKING
        return None

    def _seek_witness(
        self,
        owner: NodeName,
        ev: Evaluation,
        interfaces: Sequence[NodeInterface],
        *,
        is_segment_alone: bool,
    ) -> None:
        """Probe gateways and clients, and ping other nodes, to show that this one is connected."""
        checks = self._checks[owner]
        liveness = self._liveness
        both = {self._node, owner}
        names = [interface.name for interface in interfaces]
        inquiry = self._hosts.ask_any(interfaces, since=checks.since)
        if inquiry.is_answered:
            self._on_witness(owner, ev.now)
            return
        others = liveness.working() - both
        candidates: Iterable[EchoTarget]
        if is_segment_alone:
            candidates = chain.from_iterable(map(self._cluster.neighbours, interfaces))
            unsure = set()
        else:
            candidates = map(EchoTarget, sorted(others))
            # These nodes may be shutting down, so only an answer means something.
            unsure = set(liveness.speakers.restarting(now=ev.now)) - both
        working = (target for target in candidates if target.node in others)
        pinged = list(islice(working, WITNESSES))
        ev.dependencies += inquiry.probes
        ev.dependencies += pinged
        also_pinged = [*map(EchoTarget, sorted(unsure)[:WITNESSES])]
        ev.dependencies += also_pinged
        for target in (*pinged, *also_pinged):
            self._liveness.echoes.hasten(target, now=ev.now)
        checks.interfaces = checks.interfaces.union(names)
        checks.pinged = checks.pinged.union(pinged)

        has_asked = bool(inquiry.probes or pinged)
        has_gateway = any(name in self._hosts.gateways for name in names)
        may_answer = inquiry.is_pending or Reachability.REACHABLE in map(
            self._liveness.echoes.health, pinged
        )
        checks.may_be_answered = may_answer
        dead = liveness.echoes.dead - unsure
        lost = (dead | liveness.speakers.unheard(now=ev.now)) - both
        if not (is_segment_alone and has_asked):
            checks.counts_any_echo = True
        if (has_asked or lost) and not may_answer:
            checks.was_cut_off = True
        if pinged or lost or has_gateway:
            checks.knows_others = True

    def _on_witness(self, owner: NodeName, now: float) -> None:
        checks = self._checks[owner]
        self._liveness.echoes.recount(owner, was_cut_off=checks.was_cut_off, now=now)
        checks.witnessed_at = now
        checks.was_cut_off = False


def _witness_deadline(checks: _Checks) -> float:
    """Return from when a takeover goes on although no host has answered."""
    if not checks.knows_others:
        return checks.since + WITNESS_S
    return max(checks.since + CUT_OFF_S, checks.first_request_at + WAITS_S)
