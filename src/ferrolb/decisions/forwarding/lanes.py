"""The addresses that the forwarding check looks at, and their ways through a node.

A *lane* is an interface, an IP family, and whether the Service's Pods are *local*, *remote* or
*both*. Endpoints on the host's network have their own lanes. Any Service that passes steadily
*clears* its lane. A cleared *remote* lane also clears *both*, and *both* clears *local*.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import Endpoints, IPAddress, NodeName, PoolName


class PodPath(IntEnum):
    """Where the Pods are to which a node forwards an address. The longest path comes first."""

    REMOTE = auto()
    BOTH = auto()
    LOCAL = auto()


class EntryPoint(NamedTuple):
    """Where traffic enters a node."""

    version: int
    interface: str


class Lane(NamedTuple):
    """A way through a node. All addresses that take it work or fail together."""

    path: PodPath
    is_on_host: bool
    entry_point: EntryPoint

    def shorter(self) -> list[Lane]:
        """Return the lanes that need only a part of what this one needs."""
        return [self._replace(path=path) for path in PodPath if path > self.path]


class Link(NamedTuple):
    """The part of a lane that leads to the Pods of one other node, such as a tunnel."""

    pod_node: NodeName
    is_on_host: bool
    entry_point: EntryPoint


def with_shorter(lanes: Iterable[Lane]) -> set[Lane]:
    """Return the lanes that work if these do."""
    return {each for lane in lanes for each in (lane, *lane.shorter())}


def pod_nodes_of(endpoints: Endpoints, *, is_local: bool) -> frozenset[NodeName]:
    """Return the nodes whose Pods get new connections.

    A proxy uses terminating Pods only if it has no ready one to choose.
    """
    if is_local or not endpoints.ready:
        return endpoints.nodes
    return endpoints.ready


def path_through(node: NodeName, pod_nodes: frozenset[NodeName], *, is_local: bool) -> PodPath:
    """Return where a node sends the traffic of a Service whose Pods are on `pod_nodes`."""
    if node not in pod_nodes:
        return PodPath.REMOTE
    if is_local or len(pod_nodes) == 1:
        return PodPath.LOCAL
    return PodPath.BOTH


class Target(NamedTuple):
    """An address of a Service that has endpoints."""

    ip: IPAddress
    pool: PoolName
    interface: str
    """Where its clients would reach this node; empty if nowhere."""
    port: int
    """The TCP port for probes; 0 if it gets none."""
    pod_nodes: frozenset[NodeName]
    """The nodes with an endpoint that gets new connections."""
    is_local: bool = False
    """Whether its Service has `externalTrafficPolicy: Local`."""
    nodes: frozenset[NodeName] | None = None
    """The nodes that its advertisements allow; None for all."""
    is_selective: bool = False
    """Whether source ranges, session affinity or topology hints can single out the probes."""
    namespace: str = ""
    is_on_host: bool = False
    """Whether its endpoints are outside the Pod network."""
    confined: frozenset[NodeName] = frozenset()
    """The nodes that topology hints leave only their own Pods."""

    @property
    def counts(self) -> bool:
        """Whether a service proxy treats its probes like its clients."""
        return bool(self.port) and not (self.is_local or self.is_selective)

    @property
    def shows_links(self) -> bool:
        """Whether its probes take all its links, if there are enough of them."""
        return self.counts or len(self.pod_nodes) == 1

    def counts_on(self, path: PodPath) -> bool:
        """Return whether failed probes can show a fault of a node that has this path to the Pods.

        A node with all the Pods applies their NetworkPolicy to the probe's own source, which a
        control has masqueraded.
        """
        return self.counts and path is not PodPath.LOCAL

    @property
    def entry_point(self) -> EntryPoint:
        """Where its traffic would enter this node."""
        return EntryPoint(self.ip.version, self.interface)

    def passes(self, node: NodeName) -> bool:
        """Return whether a healthy node forwards the address."""
        return not self.is_local or node in self.pod_nodes

    def admits(self, node: NodeName) -> bool:
        """Return whether a node may announce the address."""
        return self.passes(node) and (self.nodes is None or node in self.nodes)

    def path(self, node: NodeName) -> PodPath:
        """Return where a node sends the address's traffic."""
        return path_through(node, self.pod_nodes, is_local=self.is_local or node in self.confined)

    def lane(self, node: NodeName) -> Lane:
        """Return the address's way through a node."""
        return Lane(self.path(node), self.is_on_host, self.entry_point)

    def links(self, node: NodeName) -> frozenset[Link]:
        """Return the links from a node that the address's traffic may take."""
        pod_nodes = () if self.path(node) is PodPath.LOCAL else self.pod_nodes - {node}
        return frozenset(
            Link(pod_node, self.is_on_host, self.entry_point) for pod_node in pod_nodes
        )
