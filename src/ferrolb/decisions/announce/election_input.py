"""What one layer-2 election is about: addresses, their endpoints, and their owner."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ferrolb.model import Annotation

if TYPE_CHECKING:
    from ferrolb.decisions.announce.view import View
    from ferrolb.model import Endpoints, IPAddress, NodeName, Service


class ElectionGroup(NamedTuple):
    """All addresses that must be on one node, and the address whose hash ranks the nodes."""

    key: IPAddress
    addresses: tuple[IPAddress, ...]
    is_pinned: bool = False
    """Whether they have left a faulty node, or have had siblings on their present one."""


class ElectionInput(NamedTuple):
    """A Service's inputs for electing its announcing node: addresses, endpoints, current owner."""

    service: Service
    addresses: tuple[IPAddress, ...]
    endpoints: Endpoints
    owner: NodeName | None
    """The node that has the address now."""
    first: tuple[NodeName, ...]
    """Nodes to rank first if the address does not fail back: its owner, then planned successors.

    Speakers name none, because their failover machine decides when an owner gives way.
    """
    group: ElectionGroup


def own_group(service: Service, addresses: tuple[IPAddress, ...], view: View) -> ElectionGroup:
    """Return a Service's group as far as it is known without the speakers' records."""
    reported = (view.election_keys[ip] for ip in addresses if ip in view.election_keys)
    key = next(reported, addresses[0])
    is_pinned = not view.pinned.isdisjoint(addresses)
    return ElectionGroup(key, addresses[:1] if is_shared(service) else addresses, is_pinned)


def is_shared(service: Service) -> bool:
    """Return whether the Service may share its address: it has the annotation, even empty."""
    name = Annotation.ALLOW_SHARED_IP
    return name.stable in service.annotations or name.legacy in service.annotations
