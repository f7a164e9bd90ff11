"""A Service as the decisions see it: what is asked for, and what the status says."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, override

from ferrolb.model.address import BadAddress, parse_address
from ferrolb.model.text import read_boolean

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import datetime

    from ferrolb.model.address import IPAddress, RequestedAddress
    from ferrolb.model.names import PoolName, ServiceKey

_STABLE_PREFIX: Final = "metallb.io/"
_LEGACY_PREFIX: Final = "metallb.universe.tf/"

ANNOTATION_PREFIXES: Final = (_STABLE_PREFIX, _LEGACY_PREFIX)

SOURCE_RANGES_ANNOTATION: Final = "service.beta.kubernetes.io/load-balancer-source-ranges"
"""The predecessor of `spec.loadBalancerSourceRanges`."""

ADDRESS_COUNT_ANNOTATION: Final = "ferrolb.io/address-count"
"""How many addresses of each of its families the Service gets."""

ADDRESSES_ANNOTATION: Final = "ferrolb.io/addresses"
"""Requests particular addresses, also several of one family."""

PROBES_ANNOTATION: Final = "ferrolb.io/forwarding-probes"
"""Any value but true exempts a Service from the probes of the forwarding check."""

OTHER_PODS_ANNOTATION: Final = "ferrolb.io/share-with-other-pods"
"""If true on all of them, Services share an address whatever their traffic policies and Pods."""

LAST_ADDRESSES_ANNOTATION: Final = "ferrolb.io/last-addresses"
"""The controller's record of the addresses that a Service has had last. It outlasts the status."""

ADDRESS_ASSIGNED: Final = "ferrolb.io/addressAssigned"
"""The type of the condition that says whether a Service has its address."""

OWN_POOL: Final = "ferrolb.io/ownPool"
"""The type of the condition that stores an `OwnPool`."""

MAX_ADDRESS_COUNT: Final = 16
"""The most addresses of one IP family that a Service may have.

For each, every speaker elects a node and every service proxy writes rules. Also, 16 IPv6 records
still fit into a DNS answer of 512 bytes.
"""


MAX_EXTERNAL_IPS: Final = 1024
"""The most `spec.externalIPs` of a Service that are read.

The API server accepts 100,000, and each pass over such a Service would delay all others by seconds.
"""


class Annotation(StrEnum):
    """Annotations read or written on a Service, without their prefix."""

    ADDRESS_POOL = "address-pool"
    LOAD_BALANCER_IPS = "loadBalancerIPs"
    ALLOW_SHARED_IP = "allow-shared-ip"
    IP_ALLOCATED_FROM_POOL = "ip-allocated-from-pool"

    @property
    def stable(self) -> str:
        """The name under `metallb.io/`; only this name is written."""
        return _STABLE_PREFIX + self

    @property
    def legacy(self) -> str:
        """The name under `metallb.universe.tf/`, read where the stable one is absent."""
        return _LEGACY_PREFIX + self


class IPFamilyPolicy(StrEnum):
    """`spec.ipFamilyPolicy`."""

    SINGLE_STACK = "SingleStack"
    PREFER_DUAL_STACK = "PreferDualStack"
    REQUIRE_DUAL_STACK = "RequireDualStack"


