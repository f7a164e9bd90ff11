"""Says why two Services with one sharing key have two addresses, or do not suit one node."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import NO_JOINT_ELECTION
from ferrolb.decisions.assign import address_request_of
from ferrolb.decisions.ipam import claim_of, why_not_joined
from ferrolb.diagnostics.explain.catalogue import Finding, of_services
from ferrolb.model import Annotation

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import Service


def overruled(decisions: Decisions, service: Service) -> Finding | None:
    """Return a finding if the shared address may go to nodes that do not suit the Service."""
    if decisions.facts and decisions.sharers.lacks_joint_election(service, decisions.view):
        return of_services.NO_JOINT_ELECTION(service=service.key, why=NO_JOINT_ELECTION)
    other = decisions.sharers.joint(service, decisions.view).overruled_by
    return other and of_services.NO_COMMON_NODE(service=service.key, other=other)


def not_sharing(decisions: Decisions, service: Service) -> Finding | None:
    """Return a remark on the Service with the same key that was most likely meant to share."""
    if not (key := service.annotation(Annotation.ALLOW_SHARED_IP)):
        return None
    own = set(service.addresses_in_status)
    apart = (
        other
        for other in decisions.by_sharing_key.get(key, ())
        if other.key != service.key and own.isdisjoint(other.addresses_in_status)
    )

    def distance(other: Service) -> tuple[bool, bool]:
        return other.key.namespace != service.key.namespace, other.selector != service.selector

    if (other := min(apart, key=distance, default=None)) is None:
        return None
    return of_services.NOT_SHARING(
        service=service.key,
        other=other.key,
        ips=other.addresses_in_status,
        why=_why_not_sharing(decisions, service, other),
    )


def _why_not_sharing(decisions: Decisions, service: Service, other: Service) -> str:
    own, others = claim_of(service), claim_of(other)
    if why := why_not_joined(own, others):
        return why
    if set(own.versions).isdisjoint(others.versions):
        return "they have no IP family in common"
    requests = [address_request_of(one, decisions.pools.pools) for one in (service, other)]
    if all(request.ips for request in requests):
        return "they request different addresses"
    if any(request.reserved for request in requests):
        return "a reserved address goes only to the Services that ferrolb.io/reserve names for it"
    if service.allocated_from != other.allocated_from:
        return "they use different pools"
    return "each got the first available address, or kept its own; to share, request one on both"
