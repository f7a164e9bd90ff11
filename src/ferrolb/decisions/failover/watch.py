"""Detects dead nodes by ICMP echoes, which a kernel answers however busy its node is."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.actions import Echo
from ferrolb.decisions.failover.needs import Target
from ferrolb.model.deadlines import DueQueue, earliest

if TYPE_CHECKING:
    from ferrolb.model import NodeName

BEAT_S: Final = 0.1
"""Seconds between two ICMP echoes to a node that answers. A miss is noticed at the next one."""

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

REPORT_S: Final = 1.0
"""Seconds between reports to all speakers that a node misses ICMP echoes.

A report counts for twice as long.
"""


class Health(IntEnum):
    """Whether a node answers ICMP echoes, in four steps from answering to dead."""

    ANSWERING = 0
    DOUBTED = 1
    FAILING = 2
    """The node has missed ICMP echoes for almost the time after which its addresses move."""
    SILENT = 3


@dataclass(slots=True)
class _Watched:
    since: float = inf
    """When the first unanswered echo was sent."""
    misses: int = 0
    pongs: int = 0
    """How many gossip pings the node's speaker has answered."""
    sent_at: float = -inf
    answered_at: float = -inf
    health: Health = Health.ANSWERING
    reported_at: float = -inf


class Watch:
    """Schedules ICMP echoes to nodes, and rates their health. `now` is monotonic seconds."""

    def __init__(self, *, failover_s: float) -> None:
        self._failover_s = failover_s
        self._watched: dict[Target, _Watched] = {}
        self._due: DueQueue[Target] = DueQueue()
        self._reports: DueQueue[NodeName] = DueQueue()  # those of others, until they expire
        self._kernels: set[Target] = set()  # the watched that have answered an echo
        self.silent: set[NodeName] = set()
        """The nodes that count as dead: they have answered no ICMP echo for the failover time."""
        self.changed: list[Target] = []
        """The pinged nodes whose health has changed; the caller empties the list."""

    def begin(self, target: Target, *, now: float) -> None:
        """Start monitoring a node by ICMP echoes."""
        self._watched[target] = _Watched()
        self._due.set(target, now)
        if target.address is None and target.node in self._reports:
            self._believe(target, now)

    def end(self, target: Target) -> None:
        """Stop monitoring a node by ICMP echoes, and forget its health."""
        self._set_health(target, Health.ANSWERING)
        del self._watched[target]
        self._due.discard(target)
        self._kernels.discard(target)

    def health(self, target: Target) -> Health:
        """Return a node's health, judged by its replies to this speaker's ICMP echoes.

        A node that this speaker does not ping is DOUBTED if another speaker reports it as silent,
        and otherwise ANSWERING.
        """
        if target in self._watched:
            return self._watched[target].health
        is_reported = target.address is None and target.node in self._reports
        return Health.DOUBTED if is_reported else Health.ANSWERING

    @property
    def has_news(self) -> bool:
        """Whether any monitored node has changed its health, or is not answering ICMP echoes."""
        return bool(self.changed) or any(watched.health for watched in self._watched.values())

    def __contains__(self, target: Target) -> bool:
        return target in self._watched

    def silent_since(self, node: NodeName) -> float:
        """Return when the first of the ICMP echoes that a node is not answering was sent."""
        return self._watched[Target(node)].since

    def without_echo(self) -> list[NodeName]:
        """Return the nodes that keep answering gossip pings, but never answered an ICMP echo."""
        pinged = (target for target, watched in self._watched.items() if watched.pongs >= MISSES)
        return sorted(target.node for target in pinged if target not in self._kernels)

    def proven_health(self, target: Target) -> Health:
        """Return a node's health; ANSWERING if it never answered ICMP, which may be filtered."""
        return self.health(target) if target in self._kernels else Health.ANSWERING

    def on_reply(self, target: Target, *, by_kernel: bool, now: float) -> None:
        """Mark a node as alive: it has answered an ICMP echo, or its speaker a gossip ping."""
        if (watched := self._watched.get(target)) is None:
            return
        watched.since, watched.misses, watched.answered_at = inf, 0, now
        watched.reported_at = -inf
        self._set_health(target, Health.ANSWERING)
        if by_kernel:
            self._kernels.add(target)
        else:
            watched.pongs += 1
        if target.address is None:
            self._reports.discard(target.node)

    def on_report(self, node: NodeName, *, now: float) -> None:
        """Mark a node as possibly dead, because another speaker's ICMP echoes go unanswered."""
        target = Target(node)
        if node not in self._reports:
            self.changed.append(target)
        self._reports.set(node, now + 2 * REPORT_S)
        if target in self._watched:
            self._believe(target, now)

    def recount(self, node: NodeName, *, was_cut_off: bool, now: float) -> None:
        """Lower a node's count of missed echoes to `DOUBT_MISSES`, so that it is tested again.

        The earlier echoes may have been lost because this node was itself cut off. If it is known
        to have been, the failover time begins again too.
        """
        for target, watched in self._watched.items():
            if target.node == node and watched.misses > DOUBT_MISSES:
                watched.misses = DOUBT_MISSES
                watched.since = now if was_cut_off else watched.since
                self._set_health(target, min(watched.health, Health.FAILING))
                self._due.set(target, now + RETRY_S)

    def must_report(self, node: NodeName, *, now: float) -> bool:
        """Return whether it is time to tell all speakers that a node misses ICMP echoes."""
        watched = self._watched[Target(node)]
        if watched.health is Health.ANSWERING or now < watched.reported_at + REPORT_S:
            return False
        watched.reported_at = now
        return True

    def next_deadline(self) -> float:
        """Return when the next ICMP echo is due, or a report of a silent node expires."""
        due = earliest(self._due.next_due(), self._reports.next_due())
        return inf if due is None else due

    def echoes_to_send(self, *, now: float) -> list[Echo]:
        """Update each node's health from its missed ICMP echoes; return the echoes to send now."""
        while (expired := self._reports.pop(now)) is not None:
            self.changed.append(Target(expired[0]))
        echoes = []
        if len(self._watched) > 1 and self.next_deadline() <= now:
            self._join_beat(now)
        while (popped := self._due.pop(now)) is not None:
            target, due = popped
            watched = self._watched[target]
            if now - due > BEAT_S:
                watched.since += now - due  # this speaker's own stall is no silence
            self._set_health(target, self._judge(watched))
            self._due.set(target, now + self._pause_s(watched, now))
            watched.since, watched.sent_at = min(watched.since, now), now
            watched.misses += 1
            with_ping = target.address is None and target not in self._kernels
            echoes.append(Echo(target.node, target.address, with_ping))
        return echoes

    def _join_beat(self, now: float) -> None:
        """Send nearly due ICMP echoes early, in one batch: each wake-up costs CPU time."""
        for target, watched in self._watched.items():
            if not watched.misses and now - watched.sent_at >= BEAT_S / 2:
                self._due.set(target, now)

    def _believe(self, target: Target, now: float) -> None:
        """Raise a node's missed echoes to `DOUBT_MISSES`, as another speaker reports it silent.

        Nothing changes if the node has answered this speaker within `DOUBT_S`.
        """
        watched = self._watched[target]
        if watched.answered_at < now - DOUBT_S and watched.misses < DOUBT_MISSES:
            watched.since, watched.misses = min(watched.since, now - DOUBT_S), DOUBT_MISSES
            watched.sent_at = now
            self._set_health(target, self._judge(watched))
            self._due.set(target, now)

    def _judge(self, watched: _Watched) -> Health:
        remaining_s = self._failover_s - (watched.sent_at - watched.since)
        if watched.misses < DOUBT_MISSES:
            return Health.ANSWERING
        if watched.misses >= MISSES and remaining_s <= 0:
            return Health.SILENT
        return Health.FAILING if remaining_s <= LEAD_S else Health.DOUBTED

    def _pause_s(self, watched: _Watched, now: float) -> float:
        if not watched.misses or watched.health is Health.SILENT:
            return BEAT_S
        if watched.misses < MISSES:
            return RETRY_S
        return min(max(watched.since + self._failover_s - LEAD_S - now, RETRY_S), BEAT_S)

    def _set_health(self, target: Target, health: Health) -> None:
        watched = self._watched[target]
        if health is not watched.health:
            watched.health = health
            self.changed.append(target)
            if target.address is None:
                (self.silent.add if health is Health.SILENT else self.silent.discard)(target.node)
