"""Detects dead nodes by asking their kernels, which answer however busy a node is.

ICMP echoes are the cheap way. Firewalls drop or limit them, so a node that misses one is also asked
at the gossip's port, where its kernel accepts or resets a connection without a speaker. The way
from one node may be blocked altogether. So a speaker that misses a node reports that, and any
speaker that still reaches the node contradicts it, until it misses the node too.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from ferrolb.model.deadlines import DueQueue, earliest
from ferrolb.protocols.arp_ndp import WINDOW_S

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import IPAddress, NodeName

BEAT_S: Final = 0.1
"""Seconds until an ICMP echo counts as missed, and the least between two that are answered."""

BEATS: Final = 6
SLOWEST_BEAT_S: Final = 0.5
"""A node that answers steadily gets `BEATS` echoes in its failover time, at most so far apart.

A silence counts from the first missed echo, so a failover may be late by one such pause.
"""

LONG_SILENCE_S: Final = 15.0
"""After so long, a dead node is asked only every `SLOWEST_BEAT_S`. That still renews reports."""

RETRY_S: Final = 0.006
MISSES: Final = 30
"""The least number of ICMP echoes in a row that a node must miss to count as dead.

After the first miss, echoes are sent every `RETRY_S`. With 20 % loss on every port, 59 % of round
trips fail, but 30 in a row fail only once in seven million times.
"""

DOUBT_MISSES: Final = 10
"""Missed ICMP echoes after which all speakers are told that a node may be dead.

The node that would take over its addresses continues with its own echoes, up to `MISSES`.
"""

DOUBT_S: Final = BEAT_S + (DOUBT_MISSES - 1) * RETRY_S
"""How long a node has been silent when it has missed `DOUBT_MISSES` echoes."""

LEAD_S: Final = 0.15
"""The probes for taking a silent node's addresses begin this long before it counts as dead."""

LONG_LEAD_S: Final = LEAD_S + WINDOW_S
"""The same while several nodes are silent: their probes exceed one window of the ARP rate limit."""

REPORT_S: Final = 1.0
"""Seconds between reports to all speakers that a node misses ICMP echoes.

A report counts for twice as long.
"""

STEADY: Final = 15
"""ICMP echoes answered in a row that show a way to be unfiltered; rate limits allow bursts."""


@dataclass(frozen=True, slots=True)
class EchoTarget:
    """A node to monitor by ICMP echoes, at `address` or else at its gossip or Node address."""

    node: NodeName
    address: IPAddress | None = None


@dataclass(frozen=True, slots=True)
class Echo:
    """Send an ICMP echo request to a node."""

    node: NodeName
    address: IPAddress | None
    """The echo's destination. None: the speaker's gossip address, or else that of its Node."""
    tests_gossip_port: bool
    """Whether to ask at the gossip's port too, by ping and by TCP, because echoes get lost."""


class Reachability(IntEnum):
    """Whether a node answers ICMP echoes, in four steps from answering to dead."""

    REACHABLE = 0
    SUSPECT = 1
    FAILING = 2
    """The node has missed ICMP echoes for almost the time after which its addresses move."""
    DEAD = 3


class FailoverTimeOf(Protocol):
    """Returns how long a node may be silent before it counts as dead."""

    def __call__(self, node: NodeName, /, *, has_flows: bool = False) -> float:
        """With `has_flows`, return the time for what a move would break, such as UDP."""


class Contact(NamedTuple):
    """Whether this speaker reaches a node, and whether others do."""

    reachability: Reachability
    missed_since: float
    """When the first ping was sent that is still unanswered; infinity if there is none."""
    has_answered: bool
    is_reached_by_others: bool

    @property
    def is_alive(self) -> bool:
        """Whether a reply shows that the node lives."""
        is_known = self.has_answered or self.is_reached_by_others
        return is_known and self.reachability is Reachability.REACHABLE


