"""Turns all that is known about another node into one status, with its reason.

A "no" counts only while no other source says "yes" to the same question:

| question | no | yes |
|---|---|---|
| Is its kernel reachable? | ICMP echoes are lost | its gossip port answers, or a peer reaches it |
| Does its speaker run? | the gossip suspects it | a datagram arrives from it |
| Is it staying up? | its kubelet's port refuses | that port did so before its speaker ended |

`echoes` gathers the first, and `speakers` the others. Whether this node is itself connected is the
question of `witnesses`.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import read_report
from ferrolb.decisions.liveness.echoes import EchoMonitor, EchoTarget, Reachability
from ferrolb.decisions.liveness.speakers import NO_GRACE, Speakers, SpeakerState
from ferrolb.decisions.liveness.times import MAX_FAILOVER_S, PHYSICAL_FAILOVER_S, FailoverTimes

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Set

    from ferrolb.decisions.election import Report
    from ferrolb.model import NodeName
    from ferrolb.protocols.records import Facts


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeStatus:
    """Whether a node can keep its addresses, and why not."""

    node: NodeName
    speaker: SpeakerState = SpeakerState.RUNNING
    is_member: bool = True
    kernel: Reachability = Reachability.REACHABLE
    """Whether the node answers at its gossip address."""
    health: Reachability = Reachability.REACHABLE
    """The worse of `kernel` and the node's health on the segments that were asked about."""
    grace_end: float = inf
    """When the node loses its addresses unless its speaker returns; `NO_GRACE` for at once."""
    has_veto: bool = True
    """Whether its speaker can stop a takeover by answering a probe."""
    reason: str = ""

    @property
    def is_absent(self) -> bool:
        """Whether the node has no running speaker."""
        return self.speaker is not SpeakerState.RUNNING

    @property
    def has_ended(self) -> bool:
        """Whether the node's speaker is known to have exited."""
        return self.speaker in (SpeakerState.LEAVING, SpeakerState.ENDED)

    @property
    def is_working(self) -> bool:
        """Whether nothing speaks against the node or its speaker."""
        return not (self.is_absent or self.health or self.grace_end < inf)

    def needs_successor(self, now: float) -> bool:
        """Return whether the node's kernel is in doubt, or the grace of its speaker is over."""
        return now >= self.grace_end or self.kernel is not Reachability.REACHABLE


@lru_cache(maxsize=64)
def _within_limits(*seconds: float) -> FailoverTimes:
    return FailoverTimes(*(min(max(each, PHYSICAL_FAILOVER_S), MAX_FAILOVER_S) for each in seconds))


