"""Turns all that is known about another node into one verdict, with its reason.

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
from enum import Enum, auto
from math import inf
from typing import TYPE_CHECKING

from ferrolb.decisions.liveness.echoes import EchoTarget, Reachability
from ferrolb.decisions.liveness.speakers import NO_GRACE
from ferrolb.decisions.liveness.times import REBOOT_S

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Set

    from ferrolb.decisions.liveness.echoes import EchoMonitor
    from ferrolb.decisions.liveness.speakers import Speakers
    from ferrolb.model import NodeName
    from ferrolb.protocols.records import Facts


class SpeakerState(Enum):
    """What is known about a node's speaker. Unless it is running, it is *absent*."""

    RUNNING = auto()
    UNHEARD = auto()
    """It may be paused, or cut off from the gossip."""
    LEAVING = auto()
    """It has just ended or said goodbye, and may still answer ARP and NDP."""
    ENDED = auto()
    """Its process has ended. The next one may be starting."""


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
        return (
            not self.is_absent and self.health is Reachability.REACHABLE and self.grace_end == inf
        )

    def needs_successor(self, now: float) -> bool:
        """Return whether the node's kernel is in doubt, or the grace of its speaker is over."""
        return now >= self.grace_end or self.kernel is not Reachability.REACHABLE


class Liveness:
    """Judges other nodes. `now` is monotonic seconds."""

    def __init__(
        self, speakers: Speakers, watch: EchoMonitor, facts: Mapping[NodeName, Facts]
    ) -> None:
        self._speakers = speakers
        self._watch = watch
        self._facts = facts

    @property
    def present(self) -> Set[NodeName]:
        """The nodes whose speaker is in the gossip, and is not suspected."""
        return self._speakers.present

    @property
    def without_api(self) -> Set[NodeName]:
        """The nodes whose speaker says that it lacks the API server."""
        return self._speakers.without_api

    def expected_back(self, *, now: float) -> dict[NodeName, float]:
        """Return the nodes whose speaker restarts or lacks the API server, and their deadlines."""
        ends = {name: self.status(name, now=now).grace_end for name in self.restarting(now=now)}
        return {**self._speakers.awaited_until, **ends}

    @property
    def silent(self) -> Set[NodeName]:
        """The nodes that count as dead."""
        return self._watch.silent

    def last_death_at(self, *, besides: NodeName | None) -> float:
        """Return when the latest of the other dead nodes began to count as dead."""
        watch = self._watch
        dead = (node for node in watch.silent if node != besides)
        ends = (watch.silent_since(node) + watch.failover_s_of(node) for node in dead)
        return max(ends, default=-inf)

    def are_failing_together(self, owner: NodeName, others: Iterable[NodeName]) -> bool:
        """Return whether these nodes fail along with an owner whose probes begin early."""
        healths = (self._watch.health(EchoTarget(node)) for node in (owner, *others))
        return self._watch.has_long_lead(owner) and min(healths) >= Reachability.FAILING

    def may_reboot_unseen(self, node: NodeName) -> bool:
        """Return whether a node could reboot within its failover time."""
        return self._watch.failover_s_of(node) > REBOOT_S

    def is_pinged(self, node: NodeName) -> bool:
        """Return whether this speaker pings a node itself."""
        return EchoTarget(node) in self._watch

    def unheard(self, *, now: float) -> Set[NodeName]:
        """Return the nodes whose speaker may only be paused or cut off, while its grace lasts."""
        return self._speakers.unheard(now=now)

    def candidates(self, *, without: NodeName, now: float) -> Set[NodeName]:
        """Return the nodes that may replace a failing one: their speaker may run, and they live."""
        return self._speakers.present.union(self.unheard(now=now)) - self.silent - {without}

    def restarting(self, *, now: float) -> Set[NodeName]:
        """Return the nodes whose speaker has ended, while its grace lasts."""
        return self._speakers.restarting(now=now)

    def fails_probes(self, node: NodeName) -> bool:
        """Return whether the forwarding check has ended the grace of a node's absent speaker."""
        return self._speakers.fails_probes(node)

    def has_lost_all(self, owner: NodeName) -> bool:
        """Return whether this speaker has lost contact with `owner` and all of the other nodes.

        That suggests that this node is cut off. It is False in a cluster of two nodes.
        """
        is_alone = len(self._speakers.members) <= 1
        knew_third_node = len(self._facts.keys() - {owner}) > 1
        return is_alone and knew_third_node and not self._speakers.has_ended(owner)

    def working(self) -> Set[NodeName]:
        """Return the nodes that have a running speaker, and do not count as dead."""
        return self._speakers.running - self._watch.silent

    def status(
        self, node: NodeName, segments: Iterable[EchoTarget] = (), *, now: float
    ) -> NodeStatus:
        """Return whether a node can keep its addresses.

        If its speaker is down, also use the pings on `segments`.
        """
        speakers = self._speakers
        kernel = self._watch.health(EchoTarget(node))
        if node in speakers.running:
            if kernel is Reachability.REACHABLE:
                return NodeStatus(node=node)
            return NodeStatus(
                node=node, kernel=kernel, health=kernel, reason=_unreachable_reason(node)
            )
        grace_end = speakers.grace_end(node, now=now)
        cause = speakers.why_no_grace(node)
        if node in self._facts and self._facts[node].is_shutting_down:
            grace_end = NO_GRACE
            cause = "its kubelet has stopped"
        health = max((kernel, *map(self._watch.segment_health, segments)))
        presence = self._presence(node, now)
        absence = "is not heard" if presence is SpeakerState.UNHEARD else "has ended"
        reason = f"the speaker of {node} {absence}"
        if kernel is not Reachability.REACHABLE:
            reason = _unreachable_reason(node)
        elif health is not Reachability.REACHABLE:
            reason += ", and its node does not answer on the address's segment"
        elif now >= grace_end:
            reason += f", and {cause or 'its restart grace is over'}"
        return NodeStatus(
            node=node,
            speaker=presence,
            is_member=node in speakers.members,
            kernel=kernel,
            health=health,
            grace_end=grace_end,
            reason=reason,
        )

    def with_health(
        self, verdict: NodeStatus, segments: Iterable[EchoTarget], *, now: float
    ) -> NodeStatus:
        """Update a verdict with the pings on `segments`, unless the node's grace was cut short."""
        if verdict.grace_end == NO_GRACE:
            return verdict
        return self.status(verdict.node, segments, now=now)

    def _presence(self, node: NodeName, now: float) -> SpeakerState:
        if self._speakers.is_leaving(node, now=now):
            return SpeakerState.LEAVING
        return SpeakerState.ENDED if self._speakers.has_ended(node) else SpeakerState.UNHEARD


def _unreachable_reason(node: NodeName) -> str:
    return f"no speaker reaches {node} by ICMP echo or at the gossip's port"
