"""Finds what a former load balancer has left on the Services that FerroLB takes over."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.assign import address_request_of
from ferrolb.decisions.config import POOL_KIND
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, of_cluster
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.diagnostics.explain.checks.cluster import running_load_balancer
from ferrolb.diagnostics.explain.edits import Edit, offer
from ferrolb.model import (
    ADDRESSES_ANNOTATION,
    OTHER_FINALIZERS,
    OTHER_REQUESTS,
    OTHER_SHARING_KEYS,
    Annotation,
    BadAddress,
    Family,
    family_of,
    parse_address,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, Service


def _leftovers(decisions: Decisions) -> Iterator[Finding | None]:
    snapshot = decisions.snapshot
    pooled = [
        service
        for _, service in sorted(snapshot.services.items())
        if service.is_load_balancer and _has_pool(decisions, service)
    ]
    services = [service for service in pooled if decisions.view.handles(service)]
    # the classes are unknown before the installation, and afterwards a key comes too late
    is_installed = snapshot.installation.is_found or snapshot.state("controller") is not None
    sharers = set()
    for ip, group in _groups_sharing_without_key(services if is_installed else pooled):
        sharers |= {service.key for service in group}
        yield _give_key(decisions, ip, group)
    is_other_gone = running_load_balancer(decisions) is None
    for service in services:
        for name, value in service.other_annotations:
            if name in OTHER_REQUESTS:
                yield _request(decisions, service, name=name, value=value)
            elif name in OTHER_SHARING_KEYS and service.key not in sharers:
                yield _sharing_key(decisions, service, name=name, value=value)
        for name in service.finalizers:
            if is_other_gone and name in OTHER_FINALIZERS:
                fix = kubectl.remove_finalizer(kubectl.ref_of(service), name)
                yield of_cluster.LEFT_FINALIZER(service=service.key, finalizer=name, fix=fix)


def _has_pool(decisions: Decisions, service: Service) -> bool:
    """Return whether FerroLB has served the Service, or has a pool for doing so."""
    view = decisions.view
    if not service.ingress:
        return bool(view.pools.pools)
    return bool(service.allocated_from) or any(
        view.index.pool_of([ip]) for ip in addresses_of(service)
    )


def _groups_sharing_without_key(
    services: Sequence[Service],
) -> Iterator[tuple[IPAddress, list[Service]]]:
    """Yield each group of Services to which another program has given one address."""
    users: dict[IPAddress, list[Service]] = {}
    for service in services:
        for ip in dict.fromkeys(addresses_of(service)):
            users.setdefault(ip, []).append(service)
    seen = set()
    for ip, group in users.items():
        if len(group) < 2 or all(service.allocated_from for service in group):
            continue
        names = tuple(service.key for service in group)
        keys = {service.annotation(Annotation.ALLOW_SHARED_IP) for service in group}
        if names not in seen and (len(keys) > 1 or "" in keys):
            seen.add(names)
            yield ip, group


def _give_key(decisions: Decisions, ip: IPAddress, group: Sequence[Service]) -> Finding:
    key = max(service.annotation(Annotation.ALLOW_SHARED_IP) for service in group) or str(ip)
    if len({service.key.namespace for service in group}) > 1:
        key = str(ip)  # one team's key would open its other addresses to the other team
    edits = (Edit(service).annotated(Annotation.ALLOW_SHARED_IP, key) for service in group)
    return of_cluster.SHARED_WITHOUT_KEY(
        service=[service.key for service in group],
        ip=ip,
        fix=offer(decisions, *edits),
    )


def _sharing_key(
    decisions: Decisions, service: Service, *, name: str, value: str
) -> Finding | None:
    if not value or service.annotation(Annotation.ALLOW_SHARED_IP):
        return None
    # Cilium's keys hold within a namespace, and ours in the whole cluster
    key = f"{service.key.namespace}/{value}" if "cilium" in name else value
    edit = Edit(service).annotated(Annotation.ALLOW_SHARED_IP, key)
    fix = offer(decisions, edit)
    return of_cluster.LEFT_SHARING_KEY(service=service.key, annotation=name, fix=fix)


def _request(decisions: Decisions, service: Service, *, name: str, value: str) -> Finding | None:
    """Return a finding unless a request or reservation of ours has replaced this request."""
    ours = address_request_of(service, decisions.pools.pools)
    items = [parse_address(item) for item in re.findall(r'[^\s,"\[\]]+', value)]
    if (ours.ips and not service.load_balancer_ip) or {*items} <= {*ours.ips, *ours.reserved}:
        return None
    ips = [ip for ip in items if not (isinstance(ip, BadAddress) or ip.is_unspecified)]
    if len(ips) < len(items):
        return of_cluster.LEFT_DYNAMIC_REQUEST(service=service.key, annotation=name, value=value)
    if "cilium" in name:  # it adds to `spec.loadBalancerIP`
        ips[:0] = ours.ips
    ips = list(dict.fromkeys(ips))
    is_several = family_of(ips) == Family.UNKNOWN
    instead = ADDRESSES_ANNOTATION if is_several else Annotation.LOAD_BALANCER_IPS.stable
    listed = ",".join(map(str, ips))
    edit = Edit(service, is_respelling=True).without_field().with_annotations({instead: listed})
    is_met = {*ips} <= {*service.addresses_in_status}
    if decisions.view.index.pool_of(ips) is None:
        edit = edit.with_side_effect(f"needs one pool with {listed}")
    return (of_cluster.LEFT_REQUEST if is_met else of_cluster.LEFT_REQUEST_UNMET)(
        service=service.key,
        annotation=name,
        instead=instead,
        fix=offer(decisions, edit if is_met else edit.careful()),
    )


LEFTOVERS: Final = Check("former load balancer", _leftovers, (POOL_KIND,))
