"""Parses the fields of a Service that address assignment needs, once per reconciliation."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ferrolb.decisions.assign.address_request import address_request_of
from ferrolb.decisions.assign.situation import NOTHING_SPECIAL
from ferrolb.decisions.ipam import claim_of
from ferrolb.model import BadAddress, Family, IPFamilyPolicy, families_of, family_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.decisions.assign.address_request import AddressRequest
    from ferrolb.decisions.assign.situation import Situation
    from ferrolb.decisions.ipam import Claim
    from ferrolb.model import IPAddress, PoolSet, RequestedAddress, Service


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """A Service with its parsed IP families, requested addresses and status addresses."""

    service: Service
    claim: Claim
    requested: AddressRequest
    status: tuple[RequestedAddress, ...]

    @property
    def is_prefer_dual(self) -> bool:
        """Whether the Service prefers dual stack but accepts a single address."""
        policy = self.claim.policy
        return self.claim.family == Family.DUAL and policy == IPFamilyPolicy.PREFER_DUAL_STACK

    @property
    def lacks_cluster_ip(self) -> bool:
        """Whether the Service is RequireDualStack, but has fewer than two cluster IPs."""
        needs_two = self.claim.policy == IPFamilyPolicy.REQUIRE_DUAL_STACK
        return needs_two and len(self.service.cluster_ips) < 2

    def family_of(self, ips: Sequence[RequestedAddress]) -> Family:
        """Return the IP family of `ips`, or `DUAL` if they include both families.

        Return `UNKNOWN` if there is none, if one is invalid, or if there are several of one family
        although the Service did not ask for several.
        """
        return families_of(ips) if self.requested.is_several else family_of(ips)

    def may_hold_family_of(self, ips: Sequence[RequestedAddress]) -> bool:
        """Return whether the Service may hold addresses of this family."""
        family = self.family_of(ips)
        if family in (Family.UNKNOWN, self.claim.family):
            return family != Family.UNKNOWN
        return self.is_prefer_dual

    def has_family_of(self, ip: IPAddress) -> bool:
        """Return whether the Service has a cluster IP of this address's family."""
        return self.claim.family in (family_of([ip]), Family.DUAL)

    def still_wanted(self, ips: Sequence[IPAddress]) -> tuple[IPAddress, ...]:
        """Return which of its current addresses, `ips`, the Service should keep.

        That depends on its IP families, and on how many and which addresses it requests.
        """
        named = self.requested.ips
        if named and not (self.requested.is_several or any(map(self.has_family_of, named))):
            return ()
        return self.requested.fit([ip for ip in ips if self.has_family_of(ip)])


def request_of(
    service: Service, pools: PoolSet | None = None, situation: Situation = NOTHING_SPECIAL
) -> Request:
    """Parse a Service's IP families, requested addresses and status for address assignment."""
    claim = claim_of(service)
    requested = address_request_of(service, pools, is_patient=situation.is_patient)
    own = situation.own_pool
    if requested.is_several or situation.is_promised or own or situation.aside is not claim.aside:
        claim = replace(
            claim,
            takes_several=requested.is_several,
            is_promised=situation.is_promised,
            aside=situation.aside,
            own_pool=None if own is None or own.is_named else own.name,
        )
    return Request(
        service=service,
        claim=claim,
        requested=requested,
        status=service.addresses_in_status,
    )


def addresses_in(ips: Sequence[RequestedAddress]) -> tuple[IPAddress, ...]:
    """Return the valid addresses, without the `BadAddress` entries."""
    return tuple(ip for ip in ips if not isinstance(ip, BadAddress))
