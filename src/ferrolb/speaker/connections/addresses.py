"""The Service addresses whose connections are kept, and what is special about some of them."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.announce import addresses_of
from ferrolb.platform.kube import announced_service_from

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Set

    from ferrolb.decisions.announce import View
    from ferrolb.model import IPAddress, NodeName, ServiceKey
    from ferrolb.speaker.shared import Shared


class _Entry(NamedTuple):
    ips: tuple[IPAddress, ...]
    has_only_bgp: bool
    has_flows: bool
    is_local: bool


class Addresses:
    """Those of the Services that have theirs from one of our pools."""

    def __init__(self, shared: Shared) -> None:
        self._shared = shared
        self._entries: dict[ServiceKey, _Entry] = {}

    def reconcile(self, key: ServiceKey, view: View | None) -> None:
        """Follow a Service."""
        obj = self._shared.watches.services.get(key)
        self._entries.pop(key, None)
        if obj is None or view is None:
            return
        service = announced_service_from(obj)
        ips = addresses_of(service)
        if ips and view.announces(service) and (pool := view.pool_of(service, ips)):
            has_only_bgp = pool in view.routed_pools and not view.advertisements_for(service, pool)
            self._entries[key] = _Entry(ips, has_only_bgp, service.has_flows, service.is_local)

    def __iter__(self) -> Iterator[IPAddress]:
        return (ip for entry in self._entries.values() for ip in entry.ips)

    def of(self, keys: Iterable[ServiceKey]) -> list[IPAddress]:
        """Return the addresses of these Services."""
        return [ip for key in keys if key in self._entries for ip in self._entries[key].ips]

    def with_only_bgp(self) -> set[IPAddress]:
        """Return the addresses that no node announces on layer 2."""
        return {ip for entry in self._entries.values() if entry.has_only_bgp for ip in entry.ips}

    def with_flows(self) -> set[IPAddress]:
        """Return the addresses that have UDP or SCTP."""
        return {ip for entry in self._entries.values() if entry.has_flows for ip in entry.ips}

    def pod_nodes(self, ips: Set[IPAddress]) -> dict[IPAddress, frozenset[NodeName]]:
        """Return the nodes with endpoints, for those of `ips` that have the policy Local."""
        local = ((key, entry.ips) for key, entry in self._entries.items() if entry.is_local)
        endpoints_of = self._shared.endpoints.endpoints
        return {ip: endpoints_of(key).nodes for key, own in local for ip in own if ip in ips}
