"""What a Service asks for: addresses, a pool."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign.events import family_error
from ferrolb.decisions.config import explain_address, plain
from ferrolb.model import (
    ADDRESS_COUNT_ANNOTATION,
    ADDRESSES_ANNOTATION,
    MAX_ADDRESS_COUNT,
    AddressRule,
    Annotation,
    BadAddress,
    Family,
    PoolName,
    PoolRule,
    families_of,
    family_of,
    parse_address,
    quote,
    quote_short,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.model import IPAddress, PoolSet, Service


_MAX_ITEMS: Final = 4 * MAX_ADDRESS_COUNT
"""Most items of a request that are parsed; one with more is invalid anyway."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressRequest:
    """The requested addresses and pool. `error` is set if the addresses cannot be parsed."""

    ips: tuple[IPAddress, ...] = ()
    """The requested addresses in their written order; empty if any address will do."""
    pool: PoolName | None = None
    error: str = ""
    source: str = ""
    """The name of the annotation or field that `ips` or `error` come from.

    It is empty for `spec.loadBalancerIP` and MetalLB's `loadBalancerIPs` annotation.
    """
    count: int = 1
    """How many addresses of each IP family the Service wants.

    The addresses in `ips` count towards it. If `ips` has more, all of those are wanted.
    """
    is_several: bool = False
    """The request is for several addresses of a family, or is unreadable and might be."""
    reserved: tuple[IPAddress, ...] = ()
    """The addresses that a pool reserves for the Service.

    They take the place of addresses that would be chosen for it, never of those that it holds.
    """
    is_count_open: bool = False
    """The Service names neither addresses nor a count, so it takes all of `reserved`."""

    def rule_for(self, held: Sequence[IPAddress]) -> AddressRule:
        """Return the rule by which a Service keeps these addresses."""
        if any(ip in self.ips for ip in held):
            return AddressRule.REQUESTED
        return AddressRule.RESERVED if any(ip in self.reserved for ip in held) else AddressRule.KEPT

    def limit(self, version: int) -> int:
        """Return up to how many addresses of an IP version the Service keeps."""
        if not self.is_count_open:
            return self.count
        return max(self.count, sum(ip.version == version for ip in self.reserved))

    def fit(self, held: Sequence[IPAddress]) -> tuple[IPAddress, ...]:
        """Return which of the addresses that the Service holds it should keep.

        It keeps those that it requests, then reserved ones, then the oldest, up to the `limit`.
        """
        if (self.error and self.is_several) or (len(held) < 2 and not self.ips):
            return tuple(held)
        used = Counter(ip.version for ip in self.ips)
        kept = []
        for ip in sorted(dict.fromkeys(held), key=lambda ip: ip not in self.reserved):
            used[ip.version] += ip not in self.ips
            if ip in self.ips or used[ip.version] <= self.limit(ip.version):
                kept.append(ip)
        return tuple(sorted(kept, key=held.index))

    def lacks_unnamed(self, held: Sequence[IPAddress], version: int) -> bool:
        """Return whether the Service needs more addresses of this IP version picked for it.

        It does if those that it holds and those that it requests explicitly are together fewer than
        `count`, the number that it wants.
        """
        return sum(ip.version == version for ip in {*held, *self.ips}) < self.count

    def has_room(self, held: Sequence[IPAddress], version: int) -> bool:
        """Return whether the Service would keep one more address of this IP version."""
        return sum(ip.version == version for ip in {*held, *self.ips}) < self.limit(version)


def address_request_of(
    service: Service, pools: PoolSet | None = None, *, is_patient: bool = False
) -> AddressRequest:
    """Parse the addresses and the pool that a Service requests, and find its reservation.

    `spec.externalIPs` are a request only if they lie in one of `pools` that allows that. With
    `is_patient`, those that are already assigned stay requested although no pool contains them: the
    pool may be about to be created again.
    """
    request = _own_request(service, pools, is_patient=is_patient)
    if pools is None or request.error:
        return request
    is_count_open = not request.ips and ADDRESS_COUNT_ANNOTATION not in service.annotations
    reserved = _reserved_addresses(service, pools, request.pool)
    if reserved and (error := _reservation_conflict(service, request, pools)):
        return AddressRequest(pool=request.pool, error=error, source=_source_of(service, request))
    if is_count_open and not reserved:
        reserved = _possibly_reserved_addresses(service, pools, is_patient=is_patient)
    if not reserved:
        return request
    is_several = request.is_several or (is_count_open and family_of(reserved) == Family.UNKNOWN)
    return replace(request, reserved=reserved, is_count_open=is_count_open, is_several=is_several)


