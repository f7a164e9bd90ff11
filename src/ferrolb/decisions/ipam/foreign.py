"""Users of addresses that we did not assign: other load balancers, external IPs, nodes, routers."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, Final, override

from ferrolb.model import IPAddress, NodeName, ServiceKey, quote

if TYPE_CHECKING:
    from ferrolb.model import Port

type Owner = ServiceKey | NodeName | IPAddress
"""The Service or Node that uses an address; an outside host is identified by the address."""


class UseKind(StrEnum):
    """The kind of field or host in which the address was found."""

    OTHER_CLASS = "otherClass"
    """In the status of a Service of another loadBalancerClass."""
    EXTERNAL_IP = "externalIP"
    """In a Service's `spec.externalIPs`."""
    CLUSTER_IP = "clusterIP"
    """In a Service's `spec.clusterIPs`."""
    NODE = "node"
    """The address is in a Node's `status.addresses`."""
    SUBNET_ROUTERS = "subnetRouters"
    """The anycast address of the routers of a Node's subnet (RFC 4291 section 2.6.1)."""
    HOST = "host"
    """A host outside the cluster answered for it."""


LAST_RESORT: Final = frozenset({UseKind.NODE, UseKind.SUBNET_ROUTERS, UseKind.HOST})
"""Kinds of use that still let a Service get the address, on request or if no other is free.

For example, a single-node cluster may want to give its Node's address to a Service.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class ForeignUse:
    """A use of an address that we did not assign, such as a Node's address or a cluster IP."""

    ip: IPAddress
    owner: Owner
    kind: UseKind
    ports: frozenset[Port] = frozenset()
    """The ports that an external IP uses; other Services may have the address with other ports."""
    load_balancer_class: str | None = None
    """The class of the Service whose status shows the address; None for other kinds of use."""
    version: int = field(default=0, compare=False)
    """The resourceVersion of the using object when it first showed the address; 0 if unknown."""

    @override
    def __eq__(self, other: object) -> bool:
        """Compare as tuples, which skip a set of ports that both uses share.

        The generated method would walk through that set, for each of a Service's IPs.
        """
        if not isinstance(other, ForeignUse):
            return NotImplemented
        return self._comparison_key == other._comparison_key

    @override
    def __hash__(self) -> int:
        return hash(self._comparison_key)

    @property
    def _comparison_key(self) -> tuple[object, ...]:
        return (self.ip, self.owner, self.kind, self.ports, self.load_balancer_class)

    @property
    def is_last_resort(self) -> bool:
        """Whether the address may be given when nothing else is free."""
        return self.kind in LAST_RESORT

    def excludes(self, ports: frozenset[Port]) -> bool:
        """Return whether this use denies the address even on request, given the Service's ports."""
        if self.kind is UseKind.EXTERNAL_IP:
            return not self.ports.isdisjoint(ports)
        return not self.is_last_resort

    def describe(self) -> str:
        """Describe the use in a phrase that completes "the address is"."""
        match self.kind:
            case UseKind.OTHER_CLASS:
                return f"in the status of Service {quote(self.owner)} of another loadBalancerClass"
            case UseKind.EXTERNAL_IP:
                return f"in spec.externalIPs of Service {quote(self.owner)}"
            case UseKind.CLUSTER_IP:
                return f"the cluster IP of Service {quote(self.owner)}"
            case UseKind.HOST:
                return "the address of another host"
            case UseKind.NODE:
                return f"an address of Node {quote(self.owner)}"
            case UseKind.SUBNET_ROUTERS:
                return (
                    f"the anycast address of the routers in the subnet of Node {quote(self.owner)}"
                )
