"""`ferrolb.io/announce-classes`: Services of other classes whose addresses are announced."""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from ferrolb.decisions.announce.parts import addresses_of
from ferrolb.decisions.election import Rules

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.announce.view import View
    from ferrolb.model import IPAddress, Service, ServiceKey


def announces_other_classes(view: View) -> bool:
    """Return whether a pool has `announce-classes` and all speakers support that annotation."""
    pools = view.pools.pools.values()
    return Rules.PLACEMENT in view.rules and any(pool.rules.announced_classes for pool in pools)


def other_class_services(
    services: Iterable[Service], view: View
) -> dict[ServiceKey, tuple[IPAddress, ...]]:
    """Return the Services of other loadBalancerClasses that we may announce, and their addresses.

    One pool must contain all addresses of such a Service, and list its class in
    `ferrolb.io/announce-classes`. The Service is left out if it shares an address with one of our
    own Services, or with an older Service in the result.
    """
    if not announces_other_classes(view):
        return {}
    taken: set[object] = set()
    invited: list[Service] = []
    for service in (service for service in services if service.is_load_balancer):
        if view.handles(service):
            taken.update(service.addresses_in_status)
        elif _is_invited(service, view):
            invited.append(service)
    of_other_classes = {}
    for service in sorted(invited, key=_seniority):
        if taken.isdisjoint(addresses := addresses_of(service)):
            taken.update(addresses)
            of_other_classes[service.key] = addresses
    return of_other_classes


def _is_invited(service: Service, view: View) -> bool:
    addresses = addresses_of(service)
    name = view.pool_of(service, addresses) if addresses else None
    if name is None or name != view.index.pool_of(addresses):
        return False
    rules = view.pools.pools[name].rules
    return all(rules.announces(service.load_balancer_class, ip) for ip in addresses)


def _seniority(service: Service) -> tuple[float, ServiceKey]:
    return inf if service.created is None else service.created.timestamp(), service.key
