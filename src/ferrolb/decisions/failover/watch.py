"""Finds out whether a node lives by asking its kernel, which answers however busy the node is."""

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
"""Seconds between two echoes to a node that answers. A miss is noticed at the next one."""

RETRY_S: Final = 0.006
MISSES: Final = 30
"""After a miss, echoes follow every `RETRY_S`; a node is silent once `MISSES` in a row are
unanswered. With 20 % loss on every port, 59 % of all exchanges fail; 30 in a row do once in
seven million times."""

DOUBT_MISSES: Final = 10
"""Missed echoes after which a watcher doubts a node and tells all speakers. A successor sends
the other 20 itself."""

DOUBT_S: Final = BEAT_S + (DOUBT_MISSES - 1) * RETRY_S
"""How long a node has been silent when it has missed `DOUBT_MISSES` echoes."""

LEAD_S: Final = 0.15
"""So long before the failover time ends, a successor begins its checks."""

REPORT_S: Final = 1.0
"""Seconds between a watcher's reports of a doubted node. A report counts for twice as long."""


class Health(IntEnum):
    """What the echoes say about a node."""

    ANSWERING = 0
    DOUBTED = 1
    FAILING = 2
    """The failover time is almost over."""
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
        """The nodes whose health is SILENT."""
        self.changed: list[Target] = []
        """The targets whose health has changed; the caller empties the list."""

    def begin(self, target: Target, *, now: float) -> None:
        """Start sending echoes to a target."""
        self._watched[target] = _Watched()
        self._due.set(target, now)
        if target.address is None and target.node in self._reports:
            self._believe(target, now)

    def end(self, target: Target) -> None:
        """Stop sending echoes to a target."""
        self._set_health(target, Health.ANSWERING)
        del self._watched[target]
        self._due.discard(target)
        self._kernels.discard(target)

    def health(self, target: Target) -> Health:
        """Return the health of a node. Only own echoes make it worse than DOUBTED."""
        if target in self._watched:
            return self._watched[target].health
        is_reported = target.address is None and target.node in self._reports
        return Health.DOUBTED if is_reported else Health.ANSWERING

    @property
    def has_news(self) -> bool:
        """Whether a node's health has changed, or a report about one may be due."""
        return bool(self.changed) or any(watched.health for watched in self._watched.values())

    def __contains__(self, target: Target) -> bool:
        return target in self._watched

    def silent_since(self, node: NodeName) -> float:
        """Return when a watched node missed its first echo."""
        return self._watched[Target(node)].since

    def without_echo(self) -> list[NodeName]:
        """Return the nodes that keep answering pings, and have never answered an echo."""
        pinged = (target for target, watched in self._watched.items() if watched.pongs >= MISSES)
        return sorted(target.node for target in pinged if target not in self._kernels)

    def proven_health(self, target: Target) -> Health:
        """Like `health`, but ANSWERING if it never answered an echo: a firewall may drop them."""
        return self.health(target) if target in self._kernels else Health.ANSWERING

    def on_reply(self, target: Target, *, by_kernel: bool, now: float) -> None:
        """A node has answered an echo, or its speaker a ping."""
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
        """Another speaker's echoes to a node go unanswered."""
        target = Target(node)
        if node not in self._reports:
            self.changed.append(target)
        self._reports.set(node, now + 2 * REPORT_S)
        if target in self._watched:
            self._believe(target, now)

    def recount(self, node: NodeName, *, now: float) -> None:
        """Reset a node's misses to `DOUBT_MISSES`, since this node may have been cut off."""
        for target, watched in self._watched.items():
            if target.node == node and watched.misses > DOUBT_MISSES:
                watched.misses = DOUBT_MISSES
                self._set_health(target, min(watched.health, Health.FAILING))
                self._due.set(target, now + RETRY_S)

    def must_report(self, node: NodeName, *, now: float) -> bool:
        """Return whether it is time to tell all speakers about a watched node."""
        watched = self._watched[Target(node)]
        if watched.health is Health.ANSWERING or now < watched.reported_at + REPORT_S:
            return False
        watched.reported_at = now
        return True

    def next_deadline(self) -> float:
        """Return when `echoes_to_send` has something to do."""
        due = earliest(self._due.next_due(), self._reports.next_due())
        return inf if due is None else due

    def echoes_to_send(self, *, now: float) -> list[Echo]:
        """Judge the echoes sent so far, and return the next ones."""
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
        """Send the echoes that are soon due with those of now: each wake-up costs CPU time."""
        for target, watched in self._watched.items():
            if not watched.misses and now - watched.sent_at >= BEAT_S / 2:
                self._due.set(target, now)

    def _believe(self, target: Target, now: float) -> None:
        """Count a watcher's misses as this speaker's own, unless an answer contradicts them."""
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
