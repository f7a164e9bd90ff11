"""Applies the reservations of all pools together, since a Service can use only one pool."""

from __future__ import annotations

from dataclasses import replace
from types import MappingProxyType
from typing import TYPE_CHECKING

from ferrolb.decisions.config.errors import Issue, errors_of, remarks_of
from ferrolb.decisions.config.pool_rules import read_pool_rules, rule_path
from ferrolb.decisions.config.pools import POOL_KIND
from ferrolb.decisions.config.reading import creation_time, object_name
from ferrolb.decisions.config.reservations import locate_reservations
from ferrolb.model import ObjectRef, PoolName, PoolRule, Reserved, quote, quote_some

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.decisions.config.errors import ConfigError, ConfigRemark
    from ferrolb.model import Json, PoolSet, Reservation, ServiceKey


def with_reservations(
    pools: PoolSet, objects: Sequence[Json]
) -> tuple[PoolSet, list[ConfigError], list[ConfigRemark]]:
    """Return the pools with their reservations in effect, and what is wrong with those.

    Of two pools that name a Service, the older serves it; both keep their addresses from others.
    """
    by_name = dict(pools.pools)
    reserved: dict[ServiceKey, Reserved] = {}
    # a Service waits for its invalid pool, since it would keep another pool's address for good
    awaited: dict[ServiceKey, Reserved] = {}
    unreadable: dict[ServiceKey, PoolName] = {}
    errors: list[ConfigError] = []
    remarks: list[ConfigRemark] = []
    for raw in sorted(objects, key=_age):
        ref = ObjectRef(POOL_KIND, *object_name(raw))
        name = PoolName(ref.name)
        pool = by_name.get(name)
        lines = (read_pool_rules(raw)[0] if pool is None else pool.rules).reservations
        unreadable.update((line.service, name) for line in lines if line.is_unreadable)
        if pool is None:
            awaited.update(
                (line.service, Reserved(name, line.ips)) for line in _readable_lines(lines)
            )
        elif lines:
            lines, outside = locate_reservations(pool)
            by_name[name] = replace(pool, reservations=lines)
            twice = []
            for line in _readable_lines(lines):
                first = reserved.setdefault(line.service, Reserved(name, line.ips))
                if first.pool != name:
                    twice.append(_duplicate_service_issue(line.service, first.pool))
            errors += errors_of(ref, twice)
            remarks += remarks_of(ref, [*map(_outside_pool_issue, _readable_lines(outside))])
    applied = replace(
        pools,
        pools=MappingProxyType(by_name),
        reserved=MappingProxyType(awaited | reserved),
        unreadable_lines=MappingProxyType(unreadable),
    )
    return applied, errors, remarks


def _readable_lines(lines: Sequence[Reservation]) -> list[Reservation]:
    return [line for line in lines if not line.is_unreadable]


def _age(raw: Json) -> tuple[bool, str, tuple[str, str]]:
    created = creation_time(raw)
    return not created, created, object_name(raw)


def _duplicate_service_issue(service: ServiceKey, other: PoolName) -> Issue:
    return Issue(
        rule_path(PoolRule.RESERVE),
        f"annotation {PoolRule.RESERVE} names {quote(service)}, and so does pool {quote(other)}",
        cause="all addresses of a Service come from one pool; remove one of the two lines",
    )


def _outside_pool_issue(line: Reservation) -> Issue:
    return Issue(
        rule_path(PoolRule.RESERVE),
        f"annotation {PoolRule.RESERVE} has no effect for {quote_some(line.ips)} of "
        f"{quote(line.service)}, which is not among this pool's addresses; correct or remove it",
    )
