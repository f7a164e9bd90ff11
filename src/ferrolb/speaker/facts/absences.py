"""Decides which other speakers this one reports as unreached, and when it is no judge of that.

This module does no I/O; `now` is monotonic time.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import UnreachedFacts
from ferrolb.speaker.facts.first_seen import FirstSeen

if TYPE_CHECKING:
    from collections.abc import Set
    from datetime import datetime

    from ferrolb.model import NodeName

UNREACHED_S: Final = 3.0
UNREACHED_PER_MEMBER_S: Final = 0.25
"""Extra seconds, per gossip member, that a speaker must be missing before it is reported.

Every other speaker reports it by writing its own ConfigurationState. In a large cluster, a mere
restart must not cause that many writes. The few that ping a node report its silence at once.
"""

RECONNECTED_S: Final = 10.0
"""How long the results of probes may still be from the time when this node was cut off."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Contacts:
    """What this speaker knows of the others at one moment."""

    members: Set[NodeName]
    """The other speakers in the gossip."""
    missing: Set[NodeName]
    """Those that should be in it."""
    former: Set[NodeName]
    """Those of them that have been in it."""
    dead: Set[NodeName]
    """Former members that have not left on purpose."""
    silent: Set[NodeName]
    """The nodes that have lately missed pings for their failover time."""
    closed: Set[NodeName]
    """Missing nodes that answer neither a ping nor at a TCP port."""
    has_api: bool
    has_all_links: bool
    hears_others: bool = False
    """Whether some node answers this one's pings."""
    last_start_at: float = -inf
    """When a speaker was last seen to be starting."""
    was_paused: bool = False
    """Whether this speaker has just woken from a pause, so that all of the above may be old."""


class Absences:
    """Follows `Contacts`. What this node saw while cut off, or before a pause, is forgotten."""

    def __init__(self) -> None:
        self.unreached: tuple[UnreachedFacts, ...] = ()
        self.trusts_probes = True
        """Whether this speaker's pings and probes say something about other nodes."""
        self.was_isolated = False
        """Whether this node was lately paused, or has reached no other."""
        self.lost_at: dict[NodeName, float] = {}
        """When each lately lost node was last so. That may be why probes through it have failed."""
        self._lost: Set[NodeName] = frozenset()
        self._missed: FirstSeen[NodeName, tuple[float, datetime]] = FirstSeen()
        self._silent: Set[NodeName] = frozenset()
        self._witnessed_at: dict[NodeName, float] = {}
        """When each missed node was last so while others answered, and the fault was not here."""
        self._was_cut_off = False
        self._had_api = True
        self._had_all_links = True
        self._cut_off_at = -inf
        self._isolated_at = -inf

    def observe(self, seen: Contacts, *, now: float, wall: datetime) -> None:
        """Update the public attributes."""
        lost = {*seen.silent, *seen.dead, *(self._silent & seen.missing)}
        recent = {name: at for name, at in self.lost_at.items() if now < at + RECONNECTED_S}
        self.lost_at, self._lost = recent | dict.fromkeys(lost | self._lost, now), lost
        is_alone = bool(lost) and seen.members <= lost
        is_cut_off = is_alone or not seen.has_api
        # a node that returns with a new speaker was really down, so this one was not cut off
        may_be_right = seen.has_api and (is_alone or seen.last_start_at >= self._cut_off_at)
        is_repaired = seen.has_all_links and not self._had_all_links
        self._had_all_links = seen.has_all_links
        if seen.was_paused or (self._was_cut_off and (is_repaired or not may_be_right)):
            sure = {name for name, at in self._witnessed_at.items() if now < at + RECONNECTED_S}
            self._missed.observe(sure, (now, wall))
            self._silent &= sure
        if seen.has_api and not self._had_api and len(lost) == 1:
            # the network has worked for some seconds by now, so a living node would have answered
            self._silent = lost & seen.closed
        self._was_cut_off, self._had_api = is_cut_off, seen.has_api
        if is_cut_off:
            self._cut_off_at = now
        if is_alone or seen.was_paused or (len(lost) > 1 and not seen.has_api):
            self._isolated_at = now
        self.was_isolated = now < self._isolated_at + RECONNECTED_S
        self.trusts_probes = now >= self._cut_off_at + RECONNECTED_S
        # the gossip takes over, with no gap
        self._silent = {*seen.silent, *(name for name in self._silent if name in seen.missing)}
        missed = self._missed.observe(sorted({*seen.missing, *self._silent}), (now, wall))
        self._witnessed_at = {name: self._witnessed_at.get(name, -inf) for name in missed}
        if seen.hears_others and self.trusts_probes and not seen.was_paused:
            self._witnessed_at |= dict.fromkeys(missed.keys() & {*seen.closed, *seen.silent}, now)
        patience_s = UNREACHED_S + UNREACHED_PER_MEMBER_S * (len(seen.members) + 1)
        # if this node is the one that is cut off, the others will have said so within the patience
        may_be_own_fault = not seen.has_all_links or (is_alone and len(lost) > 1)
        found = []
        for name, (since, since_wall) in (
            missed.items() if seen.has_api and not seen.was_paused else ()
        ):
            is_lasting = now - since >= patience_s
            if is_lasting or name in self._silent:
                is_sure = is_lasting or not may_be_own_fault
                found.append(
                    UnreachedFacts(
                        node=name,
                        was_member=is_sure and (name in seen.former or name in self._silent),
                        is_node_silent=is_sure and (name in seen.silent or name in seen.closed),
                        since=since_wall,
                    )
                )
        self.unreached = tuple(found)
