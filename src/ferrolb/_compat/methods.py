"""Released methods that no program calls any more, or whose parameters had other names."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.announce import Eligibility, View
    from ferrolb.decisions.ipam import Allocator, Assigned, Claim, Refused
    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip import Membership


def refuses_shared(self: View, standing: Eligibility) -> bool:
    """Call `View.refuses_sharing`."""
    return self.refuses_sharing(standing)


def allocate_additional(self: Allocator, claim: Claim) -> Assigned | Refused:
    """Give a Service that holds addresses of one family one of the other."""
    version = self._allocations[claim.key].ips[0].version
    return self.allocate_another(claim, 6 if version == 4 else 4)


def attend(self: Membership, names: Iterable[NodeName]) -> None:
    """Set additional members to ping many times a second, even if they are considered dead.

    This has no effect unless `watch` has enabled fast failure detection.
    """
    if self._detector is not None:
        self._detector.attended = tuple(names)
