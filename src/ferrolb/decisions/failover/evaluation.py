"""What the failover rules read: this speaker's knowledge, and the inputs for one Service."""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING

from ferrolb.model.deadlines import earliest

if TYPE_CHECKING:
    from ferrolb.decisions.announce import ElectionGroup, View
    from ferrolb.decisions.failover.announcement import Announcement, ForeignHost
    from ferrolb.decisions.failover.cluster import Cluster
    from ferrolb.decisions.failover.dependencies import Dependency
    from ferrolb.decisions.failover.evidence import Evidence
    from ferrolb.decisions.failover.first_use import FirstUse
    from ferrolb.decisions.failover.groups import AddressGroup, Groups
    from ferrolb.decisions.failover.links import Links
    from ferrolb.decisions.failover.pending import Pending
    from ferrolb.decisions.failover.plan import Plan
    from ferrolb.decisions.failover.prober import Prober
    from ferrolb.decisions.failover.states import Claim
    from ferrolb.decisions.failover.takeovers import Takeovers
    from ferrolb.model import Endpoints, IPAddress, NodeName, Service
    from ferrolb.protocols.records import Replica


@dataclass(kw_only=True, slots=True)
class Context:
    """What this speaker knows, apart from any one Service."""

    node: NodeName
    groups: Groups
    replica: Replica
    evidence: Evidence
    cluster: Cluster
    links: Links
    prober: Prober
    plan: Plan
    takeovers: Takeovers
    first_use: FirstUse
    pending: Pending
    has_api: bool = True
    is_plain: bool = False
    has_reported: bool = False
    """Whether the elections know if this node is ready."""
    has_decided: bool = False
    """Whether this speaker has seen every Service."""
    is_leaving: bool = False
    muted: frozenset[str] = frozenset()
    """The interfaces that must send no ARP or NDP replies or announcements after losing carrier."""
    claims: dict[NodeName, Claim] = field(default_factory=dict)
    """Where owners were last heard that have published no interfaces, being outside the gossip."""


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
    dependencies: list[Dependency] = field(default_factory=list)
    recheck_at: float | None = None
    foreign_hosts: dict[IPAddress, ForeignHost] = field(default_factory=dict)

    def wait_until(self, at: float) -> bool:
        """Have the Service evaluated again at this time; return True if the wait is over."""
        if self.now < at < inf:
            self.recheck_at = earliest(self.recheck_at, at)
        return self.now >= at
