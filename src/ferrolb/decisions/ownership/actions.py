"""What the machine asks its caller to do."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from ferrolb.model import IPAddress, MacAddress, NodeName, ServiceKey


@dataclass(frozen=True, slots=True)
class Decide:
    """Call `decide` again for these keys."""

    keys: tuple[ServiceKey, ...]


@dataclass(frozen=True, slots=True)
class Send:
    """Send a datagram to a node's speaker, as a user message of the gossip."""

    node: NodeName
    data: bytes


@dataclass(frozen=True, slots=True)
class Echo:
    """Send an ICMP echo request to a node."""

    node: NodeName
    address: IPAddress | None
    """None: the address of its speaker in the gossip, or else that of its Node."""
    with_ping: bool
    """The node has never answered one, so send the gossip's ping as well."""


@dataclass(frozen=True, slots=True)
class Probe:
    """Ask through an interface who has an address, by ARP or NDP, without claiming it."""

    interface: str
    ip: IPAddress
    mac: MacAddress | None
    """The only host to ask, so that no switch answers in its place; None: all."""


@dataclass(frozen=True, slots=True)
class AnnounceAgain:
    """Repeat the gratuitous frames of these addresses: clients may have learned another node."""

    addresses: tuple[IPAddress, ...]


Action: TypeAlias = Decide | Send | Echo | Probe | AnnounceAgain
