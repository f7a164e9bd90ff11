"""What the machine remembers about one election, and the values of one pass over it."""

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
    """Another speaker's gratuitous frame."""

    node: NodeName
    interface: str
    mac: MacAddress
    at: float


class StandIn(NamedTuple):
    """How this node answers for a part in the name of its owner."""

    owner: NodeName
    addresses: tuple[IPAddress, ...]
    interfaces: InterfaceRule
    """The interfaces through which the owner announces."""
    macs: Mapping[str, Mapping[IPAddress, MacAddress]]
    """The owner's MAC address for each address, by this node's interface on the same segment."""
    is_reporting: bool
    """The owner's speaker is absent, and this is its first stand-in, which reports for both."""


class ForeignHost(NamedTuple):
    """A host that is no node, and has an address which this node therefore withholds."""

    mac: MacAddress
    is_replaceable: bool
    """It has answered twice, and no client can know the address: the Service may get another."""


@dataclass(slots=True)
class Part:
    """A Service, or one of its `parts_of`: addresses that share a node and a record."""

    key: ServiceKey
    addresses: tuple[IPAddress, ...]
    unchecked: set[IPAddress]
    """The addresses that probes have not yet shown to be free of foreign hosts."""
    has_candidates: bool = False
    """Whether any node may announce it. A Service without endpoints may share its address."""
    answering: Announce | None = None
    """The last decision, if it was to announce."""
    leaving_since: float = inf
    """Since when this node has been answering only to bridge the time until its successor does."""
    able_since: float = inf
    """Since when this node has been able to serve the addresses; failback counts from then."""
    outbid_since: float = inf
    """Since when the plain rule elects this node, while the record names another."""
    asked_at: float = -inf
    """When this node last asked the owner to hand the addresses over."""
    consent: int | None = None
    """The term of the record whose owner has consented to hand the addresses to this node."""
    asks: dict[NodeName, tuple[Ask, float]] = field(default_factory=dict)
    """Other speakers' requests for the addresses, each with its time of arrival."""
    consented_to: NodeName | None = None
    """The node that may take the addresses from this one."""
    stand_in: StandIn | None = None
    may_be_announced: bool = False
    """Whether routers, or a speaker without records, may have announced its new addresses."""
    contradiction: Claim | None = None
    """The last gratuitous frame since the record changed, if its sender was not the owner."""
    claimed_at: float = -inf
    """When another host last claimed an address."""
    rival: Claim | None = None
    """A speaker that the gossip does not reach has claimed what this node announces."""

    @property
    def ip(self) -> IPAddress:
        """The part's first address, which is the key of its election and its record."""
        return self.addresses[0]


class Parts:
    """All parts, by key and by each of their addresses."""

    def __init__(self) -> None:
        self.by_key: dict[ServiceKey, Part] = {}
        self._by_address: dict[IPAddress, dict[ServiceKey, Part]] = {}

    def add(self, part: Part) -> None:
        """Add a part with a new key."""
        self.by_key[part.key] = part
        for ip in part.addresses:
            self._by_address.setdefault(ip, {})[part.key] = part

    def remove(self, part: Part) -> None:
        """Remove a part."""
        del self.by_key[part.key]
        for ip in part.addresses:
            del self._by_address[ip][part.key]
            if not self._by_address[ip]:
                del self._by_address[ip]

    def having(self, ip: IPAddress) -> list[Part]:
        """Return the parts with an address."""
        return [*self._by_address.get(ip, {}).values()]

    def of_record(self, ip: IPAddress) -> Iterator[Part]:
        """Yield the parts whose record is that of an address: one, or those that share it."""
        return (part for part in self.having(ip) if part.ip == ip)


@dataclass(slots=True)
class Pass:
    """The inputs of one decision, and what would change it."""

    part: Part
    service: Service
    endpoints: Endpoints
    view: View
    now: float
    needs: list[Need] = field(default_factory=list)
    recheck_at: float | None = None
    foreign_hosts: dict[IPAddress, ForeignHost] = field(default_factory=dict)

    def has_come(self, at: float) -> bool:
        """Return whether a time has come. If not, the decision is made again when it does."""
        if self.now < at < inf:
            self.recheck_at = earliest(self.recheck_at, at)
        return self.now >= at
