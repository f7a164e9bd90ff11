"""Which nodes keep a Service's traffic on their own Pods, because of topology hints.

The rules are those of kube-proxy's `pkg/proxy/topology.go`. Hints of one kind apply to a node if
every ready endpoint has some, and one of them names the node or its zone. Hints for nodes come
before those for zones.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

ZONE_LABEL: Final = "topology.kubernetes.io/zone"


class Hint(NamedTuple):
    """A ready endpoint's node, and the nodes and zones that are to use the endpoint."""

    home: str = ""
    nodes: Sequence[str] = ()
    zones: Sequence[str] = ()


def confined_nodes(hints: Collection[Hint], zone_of: Callable[[str], str]) -> frozenset[NodeName]:
    """Return the nodes that use only their own endpoints. `hints` has all ready endpoints."""
    by_node = _homes_by_name([(hint.home, hint.nodes) for hint in hints])
    by_zone = _homes_by_name([(hint.home, hint.zones) for hint in hints])
    homes = {hint.home for hint in hints if hint.home}
    return frozenset(
        NodeName(home)
        for home in homes
        if (by_node.get(home) or by_zone.get(zone_of(home))) == {home}
    )


def _homes_by_name(endpoints: Sequence[tuple[str, Sequence[str]]]) -> dict[str, set[str]]:
    """Return where the endpoints for each node or zone are; nothing if one has no such hint."""
    found = defaultdict[str, set[str]](set)
    for home, names in endpoints:
        if not names:
            return {}
        for name in names:
            found[name].add(home)
    return found
