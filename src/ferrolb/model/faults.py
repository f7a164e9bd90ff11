"""What the forwarding check finds out about a node that runs, but does not serve some addresses."""

from __future__ import annotations

from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model.address import IPAddress
    from ferrolb.model.ranges import AddressRanges


class ProbeOutcome(StrEnum):
    """What the probes for a pool show about a node, in the words of `ferrolb status`."""

    PASSING = ""
    INCOMPLETE = "some Services cannot be probed"
    LOSSY = "some probes get no answer"
    SILENT = "probes get no answer"


class FaultCause(StrEnum):
    """What was seen. The values are labels of a metric."""

    PROBES = "probes"
    SEGMENT = "segment"
    PROXY = "proxy"
    PODS = "pods"
    FORWARDING = "forwarding"


class FaultStage(StrEnum):
    """What follows from a fault."""

    SUSPECTED = "suspected"
    """Nothing yet: it is new, or accepted probes overrule it."""
    REPORTED = "reported"
    """Users are told, and nothing moves."""
    AVOIDED = "avoided"
    """Users are told, and the node ranks last."""
    RECOVERING = "recovering"
    """It has ended, but the node still ranks lower for the addresses that it has lost."""
    HELD = "held"
    """Some Services fail through a node on probation. It ranks last for them; nobody is told."""
    EXCUSED = "excused"
    """A node on probation does not serve. It ranks last and commands say so, but Warnings wait."""


class Fault(NamedTuple):
    """A speaker's statement that its node does not serve some addresses."""

    stage: FaultStage
    cause: FaultCause
    interface: str
    addresses: AddressRanges
    segments: frozenset[str] = frozenset()
    """The checksums of the interface's subnets. Successors that are on them come first."""

    @property
    def is_confirmed(self) -> bool:
        """Whether users are warned."""
        return self.stage in (FaultStage.REPORTED, FaultStage.AVOIDED)

    @property
    def is_shown(self) -> bool:
        """Whether commands say that the node does not serve."""
        return self.is_confirmed or self.stage is FaultStage.EXCUSED

    @property
    def is_of_probation(self) -> bool:
        """Whether it names the addresses that a node on probation leaves to others."""
        return self.stage in (FaultStage.HELD, FaultStage.EXCUSED)

    @property
    def is_ranked(self) -> bool:
        """Whether the election prefers other nodes because of it."""
        return self.stage in (FaultStage.AVOIDED, FaultStage.RECOVERING) or self.is_of_probation

    def concerns(self, addresses: Iterable[IPAddress]) -> bool:
        """Return whether it is about one of these addresses."""
        return any(ip in self.addresses for ip in addresses)
