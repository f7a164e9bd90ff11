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

    pod_node: str = ""
    nodes: Sequence[str] = ()
    zones: Sequence[str] = ()


def confined_nodes(hints: Collection[Hint], zone_of: Callable[[str], str]) -> frozenset[NodeName]:
    """Return the nodes that use only their own endpoints. `hints` has all ready endpoints."""
    by_node = _pod_nodes_by_name([(hint.pod_node, hint.nodes) for hint in hints])
    by_zone = _pod_nodes_by_name([(hint.pod_node, hint.zones) for hint in hints])
    pod_nodes = {hint.pod_node for hint in hints if hint.pod_node}
    return frozenset(
        NodeName(pod_node)
        for pod_node in pod_nodes
        if (by_node.get(pod_node) or by_zone.get(zone_of(pod_node))) == {pod_node}
    )


def _pod_nodes_by_name(endpoints: Sequence[tuple[str, Sequence[str]]]) -> dict[str, set[str]]:
    """Return where the endpoints for each node or zone are; nothing if one has no such hint."""
    found = defaultdict[str, set[str]](set)
    for pod_node, names in endpoints:
        if not names:
            return {}
        for name in names:
            found[name].add(pod_node)
    return found
