"""What EndpointSlices do not say while the Pods of a `Local` Service are replaced.

A node with a new Pod serves only once its service proxy has written the rules. A terminating Pod
stops accepting connections before Kubernetes notices.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import Endpoints, IPAddress, NodeName

ARRIVAL_S: Final = 5.0
"""The longest wait for a node's `healthCheckNodePort`, which a firewall may block."""

NOTICE_S: Final = 1.0
"""The shortest wait, unless a Pod terminates. Only that shows a rollout, and it comes second."""

ROUTE_S: Final = 0.3
"""Other nodes wait so much longer, so that the new route is there before theirs goes."""

POLL_S: Final = 0.025
"""The pause between two checks of the health ports and the terminating Pods."""

SLOW_POLL_S: Final = 0.5
SLOW_AFTER_S: Final = 60.0
"""Once the endpoints have not changed for so long, the pause is `SLOW_POLL_S`."""


def arrivals(before: Endpoints, after: Endpoints) -> frozenset[NodeName]:
    """Return the nodes that have got a new Pod, while others were serving.

    A Pod that was published although it was not ready is not new: the proxy has its rules.
    """
    if not before.nodes:
        return frozenset()
    established = before.nodes - before.terminating
    return after.ready - established


class Rollout:
    """One speaker's knowledge of a Service's arriving nodes, and of its own draining Pods."""

    def __init__(self, node: NodeName) -> None:
        self._node = node
        self._changed_at = -inf
        self._healthy_at: dict[NodeName, float] = {}
        self.arriving: Final[dict[NodeName, float]] = {}
        """The nodes that are awaited, and since when."""
        self.refused: Final[set[tuple[IPAddress, int]]] = set()
        """The ports of this node's terminating Pods that have refused a connection."""

    def on_endpoints(self, arrived: Iterable[NodeName], *, now: float) -> None:
        """Note a change of the endpoints, by which these nodes have got their first ready one."""
        self._changed_at = now
        self.arriving.update(dict.fromkeys(arrived, now))

    def on_healthy(self, node: NodeName, *, now: float) -> None:
        """Note that a node's `healthCheckNodePort` has answered with 200."""
        if node in self.arriving:
            self._healthy_at.setdefault(node, now)

    def nodes_to_ask(self, endpoints: Endpoints) -> list[NodeName]:
        """Return the nodes whose `healthCheckNodePort` to poll.

        There are none unless this node gains or loses its Pod.
        """
        is_concerned = self._node in endpoints.terminating or self._node in self.arriving
        return [node for node in self.arriving if is_concerned and node not in self._healthy_at]

    def end_waits(self, endpoints: Endpoints, *, now: float) -> None:
        """Remove the nodes from `arriving` whose wait is over."""
        least_s = 0.0 if endpoints.terminating or endpoints.is_draining else NOTICE_S
        for node, since in [*self.arriving.items()]:
            healthy_at = self._healthy_at.get(node, inf)
            until = max(healthy_at, since + least_s)
            until = min(until, since + ARRIVAL_S)
            if node != self._node:
                until += ROUTE_S
            if node not in endpoints.ready or now >= until:
                del self.arriving[node]
                self._healthy_at.pop(node, None)

    def pause_s(self, *, now: float) -> float:
        """Return how long to wait before the next look."""
        return POLL_S if now < self._changed_at + SLOW_AFTER_S else SLOW_POLL_S
