"""Value types for layer-2 announcing: nodes, endpoints, advertisements, allowed interfaces."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple, NewType

from ferrolb.model.extent import NO_EXTENT, Extent
from ferrolb.model.text import read_boolean

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ferrolb.model.address import IPAddress, IPInterface, IPNetwork
    from ferrolb.model.names import NodeName, ServiceKey
    from ferrolb.model.selector import LabelSelector

EXCLUDE_LABEL: Final = "node.kubernetes.io/exclude-from-external-load-balancers"
"""A node that bears this label, with any value, announces nothing (API reference, well-known
labels)."""

CONTROL_PLANE_TAINT: Final = "node-role.kubernetes.io/control-plane"
"""The key of the taint with which kubeadm keeps ordinary Pods off control-plane nodes."""

MAINTENANCE_ANNOTATION: Final = "ferrolb.io/maintenance"
"""The Node annotation that, if true, moves the node's addresses to other nodes where possible."""

MacAddress = NewType("MacAddress", bytes)
"""Six bytes, in the order of the wire."""


def is_virtual_router(mac: bytes) -> bool:
    """Return whether this is a VRRP MAC address, which hosts share (RFC 5798 section 7.3).

    If this node sends a frame from it, the switch diverts the virtual router's traffic here.
    """
    return mac.startswith((b"\x00\x00\x5e\x00\x01", b"\x00\x00\x5e\x00\x02"))


def is_maintenance(text: str | None) -> bool | None:
    """Parse the maintenance annotation: False if it is missing, None if it is unreadable."""
    return False if text is None else read_boolean(text)


@dataclass(frozen=True, slots=True)
class InterfaceRule:
    """Through which interfaces of a node an address may be announced."""

    names: frozenset[str] | None = None
    """The allowed interfaces; None allows all."""
    preferred: frozenset[str] = frozenset()
    """The interfaces that L2Advertisements name, when another one allows all interfaces."""

    def admits(self, name: str) -> bool:
        """Return whether the interface of that name may be used."""
        return self.names is None or name in self.names

    def is_named(self, name: str) -> bool:
        """Return whether an advertisement names the interface."""
        return name in (self.names or self.preferred)


@dataclass(frozen=True, slots=True, kw_only=True)
class Node:
    """One Node, as far as announcing depends on it."""

    name: NodeName
    labels: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    is_network_unavailable: bool = False
    """Condition `NetworkUnavailable` is `True`; absent, `False` and `Unknown` are not."""
    is_ready: bool = True
    """Whether the condition `Ready` is `True` or absent.

    Kubernetes sets it to `Unknown` about 40 s after the kubelet's last heartbeat.
    """
    is_in_maintenance: bool = False
    """Whether it has the maintenance annotation."""
    is_cordoned: bool = False
    internal_ips: tuple[str, ...] = ()
    is_plugin_restarting: bool = False
    """Whether `NetworkUnavailable` so far only means that the network plugin's agent restarts."""

    @property
    def is_excluded(self) -> bool:
        """Whether the node bears the label that keeps it out of external load balancing."""
        return EXCLUDE_LABEL in self.labels


@dataclass(frozen=True, slots=True)
class Endpoints:
    """The usable endpoints of one Service, from all its EndpointSlices and IP families.

    An endpoint is usable if its condition `ready` is true or unset, or if `serving` is true, as for
    a Pod that is draining. Its slice must have a port, or service proxies skip it.
    """

    has_usable: bool = False
    nodes: frozenset[NodeName] = frozenset()
    """The nodes with a ready or serving endpoint.

    An endpoint without a `nodeName` is missing here, but still makes `has_usable` true.
    """
    terminating: frozenset[NodeName] = frozenset()
    """The nodes whose usable endpoints are all terminating."""
    unready: frozenset[NodeName] = frozenset()
    """The nodes with usable endpoints of which none is ready; includes `terminating`."""
    is_draining: bool = False
    """Whether a terminating endpoint still serves, and may have connections: it is not only UDP."""
    has_draining_flows: bool = False
    """Whether a terminating endpoint still serves, and has a port that is not TCP."""
    arriving: frozenset[NodeName] = frozenset()
    """The nodes with a new ready endpoint whose service proxy is still awaited."""
    refusing: frozenset[NodeName] = frozenset()
    """Those of `terminating` whose Pods refuse or have vanished. A speaker knows only its own."""
    unusable: frozenset[NodeName] = frozenset()
    """While no endpoint is usable, the nodes with one that is not terminating."""
    sharing: Sharing | None = None
    """Set if these stand for the endpoints of several Services that share an address."""
    is_partly_terminating: bool = False
    """Whether a node is `terminating` for only some of the Services that share the address."""
    as_listed: Endpoints | None = None
    """The same with the endpoints of slices without ports, as MetalLB counts; None if none has."""

    @property
    def portless(self) -> frozenset[NodeName]:
        """The nodes whose Pods would be usable if they had one of the Service's target ports."""
        return frozenset() if self.as_listed is None else self.as_listed.nodes - self.nodes

    @property
    def ready(self) -> frozenset[NodeName]:
        """Nodes with an endpoint that is ready and not terminating."""
        return self.nodes - self.unready


