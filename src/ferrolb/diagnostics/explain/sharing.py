"""Says why Services with one key or the same Pods have two addresses, or do not suit one node."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import NO_JOINT_ELECTION
from ferrolb.decisions.assign import address_request_of
from ferrolb.decisions.ipam import claim_of, why_not_joined
from ferrolb.diagnostics.explain.catalogue import Finding, of_services
from ferrolb.model import Annotation

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, Service

_MAX_COMPARED: Final = 10
"""The most Services with the same Pods that one is compared with; there may be thousands."""


def overruled(decisions: Decisions, service: Service) -> Finding | None:
    """Return a finding if the shared address may go to nodes that do not suit the Service."""
    if decisions.facts and decisions.sharers.lacks_joint_election(service, decisions.view):
        return of_services.NO_JOINT_ELECTION(service=service.key, why=NO_JOINT_ELECTION)
    other = decisions.sharers.joint(service, decisions.view).overruled_by
    return other and of_services.NO_COMMON_NODE(service=service.key, other=other)


def not_sharing(decisions: Decisions, service: Service) -> Finding | None:
    """Return a remark on the Service that was most likely meant to share this one's address."""
    own = set(service.addresses_in_status)
    with_key = decisions.by_sharing_key.get(service.annotation(Annotation.ALLOW_SHARED_IP), ())
    apart = (
        other
        for other in with_key
        if other.key != service.key and own.isdisjoint(other.addresses_in_status)
    )

    def distance(other: Service) -> tuple[bool, bool]:
        return other.key.namespace != service.key.namespace, other.selector != service.selector

    if (other := min(apart, key=distance, default=None)) is None:
        return _pair_without_key(decisions, service)
    ips = other.addresses_in_status
    if why := _why_not_sharing(decisions, service, other):
        return of_services.NOT_SHARING(service=service.key, other=other.key, ips=ips, why=why)
    return of_services.PAIR_APART(service=service.key, other=other.key, ips=ips)


def is_meant_to_share(decisions: Decisions, service: Service, other: Service) -> bool:
    """Return whether two Services with one key are a pair, rather than users of a common key."""
    has_request = any(_requested_by(decisions, each) for each in (service, other))
    is_neighbour = service.key.namespace == other.key.namespace
    return is_neighbour and (has_request or service.selector == other.selector)


def _pair_without_key(decisions: Decisions, service: Service) -> Finding | None:
    """Return a remark on a Service with the same Pods that only a missing key keeps apart."""
    own = set(service.addresses_in_status)
    for other in decisions.with_pods_of(service)[:_MAX_COMPARED]:
        is_alike = (other.is_local, other.allocated_from) == (
            service.is_local,
            service.allocated_from,
        )
        is_apart = own.isdisjoint(other.addresses_in_status)
        is_meant = all(_requested_by(decisions, each) for each in (service, other))
        if is_alike and is_apart and not is_meant and set(other.ports).isdisjoint(service.ports):
            return of_services.PAIR_WITHOUT_KEY(
                service=service.key, other=other.key, ips=other.addresses_in_status
            )
    return None


def _why_not_sharing(decisions: Decisions, service: Service, other: Service) -> str:
    """Return what keeps two Services with one key apart; "" if it is only chance."""
    own, others = claim_of(service), claim_of(other)
    if why := why_not_joined(own, others):
        return why
    if set(own.versions).isdisjoint(others.versions):
        return "they have no IP family in common"
    requests = [address_request_of(one, decisions.pools.pools) for one in (service, other)]
    if common := [ip for ip in requests[0].ips if ip in requests[1].ips]:
        return f"both request {common[0]}, so another program may have overwritten a status"
    if all(request.ips for request in requests):
        return "they request different addresses"
    if any(request.reserved for request in requests):
        return "a reserved address goes only to the Services that ferrolb.io/reserve names for it"
    return "they use different pools" if service.allocated_from != other.allocated_from else ""


def _requested_by(decisions: Decisions, service: Service) -> tuple[IPAddress, ...]:
    request = address_request_of(service, decisions.pools.pools)
    return request.ips or request.reserved
