"""What speakers report about their nodes' ability to serve layer-2 addresses."""

from __future__ import annotations

from dataclasses import dataclass, field
from types import MappingProxyType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ferrolb.model.address import IPAddress, IPNetwork
    from ferrolb.model.names import NodeName


@dataclass(frozen=True, slots=True, kw_only=True)
class FailedInterface:
    """An interface that served addresses, and has no carrier now, is down, or is gone."""

    name: str
    segments: frozenset[str]
    """Where it was attached. Other nodes have the same words for the same subnet."""
    networks: tuple[IPNetwork, ...]
    """They contain the addresses that it served."""

    def serves(self, addresses: Collection[IPAddress]) -> bool:
        """Return whether it served one of these addresses."""
        return any(ip in network for network in self.networks for ip in addresses)


@dataclass(frozen=True, slots=True, kw_only=True)
class Fitness:
    """The reports of all speakers, as far as the election uses them. Empty while all is well."""

    starting: frozenset[NodeName] = frozenset()
    """Nodes whose speaker waits for its Node, its service proxy or the Pod network."""
    failed: Mapping[NodeName, tuple[FailedInterface, ...]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    segments: Mapping[NodeName, frozenset[str]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """Of the segments of failed interfaces, those where a node has a working one."""
    has_earlier_release: bool = False
    """A speaker of FerroLB knows none of this, so the rest is empty."""
    knows_failback: bool = False
    """All speakers let an address stay with its holder, where an advertisement says so."""
    without_placement: frozenset[NodeName] = frozenset()
    """Members that elect one node for all addresses of a Service, and ignore placement."""
    subnets: Mapping[NodeName, frozenset[str]] = field(default_factory=lambda: MappingProxyType({}))
    """All segments of each node, while every speaker knows placement."""

    @staticmethod
    def of(
        *,
        starting: Iterable[NodeName],
        failed: Mapping[NodeName, tuple[FailedInterface, ...]],
        segments: Mapping[NodeName, frozenset[str]],
        knows_failback: bool = False,
        without_placement: frozenset[NodeName] = frozenset(),
    ) -> Fitness:
        """Return these reports without what decides nothing: its changes must cause no work."""
        concerned = {name for some in failed.values() for one in some for name in one.segments}
        return Fitness(
            starting=frozenset(starting),
            knows_failback=knows_failback,
            without_placement=without_placement,
            subnets={} if without_placement else segments,
            failed={node: some for node, some in failed.items() if some},
            segments={
                node: found for node, some in segments.items() if (found := some & concerned)
            },
        )