class Sharer(NamedTuple):
    """What one of the Services that share an address needs of the announcing node."""

    key: ServiceKey
    is_local: bool
    endpoints: Endpoints

    @property
    def has_endpoints(self) -> bool:
        """Whether it has an endpoint that its traffic policy can use."""
        return bool(self.endpoints.nodes) if self.is_local else self.endpoints.has_usable

    def served_by(self, nodes: frozenset[NodeName]) -> frozenset[NodeName]:
        """Return those of the nodes that deliver its traffic."""
        if self.is_local:
            return nodes & self.endpoints.nodes
        return nodes if self.endpoints.has_usable else frozenset()


class Sharing(NamedTuple):
    """One Service among those that share an address, and that need different nodes."""

    own: Sharer
    members: tuple[Sharer, ...]
    """The oldest first; of several with the same needs, only the oldest."""


@dataclass(frozen=True, slots=True, kw_only=True)
class L2Advertisement:
    """One L2Advertisement, resolved against the nodes that exist."""

    name: str
    """The object's `metadata.name`; for several L2Advertisements merged into one, the lowest."""
    nodes: frozenset[NodeName]
    """The nodes that the advertisement selects; if empty, none may announce."""
    interfaces: frozenset[str] = frozenset()
    """The interfaces to announce through; empty means all."""
    service_selectors: tuple[LabelSelector, ...] = ()
    """Any one must match the Service's labels; empty: every Service."""
    preferred: Mapping[NodeName, int] = field(default_factory=lambda: MappingProxyType({}))
    """Each selected node's total weight from `preferredNodeSelectors`; 0 is left out."""
    failback_s: float = 0.0
    """Seconds for which a node keeps an address after a higher-ranked node becomes available."""
    asks_for_failback: bool = False
    """Whether `ferrolb.io/failback` is written, and is not `never`."""
    is_spread: bool = False
    """Whether an address that needs an announcer goes to the node with the fewest addresses."""
    evens_out: bool = False
    """Whether addresses are moved between healthy nodes until all announce equally many.

    It applies only with `is_spread`, and the addresses move after `failback_s`.
    """
    is_in_subnet: bool = False
    """Whether only nodes with an interface in an address's subnet may announce it.

    The restriction does not apply if none of `nodes` has such an interface.
    """
    reply_via: tuple[IPInterface, ...] = ()
    """The routers for replies, each with its subnet; at most one of each IP version."""
    answers_ping: bool = False
    extent: Extent = NO_EXTENT


class SubnetAddress(StrEnum):
    """An address that belongs to a subnet itself. The values complete "the address is"."""

    GATEWAY = "the default gateway of a node"
    BROADCAST = "the broadcast address of a node's subnet"

    @property
    def mac(self) -> MacAddress:
        """What stands for it in reports of addresses that hosts use; no host has this MAC."""
        return MacAddress(b"\xff" * 6 if self is SubnetAddress.BROADCAST else bytes(6))

    @classmethod
    def reported_as(cls, mac: bytes | str) -> SubnetAddress | None:
        """Return what a reported MAC address, also as text, stands for; None for a real host."""
        return next((role for role in cls if mac in (role.mac, role.mac.hex(":"))), None)


def broadcast_addresses(subnets: Collection[IPNetwork]) -> frozenset[IPAddress]:
    """Return the broadcast addresses of these subnets, unless a wider one has them for hosts.

    IPv6 has none, and neither has a /31 (RFC 3021).
    """
    ipv4 = [subnet for subnet in subnets if subnet.version == 4 and subnet.prefixlen < 31]
    return frozenset(
        ip
        for ip in {subnet.broadcast_address for subnet in ipv4}
        if all(ip == subnet.broadcast_address for subnet in ipv4 if ip in subnet)
    )
