"""The fields of a Service that the allocator needs."""

from __future__ import annotations

from dataclasses import dataclass, field
from types import MappingProxyType
from typing import TYPE_CHECKING

from ferrolb.model import Annotation, Family, IPFamilyPolicy, Port, ServiceKey, family_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model import Service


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
    sharing_annotation: str = Annotation.ALLOW_SHARED_IP.stable
    """The annotation's name with the user's prefix; for messages only."""
    is_being_deleted: bool = False
    """Whether the Service is being deleted. It keeps its address; only error messages differ."""
    port_set: frozenset[Port] = field(init=False, repr=False, compare=False)
    """Built once and used for all of the Service's addresses: there can be 50,000 ports."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "port_set", frozenset(self.ports))

    @property
    def group(self) -> tuple[str, str]:
        """What two Services must have in common to share an address."""
        return self.sharing, self.backend

    @property
    def automatic_group(self) -> tuple[str, ...]:
        """What they must have in common for one to join the other without requesting its address.

        Equal selectors mean the same Pods only within a namespace.
        """
        return *self.group, self.local_namespace

    def conflicts_with(self, other: Terms) -> bool:
        """Return whether two Services with these terms cannot have one address."""
        is_apart = not self.sharing or self.group != other.group
        return is_apart or not self.port_set.isdisjoint(other.port_set)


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
            sharing_annotation=service.annotation_name(Annotation.ALLOW_SHARED_IP),
            is_being_deleted=service.is_being_deleted,
        ),
    )
