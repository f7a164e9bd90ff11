"""Explains why the speakers do not announce a Service of another loadBalancerClass.

It covers the classes that a pool asks to have announced, by `ferrolb.io/announce-classes`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.ipam import claim_of, why_reserved
from ferrolb.model import PoolRule, quote

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ferrolb.decisions.announce import View
    from ferrolb.model import Service, ServiceKey


def refused_other_classes(services: Collection[Service], view: View) -> dict[ServiceKey, str]:
    """Return why Services are not announced whose class is in `ferrolb.io/announce-classes`."""
    pools = view.pools.pools.values()
    listed = {name for pool in pools for name in pool.rules.announced_classes}
    unreadable = {pool.name for pool in pools if PoolRule.ANNOUNCE_CLASSES in pool.rules.unreadable}
    refused = {}
    for service in services if listed or unreadable else ():
        ips = addresses_of(service)
        if not (ips and service.is_load_balancer) or view.announces(service):
            continue
        if (pool := view.index.pool_of(ips)) in unreadable:
            refused[service.key] = f"{PoolRule.ANNOUNCE_CLASSES} of pool {quote(pool)} is invalid"
        elif (service.load_balancer_class or "") in listed:
            refused[service.key] = next(_obstacles(service, services, view))
    return refused


def _obstacles(service: Service, services: Collection[Service], view: View) -> Iterator[str]:
    ips = addresses_of(service)
    yield from (f"{ip} is in no pool" for ip in ips if view.index.pool_of([ip]) is None)
    if (name := view.index.pool_of(ips)) is None:
        yield "its addresses lie in different pools"
        return
    pool = view.pools.pools[name]
    if (service.load_balancer_class or "") not in pool.rules.announced_classes:
        yield f"{PoolRule.ANNOUNCE_CLASSES} of pool {quote(name)} does not list its class"
    for ip in filter(pool.rules.excludes, ips):
        yield f"{PoolRule.EXCLUDE} of pool {quote(name)} leaves out {ip}"
    if view.pool_of(service, ips) is None:
        yield f"pool {quote(name)} is not for it: {why_reserved(pool, claim_of(service))}"
    for other in filter(view.announces, services):
        yield from (f"{other.key} has {ip} too" for ip in ips if ip in other.addresses_in_status)
    yield f"some speakers are MetalLB's, or too old for {PoolRule.ANNOUNCE_CLASSES}"
