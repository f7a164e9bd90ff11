"""Tells which Services the BGP configuration treats alike, so that they are examined once."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

    from ferrolb.decisions.config import BgpConfig
    from ferrolb.model import IPAddress, PoolName, Service


class RouteKinds:
    """Sorts Services by what the advertisements of any node ask about them."""

    def __init__(self, configs: Iterable[BgpConfig]) -> None:
        advertisements = {
            advertisement
            for config in configs
            for of_pool in (config.defaults, *config.by_pool.values())
            for advertisement in of_pool
        }
        self._selecting = [each for each in advertisements if each.service_selectors]
        self._goes_by_range = any(each.exceptions or each.extent.limited for each in advertisements)

    def of(self, service: Service, ips: Sequence[IPAddress], *, pool: PoolName | None) -> Hashable:
        """Return a value that is equal for Services which are configured for the same sessions."""
        return (
            pool,
            frozenset(ips if self._goes_by_range else (ip.version for ip in ips)),
            tuple(advertisement.selects(service.labels) for advertisement in self._selecting),
        )
