"""Orders members on a hash ring, so that each monitors a few neighbours in any cluster size."""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.values import MemberState

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.protocols.gossip.roster import Node

REACH: Final = 2
"""How many ring neighbours a member monitors on either side; adjacent ones may fail together."""

NEIGHBOURS_MAX: Final = 16
"""The most ring neighbours of one member.

Members that are suspect or lack the monitoring feature do not count towards `REACH`, so the list of
neighbours could otherwise grow without limit.
"""


def neighbours(
    me: Node, ring: Sequence[Node], *, takes_part: Callable[[bytes], bool]
) -> list[Node]:
    """Return the members next to `me` on the ring, except those that are dead or have left.

    `ring` is sorted by position. In each direction, the search ends after `REACH` alive members
    whose metadata satisfies `takes_part`; the members in between are returned too.
    """
    own = bisect_left(ring, me.place, key=lambda node: node.place)
    distances: dict[Node, int] = {}
    for direction in (-1, 1):
        passed = 0
        for distance in range(1, len(ring)):
            node = ring[(own + direction * distance) % len(ring)]
            if not node.state.is_gone:
                distances[node] = min(distance, distances.get(node, distance))
            passed += node.state is MemberState.ALIVE and takes_part(node.meta)
            if passed == REACH:
                break
    # a sender can claim thousands of members that do not exist: they come last
    found = sorted(distances, key=lambda node: (not node.has_answered, distances[node]))
    return found[:NEIGHBOURS_MAX]
