"""Events of a Service. Those that MetalLB has too begin with MetalLB's text."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import explain_name
from ferrolb.decisions.ipam import UseKind
from ferrolb.model import (
    MAX_EXTERNAL_IPS,
    Annotation,
    BadAddress,
    EventNote,
    EventType,
    Reason,
    ServiceKey,
    cut_message,
    quote,
    quote_list,
    quote_short,
    quote_some,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ferrolb.decisions.ipam import ForeignUse, Refused
    from ferrolb.model import IPAddress, PoolName, PoolSet, RequestedAddress, Withheld

NO_POOLS_TEXT: Final = "no address pools are configured"
"""The reason given for a failed address assignment when no pool is configured."""

LOST_POOLS_TEXT: Final = (
    "the CustomResourceDefinition ipaddresspools.metallb.io is missing, or was deleted with all "
    "pools; install it and apply the IPAddressPools"
)

LOST_POOL_CAUSE: Final = (
    "the Service has had an address from it, and so takes none from another pool; create the pool "
    "again, or name another"
)

_MAX_USES: Final = 5
"""Most other uses of an address that an event lists; there may be thousands."""

_MAX_POOLS: Final = 5
"""The most pools that one event's message lists with their address ranges."""

_REMEDIES: Final = {
    Reason.PINNED_ELSEWHERE: "spec.serviceAllocation reserves a pinned pool for other namespaces "
    "or labels: add this Service there",
    Reason.NOT_AUTO_ASSIGN: "a pool with autoAssign: false must be requested by its name",
}
"""Advice for the user, by the reason for which an automatic search skipped a pool."""

_ADVICE: Final = {
    UseKind.OTHER_CLASS: "clients reach one of the two, so give one of them another address",
    UseKind.EXTERNAL_IP: "traffic to that Service's ports does not come here",
    UseKind.CLUSTER_IP: "traffic within the cluster goes there",
    UseKind.NODE: "its ports that the Service does not use are reachable at that address, too",
    UseKind.SUBNET_ROUTERS: "a router may answer in place of the Service (RFC 4291 section 2.6.1)",
}


def allocation_failed(key: ServiceKey, error: str) -> EventNote:
    """Return the warning that no address could be assigned."""
    return _warning_event("AllocationFailed", f"Failed to allocate IP for {quote(key)}: {error}")


def ip_allocated(ips: Sequence[IPAddress]) -> EventNote:
    """Return the event that names the assigned addresses."""
    return _normal_event("IPAllocated", f"Assigned IP {quote_list(ips)}")


def additional_ip_allocated(ip: IPAddress) -> EventNote:
    """Return the event that the Service was assigned a further address."""
    return _normal_event("IPAllocated", f"Assigned additional IP {quote(ip)}")


def additional_assign_failed(error: str) -> EventNote:
    """Return the event that a PreferDualStack Service could not get its second address."""
    return _normal_event(
        "AdditionalAssignFailed", f"cannot assign additional IP in PreferDualStack: {error}"
    )


def addresses_missing(held: Sequence[IPAddress], error: str) -> EventNote:
    """Return the warning that a Service has fewer addresses than it asks for."""
    return _warning_event(
        "AddressesMissing", f"the Service asks for more addresses than {quote_list(held)}: {error}"
    )


def addresses_released(ips: Sequence[IPAddress]) -> EventNote:
    """Return the event that some of a Service's addresses were released."""
    return _normal_event("IPReleased", f"Released IP {quote_list(ips)}")


def clear_assignment(key: ServiceKey, error: str) -> EventNote:
    """Return the event that explains why a Service loses its address."""
    return _normal_event(
        "ClearAssignment",
        f"current IP for {quote(key)} not allowed by config, "
        f"will attempt for new IP assignment: {error}",
    )


def load_balancer_failed(error: str) -> EventNote:
    """Return the warning that the requested addresses are invalid."""
    return _warning_event("LoadBalancerFailed", f"invalid requested loadbalancer IPs: {error}")


def not_enough_cluster_ips(cluster_ips: Iterable[RequestedAddress]) -> EventNote:
    """Return the warning that a RequireDualStack Service lacks a second cluster IP."""
    listed = " ".join(str(ip) for ip in cluster_ips)
    return _warning_event(
        "not enough clusterips",
        f"Service requires dual stack but not enough clusterips [{listed}]",
    )