@dataclass(slots=True)
class _Watched:
    """The echoes to one address of a node, and their replies."""

    since: float = inf
    """When the first unanswered echo was sent."""
    misses: int = 0
    beat_s: float = BEAT_S
    """The pause after the latest echo, if that is answered."""
    sent_at: float = -inf
    answered_at: float = -inf
    health: Reachability = Reachability.REACHABLE
    flow_health: Reachability = Reachability.REACHABLE
    """The same for addresses with UDP or SCTP, which may wait longer."""
    reported_at: float = -inf
    has_echo: bool = False
    """Whether the latest ICMP echo itself was answered."""
    echoes_in_row: int = 0
    filtered: int = 0
    """How often only the gossip's port has answered, since ICMP echoes last were `STEADY`."""
    is_proven: bool = False
    """Whether the target has answered so that its silence would mean something."""
    reached_by: dict[NodeName, float] = field(default_factory=dict)
    """The speakers that reach the node although this one does not, and until when that counts."""
    is_needed: bool = True
    """False if the node is watched only for the sake of speakers that miss it."""

    @property
    def is_missed(self) -> bool:
        """Whether this speaker gets no replies, even if others do."""
        return self.health is not Reachability.REACHABLE or bool(self.reached_by)

    @property
    def lacks_echo(self) -> bool:
        """Whether ICMP echoes keep getting lost, although the node is known to live."""
        lost = self.misses if self.reached_by else self.filtered
        return lost >= MISSES

    def end_silence(self) -> None:
        self.since = inf
        self.misses = 0
        self.reported_at = -inf

    def skip(self, stall_s: float) -> None:
        """Leave this speaker's own stall out of the silence; what came before it still counts."""
        self.since += stall_s
        self.sent_at += stall_s

    def end_round(self) -> None:
        """Count the result of the last echo, before the next one is sent."""
        if self.has_echo:
            self.echoes_in_row += 1
        elif self.sent_at > -inf:
            self.echoes_in_row = 0
            if self.misses == 0:  # the gossip's port has answered instead
                self.filtered += 1
        if self.echoes_in_row >= STEADY:
            self.filtered = 0
            self.is_proven = True
        self.has_echo = False


def _beat_s(failover_s: float) -> float:
    return min(max(failover_s / BEATS, BEAT_S), SLOWEST_BEAT_S)


