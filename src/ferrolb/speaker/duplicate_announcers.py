"""Finds other speakers that announce the same address, by ServiceL2Status objects alone.

Pure; `now` is monotonic seconds. It needs neither the gossip nor frames of the other node.

1. A speaker deletes other nodes' objects for the addresses that it announces. If one is recreated,
   the speaker marks its own object as contested.
2. A node whose object was recreated and has that mark announces the address too: a duplicate.
   A dead or former owner does not recreate its object. Other programs, and speakers that only
   answer on behalf of an absent one, set no mark.
3. A duplicate is reported until it withdraws the address and deletes its object. To notice its
   death, its object is still deleted every `CHECK_S`, and has to be recreated.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import ServiceKey
    from ferrolb.platform.kube import ServiceStatusObject

REPORT_AFTER_S: Final = 5.0
"""How long two nodes must announce an address before it is reported; less may be a move."""

RETURN_S: Final = 3.0
"""Seconds that another node announcing our address has to recreate its deleted ServiceL2Status.

After that, the double announcement is no longer reported.
"""

CHECK_S: Final = 20.0
"""Seconds between two checks that another node announcing our address is alive.

A check deletes that node's ServiceL2Status, which a live speaker recreates. So the double
announcement is still reported for about this long after the other node has died.
"""

CHECKS_APART_S: Final = 0.3
"""The least seconds between two checks that other nodes announcing our addresses are alive.

A check deletes the other node's ServiceL2Status to see if it is recreated. That costs three API
writes, so the limit applies across all Services.
"""

MEMORY_S: Final = 120.0
"""How long another node's deleted ServiceL2Status is remembered, to notice that it comes back.

It is twice the longest time that a speaker waits before it writes a deleted status again.
"""

type Overlaps = dict[str, frozenset[str]]
"""Maps each other node that also announces a Service to the addresses in its ServiceL2Status.

An empty set stands for all of the Service's addresses.
"""


@dataclass(slots=True, kw_only=True)
class _Other:
    """Another node that has, or just had, a ServiceL2Status for a Service announced here."""

    uid: str
    since: float
    addresses: frozenset[str] = frozenset()
    missing_since: float = inf
    has_returned: bool = False
    is_duplicate: bool = False
    check_at: float = inf

    def is_reported(self, now: float) -> bool:
        has_lasted = min(now, self.missing_since) >= self.since + REPORT_AFTER_S
        return self.is_duplicate and has_lasted and now < self.missing_since + RETURN_S

    def deadlines(self) -> list[float]:
        of_duplicate = [self.since + REPORT_AFTER_S, self.check_at, self.missing_since + RETURN_S]
        return [self.missing_since + MEMORY_S, *(of_duplicate if self.is_duplicate else ())]


@dataclass(slots=True)
class _OtherNodes:
    own: frozenset[str]
    others: dict[str, _Other] = field(default_factory=dict)
    truce_at: float = -inf


class DuplicateAnnouncers:
    """Detects from ServiceL2Status objects which other nodes announce this node's Services."""

    def __init__(self) -> None:
        self._services: dict[ServiceKey, _OtherNodes] = {}
        self._last_check_at = -inf

    def observe(
        self,
        key: ServiceKey,
        foreign: Iterable[ServiceStatusObject],
        *,
        own: frozenset[str],
        now: float,
    ) -> None:
        """Record the ServiceL2Status objects of other nodes for a Service announced here.

        Objects that list only addresses outside `own` are ignored. An empty `own` means that this
        node announces all of the Service's addresses.
        """
        service = self._services.pop(key, None)
        if service is None or service.own != own:
            service = _OtherNodes(own)
        present = set()
        for obj in sorted(foreign, key=lambda obj: obj.metadata.uid):
            if (labels := obj.labels) is None or labels.node in present:
                continue
            listed = frozenset(filter(None, labels.addresses.split(",")))
            if own and listed and own.isdisjoint(listed):
                continue
            present.add(labels.node)
            other = service.others.setdefault(labels.node, _Other(uid=obj.metadata.uid, since=now))
            other.addresses = listed
            self._see(other, obj.metadata.uid, is_marked=labels.is_contested, now=now)
        for node in service.others.keys() - present:
            other = service.others[node]
            other.missing_since = min(other.missing_since, now)
            if now >= other.missing_since + MEMORY_S:
                del service.others[node]
        if service.others:
            self._services[key] = service

    def forget(self, key: ServiceKey) -> None:
        """Forget which other nodes announce a Service, as this node no longer does."""
        self._services.pop(key, None)

    def is_contested(self, key: ServiceKey) -> bool:
        """Return whether another node recreated its deleted ServiceL2Status for this Service.

        That node may announce the address too, so this node marks its own ServiceL2Status as
        contested.
        """
        return any(other.has_returned for other in self._duplicates_of(key).values())

    def spared(self, key: ServiceKey, *, now: float) -> set[str]:
        """Return the uids of other nodes' ServiceL2Status objects that must not be deleted now.

        Those nodes are known to announce the Service too. Their objects are deleted only
        periodically, to check that a live speaker recreates them.
        """
        others = self._duplicates_of(key).values()
        return {other.uid for other in others if other.is_duplicate and now < other.check_at}

    def take_truce(self, key: ServiceKey, *, now: float) -> bool:
        """Return whether to reset the backoff for rewriting this node's ServiceL2Status.

        That is so while another node announces the Service too: it deletes our object to check that
        we are alive, and expects it back promptly. True at most once in `RETURN_S`.
        """
        service = self._services.get(key)
        if service is None or now < service.truce_at + RETURN_S:
            return False
        if not any(
            other.is_duplicate and other.missing_since == inf for other in service.others.values()
        ):
            return False
        service.truce_at = now
        return True

    def overlaps(self, key: ServiceKey, *, now: float) -> Overlaps:
        """Return the other nodes that have announced a Service long enough to be reported."""
        others = self._duplicates_of(key).items()
        return {node: other.addresses for node, other in others if other.is_reported(now)}

    def next_deadline(self, key: ServiceKey, *, now: float) -> float:
        """Return when the next timer expires for other nodes that also announce this Service.

        The timers say when to report the double announcement, when to check that the other node is
        alive, and when to forget that node. Without a timer, the result is infinite.
        """
        times = (at for other in self._duplicates_of(key).values() for at in other.deadlines())
        return min((at for at in times if at > now), default=inf)

    def _duplicates_of(self, key: ServiceKey) -> dict[str, _Other]:
        return self._services[key].others if key in self._services else {}

    def _see(self, other: _Other, uid: str, *, is_marked: bool, now: float) -> None:
        if now >= other.missing_since + RETURN_S:
            other.since = now
        other.missing_since = inf
        if uid != other.uid:
            other.uid = uid
            other.has_returned = True
            other.check_at = inf
        other.is_duplicate = other.has_returned and is_marked
        if other.is_duplicate and other.check_at == inf:
            other.check_at = max(now + CHECK_S, self._last_check_at + CHECKS_APART_S)
            self._last_check_at = other.check_at
