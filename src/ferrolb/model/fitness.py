"""What speakers report about their nodes' ability to serve layer-2 addresses."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ferrolb.model.address import IPAddress, IPNetwork
    from ferrolb.model.faults import Fault
    from ferrolb.model.names import NodeName


class ClosedSocket(NamedTuple):
    """A packet socket that cannot be opened, so that an interface answers no ARP, or no NDP."""

    interface: str
    version: int
    error: str


@dataclass(frozen=True, slots=True, kw_only=True)
class FailedInterface:
    """An interface that served addresses, and has no carrier or socket now, or is gone."""

    name: str
    segments: frozenset[str]
    """The checksums of the interface's subnets; they are the same on every node."""
    networks: tuple[IPNetwork, ...]
    """Prefixes that contain the addresses which the interface served."""
    lacks_ndp: bool = False
    """Whether it has failed only for IPv6, for lack of a link-local address or a socket."""

    def serves(self, addresses: Collection[IPAddress]) -> bool:
        """Return whether the interface served one of these addresses before it failed."""
        return any(ip in network for network in self.networks for ip in addresses)


@dataclass(frozen=True, slots=True, kw_only=True)
class Fitness:
    """The health of the nodes, as far as it affects which of them announce."""

    starting: frozenset[NodeName] = frozenset()
    """Nodes whose speaker waits for its Node, its service proxy or the Pod network."""
    failed: Mapping[NodeName, tuple[FailedInterface, ...]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    segments: Mapping[NodeName, frozenset[str]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """For each node, checksums of the subnets in which it has a working interface.

    Only subnets in which an interface of some node has failed are included.
    """
    faults: Mapping[NodeName, frozenset[Fault]] = field(
        default_factory=lambda: MappingProxyType({})
    )
    """The findings of the forwarding check that rank a node lower."""
    subnets: Mapping[NodeName, frozenset[str]] = field(default_factory=lambda: MappingProxyType({}))
    """Checksums of each node's subnets, used to place an address on a node in its subnet.

    Empty unless all speakers support the L2Advertisement annotations that control placement.
    """
    unproven: frozenset[NodeName] = frozenset()
    """Nodes that have just started, and leave all new BGP routes to fit nodes for now."""

    def with_faults(
        self,
        faults: Mapping[NodeName, Iterable[Fault]],
        segments: Mapping[NodeName, frozenset[str]],
    ) -> Fitness:
        """Return a copy with the faults that rank, and with who is attached to their segments."""
        ranked = {node: frozenset(f for f in own if f.is_ranked) for node, own in faults.items()}
        concerned = frozenset[str]().union(
            *self.segments.values(), *(fault.segments for own in ranked.values() for fault in own)
        )
        return replace(
            self,
            faults={node: own for node, own in ranked.items() if own},
            segments={node: found for node, own in segments.items() if (found := own & concerned)},
        )

    def faults_for(self, node: NodeName, addresses: Collection[IPAddress]) -> list[Fault]:
        """Return a node's faults that concern any of these addresses."""
        return [fault for fault in self.faults.get(node, ()) if fault.concerns(addresses)]

    @staticmethod
    def of(
        *,
        starting: Iterable[NodeName],
        failed: Mapping[NodeName, tuple[FailedInterface, ...]],
        segments: Mapping[NodeName, frozenset[str]],
    ) -> Fitness:
        """Build a `Fitness`, leaving out details that cannot affect which node is elected.

        A change in such a detail then gives an equal value, so no election has to be repeated.
        """
        concerned = {
            name
            for failures in failed.values()
            for failure in failures
            for name in failure.segments
        }
        return Fitness(
            starting=frozenset(starting),
            subnets=segments,
            failed={node: failures for node, failures in failed.items() if failures},
            segments={
                node: found
                for node, attached in segments.items()
                if (found := attached & concerned)
            },
        )
