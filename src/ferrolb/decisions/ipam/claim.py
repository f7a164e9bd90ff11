"""The fields of a Service that the allocator needs."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto
from types import MappingProxyType
from typing import TYPE_CHECKING

from ferrolb.model import Annotation, Family, IPFamilyPolicy, Port, ServiceKey, family_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.model import IPAddress, PoolName, Service


class AsideUse(Enum):
    """When a search takes an address that is set aside for others."""

    LAST = auto()
    LAST_UNLESS_AWAITED = auto()
    AT_ONCE = auto()
    """Like any other free address, as MetalLB does. Nor does a shareable address come first."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Terms:
    """The properties of a Service that decide which others may share its address."""

    ports: tuple[Port, ...] = ()
    sharing: str = ""
    """The sharing key; "" disables sharing."""
    backend: str = ""
    """The Service's Pod selector as text with `externalTrafficPolicy: Local`; otherwise empty."""
    local_namespace: str = ""
    """The Service's namespace with `externalTrafficPolicy: Local`; otherwise empty."""
    open_namespace: str = ""
    """The Service's namespace with `ferrolb.io/share-with-other-pods`; otherwise empty."""
    sharing_annotation: str = Annotation.ALLOW_SHARED_IP.stable
    """The annotation's name with the user's prefix; for messages only."""
    is_being_deleted: bool = False
    """Whether the Service is being deleted. It keeps its address; only error messages differ."""
    port_set: frozenset[Port] = field(init=False, repr=False, compare=False)
    """Built once and used for all of the Service's addresses: there can be 50,000 ports."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "port_set", frozenset(self.ports))

    @property
    def automatic_groups(self) -> frozenset[tuple[str, ...]]:
        """A Service joins an address unasked if all Services there are in one of its groups.

        Equal selectors mean the same Pods only within a namespace.
        """
        same_pods = (self.sharing, self.backend, self.local_namespace)
        any_pods = (self.sharing, self.open_namespace)
        return frozenset({same_pods, any_pods} if self.open_namespace else {same_pods})

    def suits_pods_of(self, other: Terms) -> bool:
        """Return whether traffic policies and selectors let two Services share an address."""
        return self.backend == other.backend or bool(self.open_namespace and other.open_namespace)

    def may_share_with(self, other: Terms) -> bool:
        """Return whether two Services may share an address, provided that their ports differ."""
        return bool(self.sharing) and self.sharing == other.sharing and self.suits_pods_of(other)

    def conflicts_with(self, other: Terms) -> bool:
        """Return whether two Services with these terms cannot have one address."""
        return not self.may_share_with(other) or not self.port_set.isdisjoint(other.port_set)


@dataclass(frozen=True, slots=True, kw_only=True)
class Claim:
    """A Service as the allocator sees it: labels, class, IP families, sharing key and ports."""

    key: ServiceKey
    labels: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    family: Family = Family.IPV4
    """The IP family of the Service's cluster IPs."""
    policy: IPFamilyPolicy = IPFamilyPolicy.SINGLE_STACK
    primary: Family = Family.IPV4
    """The IP family that a dual-stack Service prefers if no pool can provide both."""
    terms: Terms = field(default_factory=Terms)
    load_balancer_class: str = ""
    takes_several: bool = False
    """Whether the Service may have more than one address per IP family."""
    aside: AsideUse = AsideUse.LAST
    own_pool: PoolName | None = None
    """The pool that has selected the Service and given it an address; it may be gone."""
    is_promised: Callable[[IPAddress], bool] | None = field(default=None, compare=False)
    """Returns whether a waiting Service requests an address and may have it; searches skip it."""

    @property
    def versions(self) -> tuple[int, ...]:
        """The IP versions (4, 6 or both) of which the Service wants an address."""
        return {Family.IPV4: (4,), Family.IPV6: (6,)}.get(self.family, (4, 6))


def claim_of(service: Service) -> Claim:
    """Extract the fields of a Service that the allocator needs."""
    backend = namespace = ""
    if service.is_local:
        backend = ",".join(f"{name}={value}" for name, value in service.selector)
        namespace = service.key.namespace
    return Claim(
        key=service.key,
        labels=service.labels,
        load_balancer_class=service.load_balancer_class or "",
        family=family_of(service.cluster_ips),
        policy=service.ip_family_policy,
        primary=Family.IPV6 if service.ip_families[:1] == ("IPv6",) else Family.IPV4,
        terms=Terms(
            ports=service.ports,
            sharing=service.annotation(Annotation.ALLOW_SHARED_IP),
            backend=backend,
            local_namespace=namespace,
            open_namespace=service.key.namespace if service.shares_with_other_pods else "",
            sharing_annotation=service.annotation_name(Annotation.ALLOW_SHARED_IP),
            is_being_deleted=service.is_being_deleted,
        ),
    )
