"""Probes for this node's own addresses while a speaker is missing from the gossip.

Records prevent double answers only between speakers that reach each other. A missing speaker may
still run, and answer for the same address. If its node replies to a probe, it is a *claimant*, and
`rules` settles the dispute. A stand-in has no dispute: it stops answering.

A probe changes no cache of a client or switch. So it does no harm if this node is the one at fault.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.actions import Probe
from ferrolb.decisions.failover.states import Owning, StandingIn

if TYPE_CHECKING:
    from collections.abc import Callable, Set

    from ferrolb.decisions.failover.announcement import Announcement
    from ferrolb.decisions.failover.groups import Groups
    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.decisions.failover.states import PeerAnnouncement
    from ferrolb.model import IPAddress, MacAddress, NodeName

PAUSE_S: Final = 2.0
"""The ordinary time between two probes of one speaker."""

BACKOFF: Final = 0.1
"""The pause is at least this share of the time for which the search has found nothing."""

MIN_PAUSE_S: Final = 0.5
"""The least time between two probes of all owners together, or to one claimant.

Each address costs both nodes two frames. That is far below the limit of ARP inspection, and within
the replies to probes that the claimant's ARP budget allows.
"""

NOTICE_S: Final = 5.0
"""The gossip may suspect a speaker so long after its addresses were taken over."""


class ClaimantSearch:
    """Knows which speakers are missing, and probes for them. `now` is monotonic seconds."""

    def __init__(
        self,
        node: NodeName,
        groups: Groups,
        prober: Prober,
        *,
        ask_all: Callable[[IPAddress, float], None],
    ) -> None:
        """Create an idle search, which broadcasts by `ask_all`."""
        self._node = node
        self._groups = groups
        self._ask_all = ask_all
        self._prober = prober
        self._present: Set[NodeName] = frozenset()
        self.lost_at: dict[NodeName, float] = {}
        """When each speaker went missing from the gossip; -inf if it has never been there."""
        self._since = -inf
        self._due = inf
        self._round: list[IPAddress] = []
        self._claimant: PeerAnnouncement | None = None  # the only node that this round asks
        self._unanswered: tuple[IPAddress, MacAddress] | None = None

    def has_missed_move(self, claimant: NodeName, announcement: Announcement) -> bool:
        """Return whether this node took an address from a claimant that has been missing since."""
        lost_at = self.lost_at.get(claimant, -inf)
        return announcement.moved_from == claimant and announcement.moved_at > lost_at - NOTICE_S

    def on_members(self, present: Set[NodeName], *, left: Set[NodeName], now: float) -> None:
        """Set the speakers that are in the gossip, and are not suspected.

        Those that have `left` on purpose are not missing. If a new one follows, it will search.
        """
        lost_at = self.lost_at | dict.fromkeys(self._present - present, now)
        self._present = present
        self._set_missing({name: at for name, at in lost_at.items() if name not in left}, now)

    def on_listed(self, nodes: Set[NodeName], *, now: float) -> None:
        """Set the nodes that have a speaker's Pod. No speaker is missing on any other."""
        self._set_missing({name: self.lost_at.get(name, -inf) for name in nodes}, now)

    def reset_backoff(self, *, now: float) -> None:
        """Probe at the ordinary pace again, because a claimant has become more likely."""
        self._since = now
        if self.lost_at:
            self._due = min(self._due, now + PAUSE_S)

    def ask_for_all(self, claimant: PeerAnnouncement, *, now: float) -> None:
        """Ask a claimant for each address of this node, because it has probably taken several.

        It is asked by unicast: a switch that answers broadcasts names only the last announcer.
        """
        if self._claimant is None and claimant.node in self.lost_at:
            self._claimant = claimant
            self._round = self._answered_addresses()
            self._due = min(self._due, now + MIN_PAUSE_S)

    def take_reply(self, ip: IPAddress, mac: MacAddress) -> bool:
        """Return whether a gratuitous frame is just the reply to the last unicast probe."""
        is_reply = self._unanswered == (ip, mac)
        if is_reply:
            self._unanswered = None
        return is_reply

    def next_deadline(self) -> float:
        """Return when the next probe is due."""
        return self._due

    def on_deadline(self, *, owners: Set[NodeName], now: float) -> None:
        """Queue the probe that is due, if any. `owners` are the nodes that own an address."""
        if now < self._due:
            return
        self._unanswered = None
        if not self._round:
            self._claimant = None
            self._round = self._answered_addresses()
        if self._claimant is not None:
            ip = self._round.pop()
            self._unanswered = (ip, self._claimant.mac)
            self._prober.send_once(Probe(self._claimant.interface, ip, self._claimant.mac), now=now)
            self._due = now + MIN_PAUSE_S
            return
        if self._round:
            self._ask_all(self._round.pop(), now)
        shared_s = MIN_PAUSE_S * len(self._present & owners)
        self._due = now + max(PAUSE_S, shared_s, BACKOFF * (now - self._since))

    def _answered_addresses(self) -> list[IPAddress]:
        """Return the addresses that this node owns or stands in for, the latest arrival last."""
        announcements = sorted(self._groups.announcements.values(), key=lambda each: each.moved_at)
        answered = filter(self._may_have_claimant, announcements)
        return list(dict.fromkeys(ip for each in answered for ip in each.addresses))

    def _may_have_claimant(self, announcement: Announcement) -> bool:
        state = announcement.state
        if isinstance(state, StandingIn):
            return any(name != state.owner for name in self.lost_at)
        return isinstance(state, Owning)

    def _set_missing(self, candidates: dict[NodeName, float], now: float) -> None:
        known = self.lost_at
        self.lost_at = {
            name: at
            for name, at in candidates.items()
            if name != self._node and name not in self._present
        }
        if not self.lost_at:
            self._due = inf
            self._unanswered = None
        elif self.lost_at.keys() - known.keys():
            self._round = []
            self.reset_backoff(now=now)