def no_family_of_status(ips: Sequence[RequestedAddress]) -> EventNote:
    """Return the warning that a Service's status IPs are not one address or a dual-stack pair."""
    return _warning_event(
        "nolbIPsIPFamily",
        f"Failed to retrieve LBIPs IPFamily for {quote_list(ips)}: {family_error(ips)}",
    )


def no_family_of_cluster_ips(ips: Sequence[RequestedAddress]) -> EventNote:
    """Return the warning that the cluster IPs are neither one address nor a dual-stack pair."""
    return _warning_event(
        "noclusterIPsIPFamily",
        f"Failed to retrieve ClusterIPs IPFamily for {quote_list(ips)} {ips[0]}: "
        f"{family_error(ips)}",
    )


def address_frozen(
    key: ServiceKey, ips: Sequence[IPAddress], invalid: Iterable[PoolName]
) -> EventNote:
    """Return the warning that an address is kept although no valid pool contains it."""
    names = ", ".join(sorted(invalid))
    return _warning_event(
        "AddressFrozen",
        f"Keeping {quote_list(ips)} for {quote(key)}, which no valid address pool holds, "
        f"until these address pools are valid: {names}",
    )


def address_without_definition(key: ServiceKey, ips: Sequence[IPAddress]) -> EventNote:
    """Return the warning that an address is kept although the IPAddressPool CRD is gone."""
    return _warning_event(
        "AddressFrozen", f"Keeping {quote_list(ips)} for {quote(key)}: {LOST_POOLS_TEXT}"
    )


def address_in_use(uses: Sequence[ForeignUse]) -> EventNote:
    """Return the warning that a Service's address is also, say, a Node's IP or an external IP."""
    told = [f"{quote(use.ip)} is also {use.describe()}: {_ADVICE[use.kind]}" for use in uses]
    if len(told) > _MAX_USES:
        told[_MAX_USES:] = [f"and {len(told) - _MAX_USES} more"]
    return _warning_event("AddressInUse", "; ".join(told))


def duplicate_address(holders: Mapping[IPAddress, Collection[ServiceKey]]) -> EventNote:
    """Return the warning that the status showed addresses which other Services hold."""
    told = [
        f"{quote(ip)} was also assigned to {min(keys)}, which keeps it"
        for ip, keys in holders.items()
    ]
    return _warning_event(
        "DuplicateAddress",
        f"{'; '.join(told)}. The two may not share it, so it is removed from this Service. The "
        "usual causes are a restored backup, and another program that writes the status",
    )


def too_many_external_ips() -> EventNote:
    """Return the warning that only the beginning of `spec.externalIPs` is read."""
    return _warning_event(
        "TooManyExternalIPs",
        f"only the first {MAX_EXTERNAL_IPS} of spec.externalIPs are read, so a pool may assign the "
        "others to another Service: shorten the list",
    )


def link_local(ips: Sequence[IPAddress]) -> EventNote:
    """Return the warning that an address is link-local, so routers do not forward to it."""
    found = quote_list([ip for ip in ips if ip.is_link_local])
    return _warning_event(
        "LinkLocalAddress",
        f"{found} is link-local: only hosts on the same network segment can reach it",
    )


def pool_not_found(pool: PoolName, existing: Collection[PoolName], *, annotation: str) -> EventNote:
    """Return the warning that the requested pool does not exist, with a suggested name."""
    return _warning_event(
        "AddressPoolNotFound",
        f"the annotation {annotation} names the address pool {quote_short(pool)}, which does not "
        f"exist, so the annotation is ignored; {explain_name(pool, existing)}",
    )


def pool_lost(pool: PoolName) -> EventNote:
    """Return the warning that a pending Service has lost the pool that it names."""
    return _warning_event(
        "AddressPoolNotFound",
        f"the address pool {quote_short(pool)} does not exist: {LOST_POOL_CAUSE}",
    )


def own_pool_lost(pool: PoolName, *, exists: bool) -> str:
    """Return why a Service waits for the pool that has selected it, and the remedies."""
    what, repair = ("no longer serves it", "correct that pool or the labels")
    if not exists:
        what, repair = ("is gone", "create that pool again")
    return (
        f"its own pool {quote_short(pool)} {what}, and it takes no address from a pool for "
        f"everybody; {repair}, or name another pool in {Annotation.ADDRESS_POOL.stable}"
    )