class Liveness:
    """The failure detector of the speaker on `node`. `now` is monotonic seconds."""

    def __init__(
        self,
        node: NodeName,
        facts: Mapping[NodeName, Facts],
        *,
        failover_s: float,
        grace_s: float,
        shortens_hangs: bool = True,
        now: float,
    ) -> None:
        """`failover_s` applies to a node whose speaker has published no failover time."""
        self._facts = facts
        self._failover_s = failover_s
        self.speakers: Final = Speakers(node, grace_s=grace_s, shortens_hangs=shortens_hangs)
        self.echoes: Final = EchoMonitor(self.failover_s_of, now=now)
        self._unanswered: Set[NodeName] = frozenset()

    def failover_s_of(self, node: NodeName, *, has_flows: bool = False) -> float:
        """Return how long a node may be silent before it counts as dead; see `times`."""
        report = self._report_of(node)
        times = self.times_of(node)
        if report is not None and report.is_move_harmless and not has_flows:
            return times.harmless_s
        return times.short_s if self.speakers.has_ended(node) else times.long_s

    def times_of(self, node: NodeName) -> FailoverTimes:
        """Return the failover times that a node has published, within their limits."""
        report = self._report_of(node)
        if report is None or report.failover_s is None:
            return FailoverTimes.fixed(self._failover_s)
        return _within_limits(report.failover_s, report.short_failover_s or report.failover_s)

    def _report_of(self, node: NodeName) -> Report | None:
        return read_report(self._facts[node].metadata) if node in self._facts else None

    def expected_back(self, *, now: float) -> dict[NodeName, float]:
        """Return the nodes whose speaker restarts or lacks the API server, and their deadlines."""
        ends = {
            name: self.status(name, now=now).grace_end for name in self.speakers.restarting(now=now)
        }
        return {**self.speakers.awaited_until, **ends}

    def last_death_at(self, *, besides: NodeName | None) -> float:
        """Return when the latest of the other dead nodes began to count as dead."""
        dead = self.echoes.dead - {besides}
        ends = (self.echoes.missed_since(node) + self.failover_s_of(node) for node in dead)
        return max(ends, default=-inf)

    def are_failing_together(
        self, owner: NodeName, others: Iterable[NodeName], *, has_flows: bool
    ) -> bool:
        """Return whether these nodes fail along with an owner whose probes begin early."""
        healths = (
            self.echoes.health(EchoTarget(node), has_flows=has_flows) for node in (owner, *others)
        )
        has_room = self.echoes.has_long_lead(owner, has_flows=has_flows)
        return has_room and min(healths) >= Reachability.FAILING

    def on_ports(self, has_answered: Mapping[NodeName, bool]) -> None:
        """Record whether any TCP port has answered, of each node whose speaker has vanished."""
        self._unanswered = {node for node in has_answered if not has_answered[node]}

    def is_gone(self, node: NodeName) -> bool:
        """Return whether a node has vanished along with its speaker, even if nobody pings it."""
        return node in self._unanswered and not self.echoes.contact(EchoTarget(node)).is_alive

    def is_shutting_down(self, node: NodeName) -> bool:
        """Return whether a node's speaker has reported that its kubelet has stopped."""
        return node in self._facts and self._facts[node].is_shutting_down

    def candidates(self, *, without: NodeName, now: float) -> Set[NodeName]:
        """Return the nodes that may replace a failing one: their speaker may run, and they live."""
        may_run = self.speakers.present | self.speakers.unheard(now=now)
        return may_run - self.echoes.dead - {without}

    def has_lost_all(self, owner: NodeName) -> bool:
        """Return whether this speaker has lost contact with `owner` and all of the other nodes.

        That suggests that this node is cut off. It is False in a cluster of two nodes.
        """
        is_alone = len(self.speakers.members) <= 1
        knew_third_node = len(self._facts.keys() - {owner}) > 1
        return is_alone and knew_third_node and not self.speakers.has_ended(owner)

    def working(self) -> Set[NodeName]:
        """Return the nodes that have a running speaker, and do not count as dead."""
        return self.speakers.running - self.echoes.dead

    def status(
        self,
        node: NodeName,
        segments: Iterable[EchoTarget] = (),
        *,
        has_flows: bool = False,
        now: float,
    ) -> NodeStatus:
        """Return whether a node can keep its addresses: those with only TCP, unless `has_flows`.

        If its speaker is down, also use the pings on `segments`.
        """
        speakers = self.speakers
        kernel = self.echoes.health(EchoTarget(node), has_flows=has_flows)
        unreachable = f"no speaker reaches {node} by ICMP echo or at the gossip's port"
        if node in speakers.running:
            reason = unreachable if kernel else ""
            return NodeStatus(node=node, kernel=kernel, health=kernel, reason=reason)
        grace_end = speakers.grace_end(node, now=now)
        cause = speakers.why_no_grace(node)
        if self.is_shutting_down(node):
            grace_end = NO_GRACE
            cause = "its kubelet has stopped"
        on_segments = (self.echoes.segment_health(each, has_flows=has_flows) for each in segments)
        health = max((kernel, *on_segments))
        state = speakers.state(node, now=now)
        absence = "is not heard" if state is SpeakerState.UNHEARD else "has ended"
        reason = f"the speaker of {node} {absence}"
        if kernel is not Reachability.REACHABLE:
            reason = unreachable
        elif health is not Reachability.REACHABLE:
            reason += ", and its node does not answer on the address's segment"
        elif now >= grace_end:
            reason += f", and {cause or 'its restart grace is over'}"
        return NodeStatus(
            node=node,
            speaker=state,
            is_member=node in speakers.members,
            kernel=kernel,
            health=health,
            grace_end=grace_end,
            reason=reason,
        )
