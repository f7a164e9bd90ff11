"""The part of a Service's manifest that decides whether it gets its former address back."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.assign.address_request import address_request_of
from ferrolb.decisions.ipam import claim_of, is_compatible
from ferrolb.model import Annotation

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.decisions.ipam import Claim
    from ferrolb.model import IPAddress, OwnPool, PoolName, PoolSet, Service


_MAX_LABELS: Final = 64
"""Most labels that are remembered. Those of one deleted Service could take megabytes."""


class Manifest(NamedTuple):
    """What is remembered of a Service that holds an address, also after its deletion."""

    uid: str
    request_hash: int
    """A hash of its sharing key and of the pool and addresses that it requests."""
    labels: Mapping[str, str] | None
    """None if there are too many to remember; they then count as unchanged."""
    load_balancer_class: str
    requested: tuple[IPAddress, ...] = ()
    """Those of its addresses that it asks for itself."""
    own_pool: OwnPool | None = None

    def has_same_request(self, service: Service) -> bool:
        """Return whether a Service has the same sharing key, and requests the same."""
        return self.request_hash == _request_hash(service)

    def is_kept_by(self, service: Service, pools: PoolSet) -> bool:
        """Return whether a Service has the same sharing key, requests and matching pools.

        Both manifests are compared with today's pools, so a new pool or priority is no change.
        """
        is_named = service.annotation(Annotation.ADDRESS_POOL) in pools.pools
        return self.has_same_request(service) and (is_named or self.has_same_pools(service, pools))

    def has_same_pools(self, service: Service, pools: PoolSet) -> bool:
        """Return whether a Service's labels and class match the same pools."""
        claim = claim_of(service)
        labels = claim.labels if self.labels is None else self.labels
        before = replace(claim, labels=labels, load_balancer_class=self.load_balancer_class)
        return _matching_pools(before, pools) == _matching_pools(claim, pools)


def manifest_of(
    service: Service, held: Sequence[IPAddress] = (), *, own_pool: OwnPool | None = None
) -> Manifest:
    """Return what to remember of the manifest of a Service that holds these addresses."""
    named = address_request_of(service).ips or service.external_ips
    requested = tuple(ip for ip in held if ip in named)
    labels = service.labels if len(service.labels) <= _MAX_LABELS else None
    return Manifest(
        service.uid,
        _request_hash(service),
        labels,
        service.load_balancer_class or "",
        requested,
        own_pool,
    )


def _request_hash(service: Service) -> int:
    requested = address_request_of(service)
    sharing = service.annotation(Annotation.ALLOW_SHARED_IP)
    return hash((sharing, requested.pool, frozenset(requested.ips)))


def _matching_pools(claim: Claim, pools: PoolSet) -> list[PoolName]:
    return [
        name
        for name, pool in pools.pools.items()
        if pool.auto_assign
        and is_compatible(pool, claim)
        and pool.rules.admits_class(claim.load_balancer_class)
    ]
