"""Turns this node's signs and the other speakers' probes into its faults, address by address."""

from __future__ import annotations

from collections import Counter, defaultdict
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.election import node_id
from ferrolb.decisions.forwarding.context import Path
from ferrolb.decisions.forwarding.probes import BATCH
from ferrolb.model import AddressRanges, Fault, FaultCause, FaultStage
from ferrolb.protocols.arp_ndp import segment_of

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Mapping

    from ferrolb.decisions.forwarding.context import Context, Target
    from ferrolb.decisions.forwarding.jobs import Job, PodQuery
    from ferrolb.decisions.forwarding.signs import Sign
    from ferrolb.model import IPAddress

CONFIRM_S: Final = 2.9
"""How long a fault must last, besides the time of a sweep.

By then, probes have overruled it if the address is served, and other nodes have said if they share
it.
"""

RECOVERY_S, MAX_RECOVERY_S, CALM_S = 60.0, 960.0, 3600.0
"""The wait before lost addresses return. It doubles with each loss within `CALM_S` of the last."""

INHERITED_S: Final = 10.0
"""How long a fault of the previous speaker holds, so that the other speakers can find it again."""


class _Loss(NamedTuple):
    cause: FaultCause
    until: float


class Verdict:
    """Takes each address through the stages of a fault."""

    def __init__(self, ctx: Context, announced: Callable[[], Container[IPAddress]]) -> None:
        self._ctx = ctx
        self._announced = announced
        self._unserved_since: dict[IPAddress, float] = {}
        self._in_minority_since: dict[IPAddress, float] = {}
        self._avoided: set[IPAddress] = set()
        self._lost: dict[IPAddress, _Loss] = {}
        self._recovery_s, self._lost_at = RECOVERY_S, -inf
        self._pod_accepts: dict[IPAddress, bool] = {}
        self._inherited_until = inf
        self.inherited: frozenset[Fault] = frozenset()
        self.faults: frozenset[Fault] = frozenset()

    def judge(self, signs: Iterable[Sign], *, sweep_s: float, may_move: bool) -> None:
        """Update `faults`."""
        ctx, own_id = self._ctx, node_id(self._ctx.node)
        own = {ip: target for ip, target in ctx.targets.items() if target.admits(ctx.node)}
        every = (results for peer in ctx.peers.values() for results in peer.findings.results)
        results = [each for each in every if each.node_id == own_id]
        served = {ip for each in results for ip in own if ip in each.served}
        failed = {ip for each in results for ip in own if ip in each.failed} - served
        causes = dict.fromkeys(self._by_probes(own, failed, served), FaultCause.PROBES)
        causes |= self._by_inheritance(own)
        for sign in signs:
            causes |= {ip: sign.cause for ip in own if sign.concerns(own[ip], ctx.node)}
        unserved, before = causes.keys() - served, ctx.now - CONFIRM_S - sweep_s
        movable = self._in_minority(unserved) if may_move else []
        self._unserved_since = {ip: self._unserved_since.get(ip, ctx.now) for ip in unserved}
        self._in_minority_since = {ip: self._in_minority_since.get(ip, ctx.now) for ip in movable}
        self._avoided &= unserved if may_move else set()
        self._avoided |= {ip for ip, since in self._in_minority_since.items() if since <= before}
        self._follow_losses({ip: causes[ip] for ip in unserved})
        stages = dict.fromkeys(causes, FaultStage.SUSPECTED)
        stages |= {ip: FaultStage.REPORTED for ip in unserved if self._unserved_since[ip] <= before}
        stages |= dict.fromkeys(self._avoided, FaultStage.AVOIDED)
        self.faults = self._summarize(stages, causes)

    def _by_probes(
        self, own: Mapping[IPAddress, Target], failed: set[IPAddress], served: set[IPAddress]
    ) -> set[IPAddress]:
        """Return the addresses that fail by this node's fault, rather than by its Pod's.

        Those without a result, such as UDP's, go with the majority of their interface and family.
        """
        local = (own[ip] for ip in failed if own[ip].path(self._ctx.node) is Path.LOCAL)
        pods = {each.ip: each.own_pod for each in local if each.own_pod}
        self._pod_accepts = {ip: known for ip, known in self._pod_accepts.items() if ip in pods}
        if unknown := {ip: pods[ip] for ip in pods.keys() - self._pod_accepts.keys()}:
            self._ctx.jobs.start("own Pods", self._ask_pods(unknown))
        excused = {ip for ip in pods if not self._pod_accepts.get(ip)}
        votes = Counter((own[ip].interface, ip.version) for ip in failed - excused)
        votes.subtract((own[ip].interface, ip.version) for ip in served)
        following = {ip for ip in own if votes[own[ip].interface, ip.version] > 0}
        return (failed | following) - served - excused

    def _ask_pods(self, pods: Mapping[IPAddress, PodQuery]) -> Job:
        queries = [*set(pods.values())][:BATCH]
        answers = dict(zip(queries, (yield [*queries]), strict=True))
        self._pod_accepts |= {ip: answers[pod] for ip, pod in pods.items() if pod in answers}

    def _by_inheritance(self, own: Iterable[IPAddress]) -> dict[IPAddress, FaultCause]:
        """Continue the previous speaker's faults; return those that no own sign can show."""
        self._inherited_until = min(self._inherited_until, self._ctx.now + INHERITED_S)
        if self._ctx.now >= self._inherited_until:
            self.inherited = frozenset()
        faults = {ip: fault for fault in self.inherited for ip in own if ip in fault.addresses}
        self._avoided |= {ip for ip in faults if faults[ip].stage is FaultStage.AVOIDED}
        slow = (FaultCause.PROBES, FaultCause.SEGMENT)
        return {ip: fault.cause for ip, fault in faults.items() if fault.cause in slow}

    def _in_minority(self, unserved: Iterable[IPAddress]) -> list[IPAddress]:
        """Return the addresses for which at most half of the candidates fail, this one included."""
        ctx, found = self._ctx, []
        troubled = [faults for peer in ctx.peers.values() if (faults := peer.faults)]
        for ip in set(unserved) - self._avoided:
            failing = 1 + sum(any(ip in each.addresses for each in faults) for faults in troubled)
            if 2 * failing <= 1 + sum(map(ctx.targets[ip].admits, ctx.peers)):
                found.append(ip)
        return found

    def _follow_losses(self, unserved: Mapping[IPAddress, FaultCause]) -> None:
        """Remember the addresses that leave. One that is here again has ended its wait."""
        now, announced = self._ctx.now, self._announced()
        leaving = {ip for ip in self._avoided if ip in announced}
        if leaving and not self._lost:
            longer_s = min(2 * self._recovery_s, MAX_RECOVERY_S)
            self._recovery_s = longer_s if now < self._lost_at + CALM_S else RECOVERY_S
            self._lost_at = now
        self._lost = {
            ip: loss
            for ip, loss in self._lost.items()
            if now < loss.until and ip in self._ctx.targets and ip not in announced
        }
        for ip in leaving | (self._lost.keys() & unserved.keys()):
            self._lost[ip] = _Loss(unserved[ip], now + self._recovery_s)

    def _summarize(
        self, stages: Mapping[IPAddress, FaultStage], causes: Mapping[IPAddress, FaultCause]
    ) -> frozenset[Fault]:
        targets = self._ctx.targets
        groups: dict[tuple[FaultStage, FaultCause, str], set[IPAddress]] = defaultdict(set)
        for ip, stage in stages.items():
            groups[stage, causes[ip], targets[ip].interface].add(ip)
        for ip in self._lost.keys() - self._avoided:
            groups[FaultStage.RECOVERING, self._lost[ip].cause, targets[ip].interface].add(ip)
        return frozenset(
            Fault(stage, cause, name, AddressRanges.of(ips, among=targets), self._segments(name))
            for (stage, cause, name), ips in groups.items()
        )

    def _segments(self, name: str) -> frozenset[str]:
        interface = self._ctx.interfaces.get(name)
        return frozenset(map(segment_of, interface.segments if interface else ()))