def address_not_in_pool(ips: Sequence[IPAddress], pools: PoolSet, namespace: str) -> EventNote:
    """Return the warning that no pool contains the requested addresses.

    It supplements MetalLB's "is not allowed in config", which must stay unchanged.
    """
    text = (
        f"no address pool in the namespace {quote(namespace)} contains {quote_some(ips)}: "
        "add it to spec.addresses of an IPAddressPool, or request an address from a pool"
    )
    if pools.invalid:
        invalid = quote_some(sorted(pools.invalid))
        text += f". Invalid pools: {invalid} ({where_pools_are_explained(namespace)})"
    listed = [
        f"{pool.name} has {quote_some([entry.text for entry in pool.entries])}"
        for pool in islice(pools.pools.values(), _MAX_POOLS)
    ]
    if len(pools.pools) > _MAX_POOLS:
        listed.append(f"`kubectl get ipaddresspools -n {namespace}` shows all")
    return _warning_event(
        "AddressNotInPool", f"{text}. Pool {'; '.join(listed)}" if listed else text
    )


def annotations_ignored(sentences: Iterable[str]) -> EventNote:
    """Return the warning that some of a Service's annotations have no effect."""
    return _warning_event("AnnotationIgnored", "; ".join(sentences))


def mark_is_no_request(name: str, pool: str) -> EventNote:
    """Return the warning that a new Service names a pool in `ip-allocated-from-pool`."""
    text = (
        f"the annotation {name} requests nothing, and only reports an address's pool: "
        f"to choose a pool, write {Annotation.ADDRESS_POOL.stable}: {pool}"
    )
    return annotations_ignored([text])


def stale_pool_annotation(value: str, pool: PoolName) -> EventNote:
    """Return the warning that the legacy `ip-allocated-from-pool` annotation is outdated."""
    name = Annotation.IP_ALLOCATED_FROM_POOL.legacy
    return _warning_event(
        "StaleAnnotation",
        f"the annotation {name} says {quote(value)}, but the address is from the address pool "
        f"{quote(pool)}: it is a left-over of an earlier release, remove it",
    )


def where_pools_are_looked_for(namespace: str) -> EventNote:
    """Return the warning that pools are read from one namespace only, which has none."""
    return _warning_event(
        "NoAddressPool",
        f"address pools are looked for in the namespace {quote(namespace)} only; "
        "`kubectl get ipaddresspools -A` shows where there are any. Pools in a ConfigMap, as "
        "before MetalLB 0.13, are not read: create an IPAddressPool",
    )


def where_pools_are_explained(namespace: str) -> str:
    """Return where an administrator reads what is wrong with a pool; "" without a namespace."""
    if not namespace:
        return ""
    return f"`kubectl get configurationstates -n {namespace} -o yaml` says why"


def withheld(entry: Withheld, namespace: str) -> str:
    """Return why an address cannot be assigned although a pool object lists it."""
    look = f"`kubectl get configurationstates -n {namespace} -o yaml` says more"
    return f"it is in address pool {quote(entry.pool)}, but {entry.why}; {look}"


def family_error(ips: Sequence[RequestedAddress]) -> str:
    """Return MetalLB's error for a list that is neither one valid address nor a dual-stack pair."""
    if len(ips) not in (1, 2):
        return f"IPFamilyForAddresses: invalid ips length {len(ips)} {quote_list(ips)}"
    if any(isinstance(ip, BadAddress) for ip in ips):
        return f"IPFamilyForAddresses: Invalid address {quote_list(ips)}"
    return f"IPFamilyForAddresses: same address family {quote_list(ips)}"


def search_error(refused: Refused, namespace: str = "") -> str:
    """Return the message that says why a Service got no address.

    If no pool was suitable, it gives each pool's reason. If the pools' `namespace` is given,
    it also includes causes and advice.
    """
    if refused.reason != Reason.NO_SUITABLE_POOL:
        return refused.explanation if namespace else refused.text
    text = refused.text + "".join(
        f"; {pool.pool}: {pool.explanation if namespace else pool.text}" for pool in refused.pools
    )
    reasons = {pool.reason for pool in refused.pools}
    remedies = {Reason.POOL_INVALID: where_pools_are_explained(namespace), **_REMEDIES}
    hint = "; ".join(remedy for reason, remedy in remedies.items() if reason in reasons)
    return f"{text} ({hint})" if hint and namespace else text


def _normal_event(reason: str, message: str) -> EventNote:
    return EventNote(EventType.NORMAL, reason, cut_message(message))


def _warning_event(reason: str, message: str) -> EventNote:
    return EventNote(EventType.WARNING, reason, cut_message(message))
