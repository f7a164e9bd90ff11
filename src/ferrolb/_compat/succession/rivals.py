"""Settles conflicts with speakers outside the gossip that announce this node's addresses.

If the gossip is partitioned but the layer-2 segment is not, each side elects an owner for an
address, and the two owners see each other's ARP or NDP announcements. They pick the winner by the
usual election order, as if both were members of one gossip.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ferrolb.decisions.announce import NodeVerdicts
    from ferrolb.model import NodeName, ServiceKey

PATIENCE: Final = 3
"""How many ARP or NDP announcements by a lower-ranked rival speaker this node tolerates.

After more, this node gives up the address, since the rival evidently ranks the nodes differently.
The counted announcements are at least a second apart.
"""


class Rival(NamedTuple):
    """A speaker that is not in this node's gossip, and announces an address that this node does."""

    name: NodeName
    gives_way: bool = True
    """Whether the rival speaker yields when it hears another announcer; MetalLB's do not."""


@dataclass(slots=True)
class _Contest:
    rival: Rival
    claims: int = 0
    is_lost: bool = False
    is_answered: bool = True


class Rivals:
    """Tracks each Service's rival speaker and who has won, until the rival joins the gossip."""

    def __init__(self) -> None:
        self._contests: dict[ServiceKey, _Contest] = {}

    def on_claim(self, keys: Iterable[ServiceKey], rival: Rival) -> None:
        """Record an ARP or NDP announcement of these Services' address by another speaker.

        That speaker, `rival`, is not a member of this node's gossip.
        """
        for key in keys:
            contest = self._contests.get(key)
            if contest is None or contest.rival.name != rival.name:
                contest = self._contests[key] = _Contest(rival)
            contest.rival = rival
            contest.claims += 1
            contest.is_answered = False

    def rival_of(self, key: ServiceKey, members: Collection[NodeName]) -> NodeName | None:
        """Return the node of another speaker that was heard announcing a Service's address.

        If that node is now among the gossip's `members`, forget the conflict and return None.
        """
        contest = self._contests.get(key)
        if contest is not None and contest.rival.name in members:
            del self._contests[key]
            return None
        return None if contest is None else contest.rival.name

    def is_lost(self, key: ServiceKey) -> bool:
        """Return whether this node has yielded a Service to a speaker outside the gossip."""
        contest = self._contests.get(key)
        return contest is not None and contest.is_lost

    def must_object(self, key: ServiceKey) -> bool:
        """Return whether to announce a Service's address again, to override a rival speaker.

        It returns True only once for each recorded announcement by the rival.
        """
        contest = self._contests.get(key)
        if contest is None or contest.is_answered:
            return False
        contest.is_answered = True
        return True

    def judge(self, key: ServiceKey, verdict: NodeVerdicts) -> NodeVerdicts:
        """Return the node ranking for a Service that a rival speaker announces; record who won.

        The rival is moved to the front if it has won before, never gives up addresses (MetalLB), or
        has announced the address more than `PATIENCE` times.
        """
        contest = self._contests[key]
        name = contest.rival.name
        if contest.is_lost or not contest.rival.gives_way or contest.claims > PATIENCE:
            others = (node for node in verdict.order if node != name)
            verdict = replace(verdict, order=(name, *others))
        contest.is_lost = verdict.leader == name
        return verdict

    def forget(self, key: ServiceKey) -> None:
        """Forget a Service's rival, because this node no longer announces the Service."""
        self._contests.pop(key, None)
