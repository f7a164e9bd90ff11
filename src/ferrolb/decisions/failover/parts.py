"""The failover state of each Service's addresses, and the inputs for deciding who announces."""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.model.deadlines import earliest

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.decisions.announce import Announce, View
    from ferrolb.decisions.failover.needs import Need
    from ferrolb.model import (
        Endpoints,
        InterfaceRule,
        IPAddress,
        MacAddress,
        NodeName,
        Service,
        ServiceKey,
    )
    from ferrolb.protocols.records import Ask


class Claim(NamedTuple):
    """A gratuitous ARP or NDP frame in which another node has announced an address."""

    node: NodeName
    interface: str
    mac: MacAddress
    at: float


class StandIn(NamedTuple):
    """What this node needs to answer ARP or NDP for a Service with the owning node's MAC."""

    owner: NodeName
    addresses: tuple[IPAddress, ...]
    interfaces: InterfaceRule
    """The interfaces on which the node whose speaker is absent should announce the addresses."""
    macs: Mapping[str, Mapping[IPAddress, MacAddress]]
    """The MAC addresses to put into ARP or NDP replies, by local interface and Service address.

    Each belongs to the node that owns the Service address, on that local interface's segment.
    """
    is_reporting: bool
    """Whether this node reports, in status objects, that it answers for an absent speaker.

    Several nodes may answer ARP or NDP with that speaker's MAC address; only the first reports it.
    """


class ForeignHost(NamedTuple):
    """A host outside the cluster that uses a Service's IP, so this node does not announce it."""

    mac: MacAddress
    is_replaceable: bool
    """Whether it is safe to give the Service another address because of this conflict.

    The host must have answered at least two probes, and the address must not have been announced in
    another way, such as by BGP.
    """


@dataclass(slots=True)
class Part:
    """The failover state of those addresses of a Service that move between nodes together."""

    key: ServiceKey
    addresses: tuple[IPAddress, ...]
    unchecked: set[IPAddress]
    """The addresses not yet shown, by ARP or NDP probes, to be unused outside the cluster."""
    has_candidates: bool = False
    """Whether any node is eligible to announce the addresses for this Service.

    Services that share an address can have different eligible nodes, so each has its own flag.
    """
    answering: Announce | None = None
    """What this node currently announces for the Service; None if nothing."""
    leaving_since: float = inf
    """Since when this node has kept answering ARP or NDP for addresses that it must give up.

    It does so for a limited time, so that there is no gap until the next node takes over.
    """
    able_since: float = inf
    """Since when this node has been eligible and fit to announce the Service's addresses.

    The failback delay, after which it may take them back from a working node, starts then.
    """
    outbid_since: float = inf
    """Since when this node has been elected to announce addresses recorded as another node's.

    Used only while some speaker, such as MetalLB's, keeps no records of address owners. The
    election then overrides the record, which this node corrects after `DISPUTE_S`.
    """
    asked_at: float = -inf
    """When this node last asked the node that announces the Service's addresses for a handover."""
    consent: int | None = None
    """The version (term) of the ownership record whose owner has agreed to hand over to this node.

    None if the owner has not agreed. The consent is void once the record changes.
    """
    asks: dict[NodeName, tuple[Ask, float]] = field(default_factory=dict)
    """Other nodes' requests to take over the Service's addresses, each with its arrival time."""
    consented_to: NodeName | None = None
    """The node to which this node has agreed to hand over the Service's addresses, if any."""
    stand_in: StandIn | None = None
    may_be_announced: bool = False
    """Whether the addresses may already be announced by BGP, or by a MetalLB or older speaker.

    Clients may then be using them, so they are not replaced if another host turns out to have one.
    """
    contradiction: Claim | None = None
    """The latest gratuitous ARP or NDP frame for the addresses, if an unexpected node sent it.

    That is any node but the owner on which the speakers have agreed. It suggests a takeover by a
    node that the gossip does not reach. The field is cleared when the owner sends such a frame, or
    when the record of who owns the addresses changes.
    """
    claimed_at: float = -inf
    """When another host last sent gratuitous ARP or NDP for one of the Service's addresses."""
    rival: Claim | None = None
    """The gratuitous ARP or NDP frame of another node that announces the same address."""

    @property
    def ip(self) -> IPAddress:
        """The first of a Service's addresses that move between nodes as one group.

        It is the key for electing and recording the node that announces the group.
        """
        return self.addresses[0]


class Parts:
    """The failover state of all Services, indexed by Service key and by address."""

    def __init__(self) -> None:
        self.by_key: dict[ServiceKey, Part] = {}
        self._by_address: dict[IPAddress, dict[ServiceKey, Part]] = {}

    def add(self, part: Part) -> None:
        """Index the failover state of a new Service by its key and its addresses."""
        self.by_key[part.key] = part
        for ip in part.addresses:
            self._by_address.setdefault(ip, {})[part.key] = part

    def remove(self, part: Part) -> None:
        """Remove a Service's failover state from the indexes by key and by address."""
        del self.by_key[part.key]
        for ip in part.addresses:
            del self._by_address[ip][part.key]
            if not self._by_address[ip]:
                del self._by_address[ip]

    def having(self, ip: IPAddress) -> list[Part]:
        """Return the failover state of each Service that has this address."""
        return [*self._by_address.get(ip, {}).values()]

    def of_record(self, ip: IPAddress) -> Iterator[Part]:
        """Yield the failover state of each Service whose ownership record is keyed by `ip`."""
        return (part for part in self.having(ip) if part.ip == ip)


@dataclass(slots=True)
class Pass:
    """One evaluation of whether this node announces a Service: its inputs and dependencies."""

    part: Part
    service: Service
    endpoints: Endpoints
    view: View
    now: float
    needs: list[Need] = field(default_factory=list)
    recheck_at: float | None = None
    foreign_hosts: dict[IPAddress, ForeignHost] = field(default_factory=dict)

    def has_come(self, at: float) -> bool:
        """Return whether the time `at` has come; if not, have the Service re-evaluated then."""
        if self.now < at < inf:
            self.recheck_at = earliest(self.recheck_at, at)
        return self.now >= at
