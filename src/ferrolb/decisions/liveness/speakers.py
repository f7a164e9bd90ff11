"""Tracks which nodes have a running speaker, and how long the others keep their addresses."""

from __future__ import annotations

import hashlib
from bisect import bisect_right
from dataclasses import dataclass
from enum import Enum, auto
from functools import lru_cache
from itertools import islice, takewhile
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.election import RECORDS
from ferrolb.decisions.liveness.times import RECONNECT_S
from ferrolb.model.deadlines import DueQueue

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from ferrolb.model import NodeName
    from ferrolb.protocols.records import Stopped

HANG_S: Final = 10.0
"""The longest silence for which a speaker keeps its addresses, unless it is known to have exited.

The limit is needed because its whole node may be hanging.
"""

PAUSE_S: Final = 4.0
"""The least time that a suspected speaker keeps its addresses if its process has not ended.

Lost packets and short pauses cause suspicions, which are refuted by then.
"""

KUBELET_S: Final = 5.0
"""A kubelet's refusal counts if its port was open at most so long before its speaker's absence.

A kubelet that has stopped earlier is reported by the speaker beside it.
"""

LEAVING_S: Final = 1.5
"""Seconds after leaving the gossip in which a speaker may still answer ARP and NDP for handover."""

NO_GRACE: Final = -inf
"""The end of a restart grace that was cut short: it is over at any time."""

_LONG_AGO: Final = -inf
"""When a speaker has exited whose exit this one has not seen."""

_NO_KUBELET: Final = "its kubelet has stopped"
_FAILS_PROBES: Final = "probes through its node get no answer"


class SpeakerState(Enum):
    """What is known about a node's speaker. Unless it is running, it is *absent*."""

    RUNNING = auto()
    UNHEARD = auto()
    """It may be paused, or cut off from the gossip."""
    LEAVING = auto()
    """It has just ended or said goodbye, and may still answer ARP and NDP."""
    ENDED = auto()
    """Its process has ended. The next one may be starting."""


class Speaker(NamedTuple):
    """A speaker in the gossip: its protocol version, and whether it seems dead or is starting."""

    protocol: int
    is_suspected: bool = False
    is_starting: bool = False
    """Whether the speaker has yet to evaluate its Services, or awaits its Node or service proxy."""
    has_api: bool = True


@dataclass(slots=True)
class _Absence:
    since: float
    heard_at: float
    """From when the grace counts: the speaker may have run until then, or was out of reach."""
    ended_at: float | None
    """When the absent speaker's process was seen to have ended; None while it may only hang."""
    why_no_grace: str = ""
    reached_at: float = -inf
    """When its node last began to answer echoes again."""


