"""One run of the failover rules for one Service."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto
from math import inf
from typing import TYPE_CHECKING

from ferrolb.model.deadlines import earliest

if TYPE_CHECKING:
    from ferrolb.decisions.announce import ElectionGroup, Judgement, View
    from ferrolb.decisions.failover.announcement import Announcement, ForeignHost, HostSearch
    from ferrolb.decisions.failover.dependencies import Dependency
    from ferrolb.decisions.failover.groups import AddressGroup
    from ferrolb.model import Endpoints, IPAddress, Service


class Progress(Enum):
    """How far this node has come as the successor of an owner that is absent or in doubt."""

    NEXT = auto()
    """The owner has not failed yet, or the checks hold this node back."""
    AWAITS_SILENCE = auto()
    """A witness has answered, and the owner is about to count as dead."""
    AWAITS_VETO = auto()
    """The owner has failed, and only a reply to the probes could stop the takeover."""


@dataclass(slots=True)
class Evaluation:
    """The inputs for one Service, and what its result depends on."""

    announcement: Announcement
    group: AddressGroup
    election_group: ElectionGroup | None
    service: Service
    endpoints: Endpoints
    view: View
    now: float
    election: Judgement | None = None
    """The election that includes the owner; None under the plain rule."""
    dependencies: list[Dependency] = field(default_factory=list)
    recheck_at: float | None = None
    foreign_hosts: dict[IPAddress, ForeignHost] = field(default_factory=dict)
    searches: dict[tuple[str, IPAddress], HostSearch] = field(default_factory=dict)
    vacant_since: float = inf
    progress: Progress | None = None
    """None unless this node is the address's successor."""

    def note_vacancy(self) -> float:
        """Note that the address needs another node, and return when that need began."""
        self.vacant_since = min(self.announcement.vacant_since, self.now)
        return self.vacant_since

    def wait_until(self, at: float) -> bool:
        """Have the Service evaluated again at this time; return True if the wait is over."""
        if self.now < at < inf:
            self.recheck_at = earliest(self.recheck_at, at)
        return self.now >= at