def _reserved_addresses(
    service: Service, pools: PoolSet, wanted: PoolName | None
) -> tuple[IPAddress, ...]:
    """Return the reserved addresses of the Service's IP families, unless it names another pool."""
    reserved = pools.reserved.get(service.key)
    if reserved is None or (wanted and wanted != reserved.pool and pools.exists(wanted)):
        return ()
    versions = [ip.version for ip in service.cluster_ips if not isinstance(ip, BadAddress)]
    return tuple(ip for ip in reserved.ips if ip.version in versions)


def _reservation_conflict(service: Service, request: AddressRequest, pools: PoolSet) -> str:
    """Return an error if a Service asks to exchange its reserved address for another Service's.

    Giving up its own would help nobody: no other Service may have it.
    """
    own = pools.reserved[service.key].ips
    shown = service.addresses_in_status
    new = set(request.ips).difference(own, shown)
    if not new or request.is_several or not any(ip in shown for ip in own):
        return ""
    for key, reserved in pools.reserved.items():
        for ip in filter(new.__contains__, reserved.ips):
            return (
                f"the requested {quote(ip)} is reserved for {quote(key)}, so the Service keeps its "
                f"own address: change {PoolRule.RESERVE} of pool {quote(reserved.pool)} too"
            )
    return ""


def _source_of(service: Service, request: AddressRequest) -> str:
    if service.load_balancer_ip:
        return "spec.loadBalancerIP"
    return request.source or service.annotation_name(Annotation.LOAD_BALANCER_IPS)


def _possibly_reserved_addresses(
    service: Service, pools: PoolSet, *, is_patient: bool
) -> tuple[IPAddress, ...]:
    """Return the Service's several addresses of a family, while their pool cannot be read."""
    if len(service.ingress) < 2 or not service.allocated_from:
        return ()
    shown = tuple(ip for ip in service.addresses_in_status if not isinstance(ip, BadAddress))
    is_unknown = _largest_family(shown) > 1 and _is_rule_unknown(
        PoolRule.RESERVE, shown, pools, is_patient=is_patient
    )
    return shown if is_unknown else ()


def _own_request(service: Service, pools: PoolSet | None, *, is_patient: bool) -> AddressRequest:
    request = _metallb_request(service)
    annotated = service.annotations
    has_ours = ADDRESS_COUNT_ANNOTATION in annotated or ADDRESSES_ANNOTATION in annotated
    if not (has_ours or service.external_ips):
        return request
    count = _read_count(service)
    listed = _read_addresses(service)
    if isinstance(count, str):
        return _invalid_request(request, ADDRESS_COUNT_ANNOTATION, count)
    if isinstance(listed, str):
        return _invalid_request(request, ADDRESSES_ANNOTATION, listed)
    if request.ips or request.error:
        if listed:
            other = service.annotation_name(Annotation.LOAD_BALANCER_IPS)
            other = "spec.loadBalancerIP" if service.load_balancer_ip else other
            text = f"service can not have both {ADDRESSES_ANNOTATION} and {other}: remove {other}"
            return _invalid_request(request, ADDRESSES_ANNOTATION, text)
    elif listed:
        request = replace(request, ips=listed, source=ADDRESSES_ANNOTATION)
    elif pools is not None and (external := _external_ips(service, pools, is_patient=is_patient)):
        request = replace(request, ips=external, source="spec.externalIPs")
    return _with_count(request, count)


def _with_count(request: AddressRequest, count: int | None) -> AddressRequest:
    named = _largest_family(request.ips)
    text = f"{request.source} has more addresses of one family than"
    if named > MAX_ADDRESS_COUNT:
        text += f" the limit of {MAX_ADDRESS_COUNT}: remove some"
        return _invalid_request(request, request.source, text)
    if count is not None and named > count:
        text += f" {ADDRESS_COUNT_ANNOTATION} allows: raise the count to {named}, or remove it"
        return _invalid_request(request, request.source, text)
    return replace(request, count=count or 1, is_several=max(count or 1, named) > 1)


def _invalid_request(request: AddressRequest, source: str, error: str) -> AddressRequest:
    return AddressRequest(pool=request.pool, error=error, source=source, is_several=True)


def _external_ips(service: Service, pools: PoolSet, *, is_patient: bool) -> tuple[IPAddress, ...]:
    """Return the `spec.externalIPs` that lie in pools which allow requests by that field."""
    taking = [pool for pool in pools.pools.values() if pool.rules.takes_external_ips]
    prefixes = [prefix for pool in taking for prefix in pool.prefixes]
    ips = [ip for ip in dict.fromkeys(service.external_ips) if not isinstance(ip, BadAddress)]
    shown = tuple(ip for ip in ips if ip in service.addresses_in_status)
    # a single address is kept also without a request
    if _largest_family(shown) > 1 and _is_rule_unknown(
        PoolRule.EXTERNAL_IPS, shown, pools, is_patient=is_patient
    ):
        return shown
    return tuple(ip for ip in ips if any(ip in prefix for prefix in prefixes))