class Speakers:
    """The gossip's members and the absent speakers. `now` is monotonic seconds."""

    def __init__(self, node: NodeName, *, grace_s: float, shortens_hangs: bool = True) -> None:
        self._node = node
        self._grace_s = grace_s
        self._hang_s = max(grace_s, PAUSE_S)
        if shortens_hangs:
            self._hang_s = min(self._hang_s, HANG_S)
        self.members: Mapping[NodeName, Speaker] = {}
        self.present: frozenset[NodeName] = frozenset()
        """The speakers in the gossip that are not suspected of having failed."""
        self.running: frozenset[NodeName] = frozenset()
        """The unsuspected members that have finished starting. All other speakers are *absent*."""
        self.without_api: frozenset[NodeName] = frozenset()
        """The members that lack the API server; none unless all members elect by that."""
        self.awaited_until: Mapping[NodeName, float] = {}
        """Until when a failback waits for a speaker that starts, lacks the API, or is unmet."""
        self.last_return_at = -inf
        """When some node that was in doubt has last begun to answer echoes again."""
        self.last_start_at = -inf
        """When a speaker was last seen to be starting."""
        self._unmet: frozenset[NodeName] = frozenset()
        self._ended_at: dict[NodeName, float] = {}  # of those that the gossip lists as running
        self._kubelet_open_at: dict[NodeName, float] = {}
        self._goodbyes: set[NodeName] = set()
        self._ring: list[NodeName] = []
        self._absences: dict[NodeName, _Absence] = {}
        self._doubted: set[NodeName] = set()
        self._grace_ends: DueQueue[NodeName] = DueQueue()

    def on_members(
        self, members: Mapping[NodeName, Speaker], *, owners: Collection[NodeName], now: float
    ) -> None:
        """Update which speakers run and which are absent, given all current gossip members.

        A speaker that has left is forgotten once its time to restart is over, unless it is among
        `owners`, the nodes that still own an address.
        """
        were_running = self.running
        self.members = members
        self.present = frozenset(
            name for name, member in members.items() if not member.is_suspected
        )
        self.running = frozenset(name for name in self.present if not members[name].is_starting)
        all_report_api = all(member.protocol >= RECORDS for member in members.values())
        self.without_api = frozenset(
            name for name, member in members.items() if all_report_api and not member.has_api
        )
        self._unmet = self._unmet.difference(members)
        self._review_awaited(now)
        self._ring = sorted(self.running | {self._node}, key=_position)
        self._ended_at = {name: at for name, at in self._ended_at.items() if now < at + LEAVING_S}
        for name in were_running - self.running:
            ended_at = self._ended_at.pop(name, None)
            self._absences[name] = _Absence(since=now, heard_at=now, ended_at=ended_at)
        for name in self.present - self.running:
            self._note_exit(name, ended_at=_LONG_AGO, now=now)  # a new process is starting
            self.last_start_at = now
        self._review_absences(owners, now)

    def on_unmet(self, names: Iterable[NodeName], *, now: float) -> None:
        """Record the speakers that may be restarting since before this one started."""
        self._unmet = frozenset(names)
        self._review_awaited(now)

    def _review_awaited(self, now: float) -> None:
        awaited = (self.present - self.running) | self.without_api | self._unmet
        before = self.awaited_until
        self.awaited_until = {name: before.get(name, now + self._grace_s) for name in awaited}

    def _note_exit(self, name: NodeName, *, ended_at: float, now: float) -> None:
        absence = self._absences.setdefault(name, _Absence(since=now, heard_at=now, ended_at=None))
        if absence.ended_at is None:
            absence.ended_at = ended_at

    def _review_absences(self, owners: Collection[NodeName], now: float) -> None:
        """Forget the absences that no longer matter, and schedule the end of the others' grace."""
        for name in [*self._absences]:
            until = self.grace_end(name, now=now)
            is_awaited = now < until < inf
            is_gone = not (name in self.members or name in owners or is_awaited)
            if name in self.running or is_gone:
                del self._absences[name]
                self._kubelet_open_at.pop(name, None)
                self._grace_ends.discard(name)
            elif until > now:
                self._grace_ends.set(name, until)

    def on_ended(self, name: NodeName, *, said_goodbye: bool = False, now: float) -> None:
        """Record that a speaker exited: it left the gossip, or its kernel closed its sockets."""
        if said_goodbye:  # it would have reported a stopped kubelet, so a refusal does not count
            self._kubelet_open_at.pop(name, None)
            self._goodbyes.add(name)
        if name in self.running:
            self._ended_at[name] = now
        else:
            self._note_exit(name, ended_at=now, now=now)

    def take_goodbyes(self) -> set[NodeName]:
        """Return the speakers that have exited gracefully since the last call."""
        goodbyes, self._goodbyes = self._goodbyes, set()
        return goodbyes

    def on_heard(self, name: NodeName, *, now: float) -> None:
        """Note a datagram from an absent speaker. It does not hang, so its silence begins anew."""
        if name in self._absences and self._absences[name].ended_at is None:
            self._absences[name].heard_at = now
            self._grace_ends.set(name, self.grace_end(name, now=now))

    def on_doubted(self, name: NodeName, *, is_doubted: bool, now: float) -> None:
        """Record that a node has stopped answering ICMP echoes, or answers again.

        While it does not answer, its speaker's silence alone does not move its addresses: the
        timeout of the echoes decides whether the node is dead.
        """
        if is_doubted:
            self._doubted.add(name)
        elif name in self._doubted:
            self._doubted.remove(name)
            self.last_return_at = now
            if name in self._absences:
                self._absences[name].reached_at = now
            self.on_heard(name, now=now)

    def on_kubelet(self, name: NodeName, *, is_open: bool, now: float) -> bool:
        """Note whether a node's kubelet accepts; return whether that ends its speaker's grace.

        A firewall refuses connections too, so only a port that was open a moment ago counts.
        """
        if is_open:
            if name in self.members or name in self._absences:
                self._kubelet_open_at[name] = now
            return False
        open_at = self._kubelet_open_at.get(name, -inf)
        if open_at + KUBELET_S < self.absent_since(name):
            return False
        return self.end_grace(name, _NO_KUBELET)

    def on_stopped(self, report: Stopped, *, now: float) -> bool:
        """Take a speaker's word that a node has stopped; return whether that ends a grace.

        Probes also fail while a node is cut off. Then the echoes decide, by its failover time.
        """
        absence = self._absences.get(report.node)
        has_just_returned = absence is not None and absence.reached_at > now - RECONNECT_S
        if report.fails_probes and (report.node in self._doubted or has_just_returned):
            return False
        reason = _FAILS_PROBES if report.fails_probes else _NO_KUBELET
        return self.end_grace(report.node, reason)

    def fails_probes(self, name: NodeName) -> bool:
        """Return whether the forwarding check has ended an absent speaker's grace."""
        return name in self._absences and self.why_no_grace(name) == _FAILS_PROBES

    def why_no_grace(self, name: NodeName) -> str:
        """Return why an absent speaker's grace was cut short; empty if it was not."""
        return self._absences[name].why_no_grace

    def end_grace(self, name: NodeName, reason: str) -> bool:
        """Stop waiting for an absent speaker to return, so that its addresses can move at once.

        Return False if the speaker is not absent, or if this was done before.
        """
        absence = self._absences.get(name)
        if absence is None or absence.why_no_grace:
            return False
        absence.why_no_grace = reason
        return True

    def grace_end(self, name: NodeName, *, now: float) -> float:
        """Return when a node loses its addresses unless its speaker returns; infinity if it runs.

        A speaker that has never been seen counts as absent from the first call for it.
        """
        if name in self.running:
            return inf
        if name not in self._absences:
            self._absences[name] = _Absence(since=now, heard_at=now, ended_at=_LONG_AGO)
            self._grace_ends.set(name, now + self._grace_s)
        absence = self._absences[name]
        if absence.why_no_grace:
            return NO_GRACE
        if absence.ended_at is not None:
            return absence.heard_at + self._grace_s
        if name in self._doubted:
            return inf  # the echoes decide
        return absence.heard_at + self._hang_s

    def absent_since(self, name: NodeName) -> float:
        """Return since when a speaker is absent; infinity if it runs."""
        is_absent = name in self._absences and name not in self.running
        return self._absences[name].since if is_absent else inf

    def unheard(self, *, now: float) -> set[NodeName]:
        """Return the absent speakers that keep their addresses and are not known to have exited."""
        names = (name for name, absence in self._absences.items() if absence.ended_at is None)
        return {name for name in names if now < self.grace_end(name, now=now)}

    def restarting(self, *, now: float) -> set[NodeName]:
        """Return the absent speakers that have exited, and whose restart grace lasts."""
        names = filter(self.has_ended, self._absences)
        return {name for name in names if now < self.grace_end(name, now=now)}

    def has_ended(self, name: NodeName) -> bool:
        """Return whether an absent speaker is known to have exited, and is not just silent."""
        return name in self._absences and self._absences[name].ended_at is not None

    def state(self, name: NodeName, *, now: float) -> SpeakerState:
        """Return what is known about an absent speaker."""
        ended_at = self._absences[name].ended_at
        if ended_at is None:
            return SpeakerState.UNHEARD
        return SpeakerState.LEAVING if now < ended_at + LEAVING_S else SpeakerState.ENDED

    def ring(self, start: NodeName, *, step: int = 1) -> Iterator[NodeName]:
        """Yield this node and those with a running speaker, going round a hash ring from `start`.

        Sorting by name would make neighbours of the nodes of one rack, which fail together.
        """
        ring = self._ring
        first = bisect_right(ring, _position(start), key=_position) - (step < 0)
        names = (ring[(first + step * number) % len(ring)] for number in range(len(ring)))
        return (name for name in names if name != start)

    def before(self, count: int) -> list[NodeName]:
        """Return so many running speakers that precede this one in the ring."""
        return [*islice(self.ring(self._node, step=-1), count)]

    def after(self, name: NodeName) -> Iterator[NodeName]:
        """Yield the speakers that precede this one in monitoring a node, and in standing in."""
        others = () if name == self._node else self.ring(name)
        return takewhile(lambda other: other != self._node, others)

    def next_deadline(self) -> float:
        """Return the earliest time at which an absent speaker may lose its addresses."""
        due = self._grace_ends.next_due()
        return inf if due is None else due

    def take_overdue(self, *, now: float) -> list[NodeName]:
        """Return the nodes whose speaker's time to return has run out since the last call."""
        found = []
        while (popped := self._grace_ends.pop(now)) is not None:
            name, _ = popped
            until = self.grace_end(name, now=now)
            if until > now:
                self._grace_ends.set(name, until)
            else:
                found.append(name)
        return found


@lru_cache(maxsize=8192)  # more than a speaker knows members
def _position(name: NodeName) -> int:
    return int.from_bytes(hashlib.sha256(name.encode()).digest()[:8])