@dataclass(frozen=True, slots=True, order=True)
class Port:
    """One port of a Service: the protocol is part of its identity. Prints `TCP/80`."""

    protocol: str
    port: int

    @override
    def __str__(self) -> str:
        return f"{self.protocol}/{self.port}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Ingress:
    """One entry of `status.loadBalancer.ingress`; `ip` is None if it has only a hostname."""

    ip: RequestedAddress | None = None
    hostname: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnPool:
    """The pool that a Service has had addresses from, and waits for if it loses them."""

    name: PoolName
    is_named: bool
    """Whether the Service names the pool, rather than the pool selecting the Service."""
    ips: tuple[IPAddress, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Service:
    """A Kubernetes Service with parsed fields; an invalid IP address is kept as `BadAddress`."""

    key: ServiceKey
    uid: str = ""
    created: datetime | None = None
    """The Service's `creationTimestamp`.

    If a starting controller finds two Services with an address that they may not share, the older
    keeps it.
    """
    resource_version: str = ""
    is_load_balancer: bool = True
    load_balancer_class: str | None = None
    labels: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    annotations: Mapping[str, str] = field(default_factory=lambda: MappingProxyType({}))
    """The annotations that FerroLB reads, under their full names as written."""
    load_balancer_ip: str = ""
    """`spec.loadBalancerIP` as written."""
    names_address: bool = False
    """For speakers, which keep no requests: whether the Service requests specific addresses."""
    cluster_ips: tuple[RequestedAddress, ...] = ()
    """`spec.clusterIPs`, else `spec.clusterIP`; without "None" and empty texts."""
    external_ips: tuple[RequestedAddress, ...] = ()
    """`spec.externalIPs`: every node takes traffic for these, whatever assigns them."""
    unread_external_ips: int = 0
    """How many more it has, beyond `MAX_EXTERNAL_IPS`."""
    source_ranges: tuple[str, ...] = field(default=(), compare=False)
    """`spec.loadBalancerSourceRanges` as written. The service proxy enforces them, not FerroLB."""
    annotated_source_ranges: tuple[str, ...] = field(default=(), compare=False)
    """The allowed client ranges from `SOURCE_RANGES_ANNOTATION`, as written."""
    ip_families: tuple[str, ...] = ()
    """`spec.ipFamilies` as written: "IPv4", "IPv6"."""
    ip_family_policy: IPFamilyPolicy = IPFamilyPolicy.SINGLE_STACK
    is_local: bool = False
    """`externalTrafficPolicy: Local`."""
    has_affinity: bool = field(default=False, compare=False)
    """`sessionAffinity: ClientIP`."""
    selector: tuple[tuple[str, str], ...] = ()
    """`spec.selector`, sorted by key."""
    ports: tuple[Port, ...] = ()
    has_flows: bool = False
    """Whether a port has UDP or SCTP, which no move keeps. An election counts its sharers' too."""
    ingress: tuple[Ingress, ...] = ()
    """`status.loadBalancer.ingress`. We write IPv4 first, and within a family the oldest first."""
    own_pool: OwnPool | None = None
    """The condition `OWN_POOL`. Unlike an annotation, no manifest brings or removes it."""
    legacy_pool_mark: str = field(default="", compare=False)
    """`metallb.universe.tf/ip-allocated-from-pool`, which older releases wrote; may be stale."""
    unknown_annotations: tuple[str, ...] = ()
    """Names of annotations that look like ours and are not among `Annotation`."""
    is_being_deleted: bool = False
    """It has a deletionTimestamp, and finalizers keep it from disappearing."""
    finalizers: tuple[str, ...] = field(default=(), compare=False)
    other_annotations: tuple[tuple[str, str], ...] = field(default=(), compare=False)
    """Name and value of each request or sharing key that is meant for another load balancer."""

    def annotation_name(self, name: Annotation) -> str:
        """Return an annotation's full name, with the prefix that this Service uses.

        That is the legacy prefix if any of its annotations has it, unless this one is set under
        `metallb.io/`.
        """
        is_legacy = name.stable not in self.annotations and any(
            written.startswith(_LEGACY_PREFIX) for written in self.annotations
        )
        return name.legacy if is_legacy else name.stable

    def annotation(self, name: Annotation) -> str:
        """Return an annotation's value or ""; `metallb.io/` beats the old prefix, even if empty."""
        if name.stable in self.annotations:
            return self.annotations[name.stable]
        return self.annotations.get(name.legacy, "")

    @property
    def shares_with_other_pods(self) -> bool:
        """Whether the Service has a sharing key, and `OTHER_PODS_ANNOTATION` is true."""
        text = self.annotations.get(OTHER_PODS_ANNOTATION)
        return bool(text and read_boolean(text) and self.annotation(Annotation.ALLOW_SHARED_IP))

    @property
    def allocated_from(self) -> str | None:
        """The annotation `metallb.io/ip-allocated-from-pool`, None where absent."""
        return self.annotations.get(Annotation.IP_ALLOCATED_FROM_POOL.stable)

    @property
    def last_addresses(self) -> tuple[IPAddress, ...]:
        """The readable addresses in `LAST_ADDRESSES_ANNOTATION`, which anybody may have edited."""
        return read_record(self.annotations.get(LAST_ADDRESSES_ANNOTATION, ""))

    @property
    def addresses_in_status(self) -> tuple[RequestedAddress, ...]:
        """The addresses of `ingress`; entries without one are left out."""
        return tuple(entry.ip for entry in self.ingress if entry.ip is not None)


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressCondition:
    """Whether a Service has its address, and why not. Equality ignores the message."""

    is_assigned: bool
    reason: str
    message: str = field(compare=False)


def read_record(text: str) -> tuple[IPAddress, ...]:
    """Return the readable addresses in a list that the controller has stored on a Service."""
    items = text.split(",", 2 * MAX_ADDRESS_COUNT)[: 2 * MAX_ADDRESS_COUNT] if text else ()
    parsed = (parse_address(item.strip()) for item in items)
    return tuple(dict.fromkeys(ip for ip in parsed if not isinstance(ip, BadAddress)))
