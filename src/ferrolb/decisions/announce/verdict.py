"""The result of a layer-2 election: the nodes' ranking, and why the others are excluded."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, NodeName


class NodeRule(StrEnum):
    """Why a node is excluded from the election. If several apply, the first here is reported."""

    NOT_SELECTED = "notSelected"
    """No advertisement of the Service lists the node."""
    EXCLUDED_BY_LABEL = "excludedByLabel"
    """The node has the label `node.kubernetes.io/exclude-from-external-load-balancers`."""
    NETWORK_UNAVAILABLE = "networkUnavailable"
    """Its condition `NetworkUnavailable` is `True`."""
    NOT_A_MEMBER = "notAMember"
    """No speaker of that name is in the gossip."""
    NO_ENDPOINT = "noEndpoint"
    """The Service has no usable endpoint, or none on the node if its traffic policy is Local."""
    OUTSIDE_SUBNET = "outsideSubnet"
    """The node is outside the address's subnet, while another candidate is inside.

    This applies only if the node's L2Advertisements are annotated with the value `in-subnet`.
    """
    OTHER_NODES_ADDRESS = "otherNodesAddress"
    """The address is the InternalIP of another Node."""


@dataclass(frozen=True, slots=True)
class NodeVerdict:
    """A node that may not announce a Service, with the reason, such as having no endpoint."""

    node: NodeName
    rule: NodeRule


@dataclass(frozen=True, slots=True, kw_only=True)
class Placing:
    """The inputs for choosing an address's node when addresses are distributed over nodes."""

    able: frozenset[NodeName]
    """The candidates that are healthy enough to keep the address."""
    eldest: IPAddress | None = None
    """The key that groups those of a Service's addresses that should be on different nodes.

    It is the first of those addresses; None if the Service has none to keep apart.
    """
    spread: str = ""
    """The L2Advertisement that asks to spread its addresses, including this one, over nodes.

    Empty if there is none.
    """
    failback_s: float = 0.0
    """Seconds until an address returns to a recovered node, from `ferrolb.io/failback`.

    It is set whether or not the L2Advertisements ask to spread their addresses over nodes.
    """
    evens_out: bool = False
    """Whether addresses may move off healthy nodes, so that all nodes announce about as many."""


@dataclass(frozen=True, slots=True)
class NodeVerdicts:
    """The ranking of an election, and why the other nodes are excluded; empty if none was held."""

    order: tuple[NodeName, ...] = ()
    """The nodes that may announce the Service, best first; the first one does."""
    excluded: tuple[NodeVerdict, ...] = ()
    """The nodes that are not candidates, each with the reason, sorted by name."""
    failback_s: float = 0.0
    """Seconds for which the current owner keeps the address from a better node; 0 for none."""
    placing: Placing | None = None
    is_placed: bool = False
    """Whether the ranking depends on the Service's other addresses or on the nodes' subnets."""
    unfit: frozenset[NodeName] = field(default=frozenset(), compare=False)
    """The candidates that may not keep the address, because a healthier candidate exists."""

    @property
    def leader(self) -> NodeName | None:
        """The node that announces."""
        return self.order[0] if self.order else None
