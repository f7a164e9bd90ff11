"""What the parts of the forwarding check know about the cluster."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum, auto
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.forwarding.jobs import Jobs
from ferrolb.model import FaultStage

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.decisions.election import Findings
    from ferrolb.decisions.forwarding.jobs import PodQuery
    from ferrolb.model import Fault, IPAddress, NodeName, PoolName
    from ferrolb.protocols.records import NodeInterface


class Path(IntEnum):
    """Where the Pods are to which a node forwards an address. Each path can fail by itself."""

    REMOTE = auto()
    BOTH = auto()
    LOCAL = auto()


class Target(NamedTuple):
    """An address of a Service that has endpoints."""

    ip: IPAddress
    pool: PoolName
    interface: str
    """Where its clients would reach this node; empty if nowhere."""
    port: int
    """The TCP port for probes; 0 if it gets none."""
    homes: frozenset[NodeName]
    """The nodes with an endpoint."""
    is_local: bool = False
    nodes: frozenset[NodeName] | None = None
    """The nodes that its advertisements allow; None for all."""
    is_sticky: bool = False
    """Whether affinity or topology hints can send all probes through one node to a bad Pod."""
    own_pod: PodQuery | None = None
    needs_forwarding: bool = True
    """False if this node sends it only to Pods on its host network."""

    def passes(self, node: NodeName) -> bool:
        """Return whether a healthy node forwards the address."""
        return not self.is_local or node in self.homes

    def admits(self, node: NodeName) -> bool:
        """Return whether a node may announce the address."""
        return self.passes(node) and (self.nodes is None or node in self.nodes)

    def path(self, node: NodeName) -> Path:
        """Return where a node sends the address's traffic."""
        if node not in self.homes:
            return Path.REMOTE
        return Path.LOCAL if self.is_local or len(self.homes) == 1 else Path.BOTH


class Peer(NamedTuple):
    """Another running speaker."""

    interfaces: Sequence[NodeInterface]
    findings: Findings
    knows_check: bool = True

    @property
    def faults(self) -> list[Fault]:
        """Its faults that have not ended."""
        return [each for each in self.findings.faults if each.stage is not FaultStage.RECOVERING]


@dataclass(slots=True)
class Context:
    """The inputs of the check, and its running jobs."""

    node: NodeName
    now: float = 0.0
    targets: Mapping[IPAddress, Target] = field(default_factory=dict)
    interfaces: Mapping[str, NodeInterface] = field(default_factory=dict)
    peers: Mapping[NodeName, Peer] = field(default_factory=dict)
    """Ordered by name, as a ring that begins after this node."""
    jobs: Jobs = field(default_factory=Jobs)