class EchoMonitor:
    """Schedules ICMP echoes to nodes, and rates their health. `now` is monotonic seconds."""

    def __init__(self, failover_s_of: FailoverTimeOf, *, now: float) -> None:
        self.failover_s_of: Final = failover_s_of
        self._started_at = now
        self._watched: dict[EchoTarget, _Watched] = {}
        self._due: DueQueue[EchoTarget] = DueQueue()
        self._reports: DueQueue[NodeName] = DueQueue()  # those of others, until they expire
        self._reporters: dict[NodeName, dict[NodeName, bool]] = {}  # True once contradicted
        self._reported_since: dict[NodeName, float] = {}
        self._single: DueQueue[NodeName] = DueQueue()
        self.choose_beat: Callable[[EchoTarget, float], float] = lambda _target, usual_s: usual_s
        """Returns the pause between a target's answered echoes, given that of its failover time."""
        self.contradictions: list[tuple[NodeName, NodeName]] = []
        """Pairs of a speaker to tell, and the node that answers here; the caller empties it."""
        self.dead: set[NodeName] = set()
        """The nodes that count as dead: they have answered no echo for their shorter time."""
        self.changed: list[EchoTarget] = []
        """The pinged nodes whose health has changed; the caller empties the list."""

    def begin(self, target: EchoTarget, *, now: float) -> None:
        """Start monitoring a node by ICMP echoes."""
        if target in self._watched:
            self._watched[target].is_needed = True
            return
        self._watched[target] = _Watched()
        self._due.set(target, now)
        if self.is_reported(target):
            self._believe(target, now)

    def end(self, target: EchoTarget) -> None:
        """Stop monitoring a node and forget its health, once no speaker relies on that."""
        watched = self._watched[target]
        watched.is_needed = False
        if self.is_reported(target) and watched.health is Reachability.REACHABLE:
            return
        self._set_health(target, Reachability.REACHABLE)
        del self._watched[target]
        self._due.discard(target)

    def ask_once(self, node: NodeName, *, now: float) -> None:
        """Ask a node at the gossip's port, whether or not it is monitored."""
        self._single.set(node, now)

    def hasten(self, target: EchoTarget, *, now: float) -> None:
        """End a long pause between two echoes, because a decision waits for the next reply."""
        watched = self._watched.get(target)
        if watched is not None and watched.beat_s > BEAT_S:
            watched.beat_s = BEAT_S
            if not watched.misses:
                self._due.set(target, now)

    def follow_failover_times(self, *, now: float) -> None:
        """End the pauses between echoes that are too long for a new failover time or subscriber."""
        for target, watched in self._watched.items():
            if watched.beat_s > self.choose_beat(target, _beat_s(self.failover_s_of(target.node))):
                self.hasten(target, now=now)

    def doubted(self) -> set[NodeName]:
        """Return the nodes that this speaker or another misses."""
        known = {*self._reported_since, *(target.node for target in self._watched)}
        return {node for node in known if self.health(EchoTarget(node))}

    def health(self, target: EchoTarget, *, has_flows: bool = False) -> Reachability:
        """Return a node's health, judged by its replies to this speaker's ICMP echoes.

        A node that this speaker does not ping is SUSPECT if another speaker reports it as silent,
        and otherwise REACHABLE.
        """
        if watched := self._watched.get(target):
            return watched.flow_health if has_flows else watched.health
        return Reachability.SUSPECT if self.is_reported(target) else Reachability.REACHABLE

    def contact(self, target: EchoTarget) -> Contact:
        """Return what is known about the way to a node."""
        watched = self._watched.get(target) or _Watched()
        has_answered = watched.answered_at > -inf
        return Contact(self.health(target), watched.since, has_answered, bool(watched.reached_by))

    @property
    def has_news(self) -> bool:
        """Whether any monitored node has changed its health, or must be reported as missed."""
        for watched in self._watched.values():
            if watched.is_missed and watched.sent_at >= watched.reported_at + REPORT_S:
                return True
        return bool(self.changed or self.contradictions)

    def __contains__(self, target: EchoTarget) -> bool:
        return target in self._watched

    def missed_since(self, node: NodeName) -> float:
        """Return when the first of a node's unanswered pings was sent."""
        return self._watched[EchoTarget(node)].since

    def is_missed_for(self, node: NodeName, seconds: float) -> bool:
        """Return whether a node would count as dead if this were its failover time."""
        watched = self._watched.get(EchoTarget(node))
        if watched is None or watched.health is Reachability.REACHABLE:
            return False
        return watched.misses >= MISSES and watched.sent_at - watched.since >= seconds

    def has_long_lead(self, node: NodeName, *, has_flows: bool = False) -> bool:
        """Return whether another node is silent too, and the failover time has room for that."""
        return self.failover_s_of(node, has_flows=has_flows) > LONG_LEAD_S and any(
            target.node != node and watched.health is not Reachability.REACHABLE
            for target, watched in self._watched.items()
        )

    def is_reported(self, target: EchoTarget) -> bool:
        """Return whether another speaker has just reported the target as silent."""
        return target.address is None and target.node in self._reports

    def without_echo(self) -> list[NodeName]:
        """Return the nodes that keep missing this speaker's ICMP echoes although they live."""
        return sorted(
            target.node
            for target, watched in self._watched.items()
            if target.address is None and watched.lacks_echo
        )

    def segment_health(self, target: EchoTarget, *, has_flows: bool = False) -> Reachability:
        """Return a node's health at one of its addresses; REACHABLE if that may be filtered."""
        watched = self._watched.get(target)
        if watched is None or not watched.is_proven:
            return Reachability.REACHABLE
        node = self._watched.get(EchoTarget(target.node))
        if node is not None and node.reached_by:
            return Reachability.REACHABLE
        return self.health(target, has_flows=has_flows)

    def on_reply(self, target: EchoTarget, *, is_echo: bool, now: float) -> None:
        """Mark a node as alive: it has answered an ICMP echo, or else at the gossip's port."""
        watched = self._watched.get(target)
        if watched is None:
            return
        if target.address is None and target.node in self._reporters:
            self._contradict_reports(target.node, watched)
        if is_echo and watched.misses and watched.beat_s > BEAT_S:
            self._due.set(target, watched.sent_at + watched.beat_s)
        watched.end_silence()
        watched.answered_at = now
        if is_echo:
            watched.has_echo = True
        else:
            watched.is_proven = True
        watched.reached_by.clear()
        self._set_health(target, Reachability.REACHABLE)

    def on_report(
        self, node: NodeName, *, by: NodeName, for_s: float, is_asked: bool = False, now: float
    ) -> None:
        """Mark a node as possibly dead, and ask it at once, because another speaker misses it.

        `for_s` is how long that speaker has missed it. If this one `is_asked` for a second
        opinion, it pings the node for as long as the reports go on.
        """
        target = EchoTarget(node)
        if is_asked:
            self._watched.setdefault(target, _Watched(is_needed=False))
        if node not in self._reports and target not in self._watched:
            self.changed.append(target)
        self._reports.set(node, now + 2 * REPORT_S)
        self._reported_since.setdefault(node, self._credible_start(node, for_s, now))
        reporters = self._reporters.setdefault(node, {})
        was_contradicted = reporters.get(by)
        reporters[by] = False
        watched = self._watched.get(target)
        if watched is not None:
            self._drop_reached(target, [by], now)
            if not was_contradicted:  # else it says nothing about when a silence has begun
                self._believe(target, now)
            watched.beat_s = BEAT_S
            if not watched.misses:
                self._due.set(target, now)

    def on_reached(self, node: NodeName, *, by: NodeName, now: float) -> None:
        """Count a node that this speaker misses as alive, because another speaker reaches it."""
        watched = self._watched.get(EchoTarget(node))
        if watched is not None and watched.misses >= DOUBT_MISSES:
            watched.reached_by[by] = now + 2 * REPORT_S
            self._set_health(EchoTarget(node), Reachability.REACHABLE)

    def recount(self, node: NodeName, *, was_cut_off: bool, now: float) -> None:
        """Lower a node's count of missed echoes to `DOUBT_MISSES`, and test it again at once.

        The earlier echoes may have been lost because this node was itself cut off. If it is known
        to have been for the whole failover time, that time begins again too.
        """
        for target, watched in self._watched.items():
            if target.node == node and watched.misses > DOUBT_MISSES:
                watched.misses = DOUBT_MISSES
                if was_cut_off and now >= watched.since + self.failover_s_of(node):
                    watched.since = now
                self._set_health(target, min(watched.health, Reachability.FAILING))
                self._due.set(target, now)

    def take_reports(self, *, now: float) -> list[NodeName]:
        """Return the nodes that this speaker misses, each once in `REPORT_S`."""
        nodes = []
        for target, watched in self._watched.items():
            if watched.is_missed and now >= watched.reported_at + REPORT_S:
                watched.reported_at = now
                if target.address is None:
                    nodes.append(target.node)
        return nodes

    def next_deadline(self) -> float:
        """Return when the next ICMP echo is due, or a report of a silent node expires."""
        due = earliest(self._due.next_due(), self._reports.next_due(), self._single.next_due())
        return inf if due is None else due

    def echoes_to_send(self, *, now: float) -> list[Echo]:
        """Update each node's health from its missed ICMP echoes; return the echoes to send now."""
        while (expired := self._reports.pop(now)) is not None:
            node, _ = expired
            self._end_report(EchoTarget(node))
        echoes = []
        while (single := self._single.pop(now)) is not None:
            node, _ = single
            echoes.append(Echo(node, None, tests_gossip_port=True))
        if len(self._watched) > 1 and self.next_deadline() <= now:
            self._join_beat(now)
        while (popped := self._due.pop(now)) is not None:
            target, due = popped
            watched = self._watched[target]
            beat_s = _beat_s(self.failover_s_of(target.node))
            if now - due > beat_s:
                watched.skip(now - due)
            if watched.reached_by:
                old = [name for name, until in watched.reached_by.items() if due >= until]
                self._drop_reached(target, old, now)
            watched.end_round()
            is_calm = watched.echoes_in_row >= STEADY and not self.is_reported(target)
            watched.beat_s = self.choose_beat(target, beat_s) if is_calm else BEAT_S
            tests_gossip_port = watched.filtered > 0 or watched.echoes_in_row == 0
            self._set_health(target, self._judge(target.node, watched))
            self._due.set(target, now + self._pause_s(target.node, watched, now))
            watched.since = min(watched.since, now)
            watched.sent_at = now
            watched.misses += 1
            echoes.append(Echo(target.node, target.address, tests_gossip_port))
        return echoes

    def _contradict_reports(self, node: NodeName, watched: _Watched) -> None:
        """Tell the speakers that miss a node that it answers here: once, and after each doubt."""
        reporters = self._reporters[node]
        was_doubted = watched.health is not Reachability.REACHABLE
        for speaker, is_contradicted in reporters.items():
            if was_doubted or not is_contradicted:
                self.contradictions.append((speaker, node))
                reporters[speaker] = True

    def _end_report(self, target: EchoTarget) -> None:
        del self._reporters[target.node]
        del self._reported_since[target.node]
        if target not in self._watched:
            self.changed.append(target)
        elif not self._watched[target].is_needed:
            self.end(target)

    def _drop_reached(self, target: EchoTarget, speakers: list[NodeName], now: float) -> None:
        """Forget that these speakers reach a node. If none is left, its silence begins to count."""
        watched = self._watched[target]
        was_reached = bool(watched.reached_by)
        for name in speakers:
            watched.reached_by.pop(name, None)
        if was_reached and not watched.reached_by:
            watched.end_silence()
            self._believe(target, now)

    def _join_beat(self, now: float) -> None:
        """Send nearly due ICMP echoes early, in one batch: each wake-up costs CPU time."""
        for target, watched in self._watched.items():
            if not watched.misses and now - watched.sent_at >= watched.beat_s / 2:
                self._due.set(target, now)

    def _believe(self, target: EchoTarget, now: float) -> None:
        """Raise a node's missed echoes to `DOUBT_MISSES`, as another speaker reports it silent.

        Nothing changes if the node has answered this speaker too lately to be doubted. A reporter
        that was cut off until now shortens the failover time of a silence that begins just then.

        If the node has not answered since this speaker began to ping it, the silence counts from
        the first report. So a successor that comes late need not wait a whole failover time.
        """
        watched = self._watched[target]
        if watched.answered_at == -inf:
            watched.since = min(watched.since, self._reported_since.get(target.node, inf))
        unasked_s = watched.beat_s - BEAT_S
        if watched.answered_at + unasked_s < now - DOUBT_S and watched.misses < DOUBT_MISSES:
            watched.since = min(watched.since, now - DOUBT_S)
            watched.misses = DOUBT_MISSES
            watched.sent_at = now
            self._set_health(target, self._judge(target.node, watched))
            self._due.set(target, now)

    def _credible_start(self, node: NodeName, for_s: float, now: float) -> float:
        """Return from when a silence counts that has just been reported for the first time.

        The reporter may have been cut off until now. So its own count is taken only by a speaker
        that has just started, and so could not hear the earlier reports.
        """
        is_new = now < self._started_at + self.failover_s_of(node)
        return now - for_s if is_new and now - for_s < self._started_at else now

    def _judge(self, node: NodeName, watched: _Watched, *, has_flows: bool = False) -> Reachability:
        if watched.misses < DOUBT_MISSES or watched.reached_by:
            return Reachability.REACHABLE
        remaining_s = self.failover_s_of(node, has_flows=has_flows) - (
            watched.sent_at - watched.since
        )
        if watched.misses >= MISSES and remaining_s <= 0:
            return Reachability.DEAD
        lead_s = LONG_LEAD_S if self.has_long_lead(node, has_flows=has_flows) else LEAD_S
        return Reachability.FAILING if remaining_s <= lead_s else Reachability.SUSPECT

    def _pause_s(self, node: NodeName, watched: _Watched, now: float) -> float:
        if watched.health is Reachability.DEAD and now >= watched.since + LONG_SILENCE_S:
            return SLOWEST_BEAT_S
        if not watched.misses or watched.reached_by or watched.health is Reachability.DEAD:
            return BEAT_S
        if watched.misses < MISSES:
            return RETRY_S
        until_failing_s = watched.since + self.failover_s_of(node) - LEAD_S - now
        return min(max(until_failing_s, RETRY_S), BEAT_S)

    def _set_health(self, target: EchoTarget, health: Reachability) -> None:
        watched = self._watched[target]
        flow_health = health and min(health, self._judge(target.node, watched, has_flows=True))
        if health is watched.health and flow_health is watched.flow_health:
            return
        watched.health, watched.flow_health = health, flow_health
        self.changed.append(target)
        if target.address is not None:
            return
        if health is Reachability.DEAD:
            self.dead.add(target.node)
        else:
            self.dead.discard(target.node)