def _is_rule_unknown(
    rule: PoolRule, ips: Sequence[IPAddress], pools: PoolSet, *, is_patient: bool
) -> bool:
    """Return whether it is unknown what the pool of these addresses says in an annotation.

    That is so if the annotation is malformed, or if they lie in no pool and that may be temporary.
    """
    for pool in pools.pools.values():
        if any(ip in prefix for prefix in pool.prefixes for ip in ips):
            return rule in pool.rules.unreadable
    return is_patient or pools.is_frozen


def _metallb_request(service: Service) -> AddressRequest:
    pool = PoolName(service.annotation(Annotation.ADDRESS_POOL)) or None
    listed = service.annotation(Annotation.LOAD_BALANCER_IPS)
    single = service.load_balancer_ip
    if listed and single:
        both = f"{Annotation.LOAD_BALANCER_IPS.stable} and svc.Spec.LoadBalancerIP"
        return AddressRequest(pool=pool, error=f"service can not have both {both}")
    if single:
        ip = parse_address(single)
        if isinstance(ip, BadAddress):
            return AddressRequest(pool=pool, error=f"invalid spec.loadBalancerIP {quote(single)}")
        return AddressRequest(pool=pool, ips=(ip,))
    if not listed:
        return AddressRequest(pool=pool)
    parsed = [parse_address(text.strip()) for text in listed.split(",", _MAX_ITEMS)]
    ips = tuple(ip for ip in parsed if not isinstance(ip, BadAddress))
    if len(ips) < len(parsed):
        name = Annotation.LOAD_BALANCER_IPS.stable
        return AddressRequest(pool=pool, error=f"invalid {name}: {quote(listed)}")
    if family_of(ips) == Family.UNKNOWN:
        return AddressRequest(pool=pool, error=family_error(ips))
    return AddressRequest(pool=pool, ips=ips)


def explain_address_request(service: Service, error: str) -> str:
    """Return why a Service's requested addresses are invalid, and the remedy.

    The text names the annotation with the prefix that the user wrote.
    """
    name = service.annotation_name(Annotation.LOAD_BALANCER_IPS)
    listed = service.annotation(Annotation.LOAD_BALANCER_IPS)
    single = service.load_balancer_ip
    if listed and single:
        cause = "remove spec.loadBalancerIP"
    elif listed:
        cause = explain_address(listed, is_list=True)
    elif family_of(parse_address(text.strip()) for text in single.split(",", 2)) == Family.DUAL:
        cause = f"this field takes one address; request two with the annotation {name}"
    else:
        cause = explain_address(single)
    parsed = {
        parse_address(text) for text in re.findall(r"[^\s,;]+", listed or single)[:_MAX_ITEMS]
    }
    if family_of(parsed) == Family.UNKNOWN != families_of(parsed):
        cause += f"; {ADDRESSES_ANNOTATION} requests several of one family"
    # a long value is shortened so that the event has room for the cause
    shown = error.replace(quote(listed or single), quote_short(listed or single))
    return f"{shown.replace(Annotation.LOAD_BALANCER_IPS.stable, name, 1)}: {cause}"


def _read_count(service: Service) -> int | str | None:
    """Parse the address-count annotation into a number or an error text; None if it is absent."""
    written = service.annotations.get(ADDRESS_COUNT_ANNOTATION)
    if written is None:
        return None
    text = plain(written).strip()
    if re.fullmatch(r"[0-9]{1,9}", text) and 1 <= int(text) <= MAX_ADDRESS_COUNT:
        return int(text)
    return (
        f"invalid {ADDRESS_COUNT_ANNOTATION}: {quote_short(written)}: write a whole number from 1 "
        f"to {MAX_ADDRESS_COUNT}"
    )


def _read_addresses(service: Service) -> tuple[IPAddress, ...] | str:
    """Return the listed addresses without repetitions, or an error with its remedy."""
    ips: dict[IPAddress, None] = {}
    for item in re.findall(r"[^\s,;]+", plain(service.annotations.get(ADDRESSES_ANNOTATION, ""))):
        ip = parse_address(item)
        if isinstance(ip, BadAddress):
            is_range = "-" in item or "/" in item
            cause = "list each address by itself" if is_range else explain_address(item)
            return f"invalid {ADDRESSES_ANNOTATION}: {quote_short(item)}: {cause}"
        ips[ip] = None
        if len(ips) > 2 * MAX_ADDRESS_COUNT:
            break  # too many, whatever follows
    return tuple(ips)


def _largest_family(ips: Iterable[IPAddress]) -> int:
    """Return the number of addresses in the family that has most of them."""
    return max(Counter(ip.version for ip in ips).values(), default=0)
