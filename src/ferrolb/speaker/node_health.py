"""Reads this node's service proxy and Pod routes, for its start and for the forwarding check."""

from __future__ import annotations

import asyncio
from contextlib import closing
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import PodRoutes, Proxy, ProxyHistory
from ferrolb.model import BadAddress, ServiceKey, parse_address
from ferrolb.platform.net import (
    Echoes,
    find_proxy,
    is_proxy_alive,
    is_proxy_healthy,
    without_own_route,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Set

    from ferrolb.model import IPAddress
    from ferrolb.platform.kube import NodeObject
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.shared import Shared

MAX_SERVICES: Final = 256
MAX_SAMPLES: Final = 16
"""The most endpoints that one check of the Pod network samples, from up to `MAX_SERVICES` Services.

That takes about a millisecond. A sample is enough, because a network plugin installs its routes to
all nodes at about the same time.
"""

ECHO_WAITS_S: Final = (0.005, 0.05, 0.25)
"""How long to wait for replies after each round of ICMP echoes to Pods on other nodes."""


class ProxyReader:
    """Asks the service proxy's health port, on loopback and the Node's addresses."""

    def __init__(self, shared: Shared, interfaces: Interfaces) -> None:
        self._shared = shared
        self._interfaces = interfaces
        self._healthy_at: str | None = None  # where the latest reading found a healthy proxy
        self.history: Final = ProxyHistory()

    async def read(self, node: NodeObject | None, *, needs_rules: bool) -> Proxy:
        """Return the proxy's health; with `needs_rules`, it must also have written its rules."""
        if self._healthy_at and not needs_rules and await is_proxy_alive(self._healthy_at):
            self._record(Proxy.HEALTHY, node)
            return Proxy.HEALTHY
        self._healthy_at = None
        addresses = node.addresses if node else ()
        own = {str(ip) for each in self._interfaces.by_index.values() for ip in each.addresses}
        host = await find_proxy(["127.0.0.1", "::1", *own.intersection(addresses)])
        if host is None:
            self._record(Proxy.ABSENT, node)
            return Proxy.ABSENT
        is_healthy = await is_proxy_alive(host)
        if is_healthy:
            self._healthy_at = host
        if is_healthy is not None:  # a busy node answers late
            self._record(Proxy.HEALTHY if is_healthy else Proxy.UNHEALTHY, node)
        if needs_rules:
            services = self._shared.watches.services.values()
            used = _versions(entry.ip for obj in services for entry in obj.ingress)
            is_healthy = await is_proxy_healthy(host, used=used, of_node=_versions(addresses))
        return Proxy.HEALTHY if is_healthy else Proxy.UNHEALTHY

    def _record(self, proxy: Proxy, node: NodeObject | None) -> None:
        is_ready = node is None or node.is_ready
        self.history.on_reading(proxy, is_node_ready=is_ready, now=self._shared.now())


def _version(address: str) -> int:
    return 6 if ":" in address else 4


def _versions(addresses: Iterable[str]) -> set[int]:
    return {_version(text) for text in addresses if text}


def sample_endpoints(shared: Shared, *, skipped: Collection[str]) -> set[IPAddress]:
    """Return endpoints that this node forwards to: one for each ready node and IP version."""
    services = (obj for obj in shared.watches.services.values() if obj.ingress and not obj.is_local)
    found: dict[tuple[str, int], IPAddress] = {}
    for obj in islice(services, MAX_SERVICES):
        key = ServiceKey(obj.metadata.namespace, obj.metadata.name)
        for name, text in shared.endpoints.samples(key):
            place = (name, _version(text))
            if place in found or name in skipped:
                continue
            node = shared.watches.nodes.get(("", name))
            ip = parse_address(text)
            is_pod = node is not None and node.is_ready and text not in node.addresses
            if is_pod and not isinstance(ip, BadAddress):
                found[place] = ip
            if len(found) == MAX_SAMPLES:
                return set(found.values())
    return set(found.values())


async def read_pod_routes(endpoints: Set[IPAddress], *, sends_echoes: bool) -> PodRoutes:
    """Look up the routes to these Pods; with `sends_echoes`, ping those that have none."""
    unrouted = without_own_route(endpoints) if endpoints else set()
    unreached = unrouted
    if unrouted and sends_echoes:
        unreached = await _find_silent_addresses(unrouted)
    return PodRoutes(endpoints, unrouted, unreached)


async def _find_silent_addresses(endpoints: Collection[IPAddress]) -> set[IPAddress]:
    """Return the addresses that answer no ICMP echo request."""
    silent = set(endpoints)
    with closing(Echoes()) as echoes:
        for wait_s in ECHO_WAITS_S:
            for ip in silent:
                echoes.send(ip)
            await asyncio.sleep(wait_s)
            silent.difference_update(echoes.take_replies())
            if not silent:
                break
    return silent
