"""What EndpointSlices do not say while the Pods of a `Local` Service are replaced.

A node with a new Pod serves only once its service proxy has written the rules. A terminating Pod
stops accepting connections, or loses its interface, before Kubernetes notices.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ferrolb.model import Endpoints, IPAddress, NodeName

    type _PodPort = tuple[IPAddress, int]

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

VANISHED_S: Final = 1.5
"""A terminating Pod that answers no connection for so long counts as gone.

Each connection waits as long, so that a slow answer counts too.
"""

RETRY_S: Final = 0.2
"""Between two connections to a port that has not answered. TCP repeats a SYN only after 1 s."""

_MIN_TRIES: Final = 3
"""With fewer unanswered connections, it may be this speaker that has paused."""


@dataclass(slots=True)
class _Silence:
    since: float
    tries: int = 0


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
        self._retry_at: dict[_PodPort, float] = {}
        self._silences: dict[IPAddress, _Silence] = {}
        self.arriving: Final[dict[NodeName, float]] = {}
        """The nodes that are awaited, and since when."""
        self.refused: Final[set[_PodPort]] = set()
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

    def set_draining(self, pods: Collection[_PodPort]) -> None:
        """Replace the addresses and ports of this node's terminating Pods."""
        self._retry_at = {pod: self._retry_at.get(pod, -inf) for pod in pods}
        self._silences = {ip: self._silences[ip] for ip, _ in pods if ip in self._silences}
        self.refused.intersection_update(pods)

    def take_pods_to_ask(self, *, now: float) -> list[_PodPort]:
        """Return the ports to connect to now. Their Pods are silent until `on_pod_answer`."""
        due = [pod for pod, at in self._retry_at.items() if at <= now and pod not in self.refused]
        for ip, port in due:
            pause_s = SLOW_POLL_S if self._has_vanished(ip, now) else RETRY_S
            self._retry_at[ip, port] = now + pause_s
            self._silences.setdefault(ip, _Silence(now)).tries += 1
        return due

    def on_pod_answer(self, ip: IPAddress, port: int, *, is_accepted: bool) -> None:
        """Note that a Pod has accepted or refused a connection, for this Service or another."""
        self._silences.pop(ip, None)
        if (ip, port) in self._retry_at:
            self._retry_at[ip, port] = -inf
            if not is_accepted:
                self.refused.add((ip, port))

    def has_drained(self, endpoints: Endpoints, *, now: float) -> bool:
        """Return whether this node has only Pods that refuse connections or have vanished.

        Silence may come from a firewall, so it counts only if another node has a ready Pod.
        """
        if not self._retry_at or self._node not in endpoints.terminating:
            return False
        remaining = self._retry_at.keys() - self.refused
        if not endpoints.ready:
            return not remaining
        return all(self._has_vanished(ip, now) for ip, _ in remaining)

    def _has_vanished(self, ip: IPAddress, now: float) -> bool:
        silence = self._silences.get(ip)
        if silence is None:
            return False
        return silence.tries >= _MIN_TRIES and now >= silence.since + VANISHED_S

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
