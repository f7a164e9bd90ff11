"""Finds out whether this node has a way to the Services' endpoints on other nodes."""

from __future__ import annotations

import asyncio
from contextlib import closing
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Pods
from ferrolb.model import BadAddress, ServiceKey, parse_address
from ferrolb.platform.net import Echoes, without_own_route

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.model import IPAddress
    from ferrolb.speaker.shared import Shared

MAX_SERVICES: Final = 256
MAX_SAMPLES: Final = 16
"""The most endpoints that one check of the Pod network samples, from up to `MAX_SERVICES` Services.

That takes about a millisecond. A sample is enough, because a network plugin installs its routes to
all nodes at about the same time.
"""

ECHO_WAITS_S: Final = (0.005, 0.05, 0.25)
"""How long to wait for replies after each round of ICMP echoes to Pods on other nodes."""


def sample_endpoints(shared: Shared, *, skipped: Collection[str]) -> dict[IPAddress, str]:
    """Return endpoints that this node forwards to, with their ready nodes: one per IP version."""
    services = (obj for obj in shared.watches.services.values() if obj.ingress and not obj.is_local)
    found: dict[tuple[str, bool], IPAddress] = {}
    for obj in islice(services, MAX_SERVICES):
        key = ServiceKey(obj.metadata.namespace, obj.metadata.name)
        for name, text in shared.endpoints.samples(key):
            if (place := (name, ":" in text)) in found or name in skipped:
                continue
            node, ip = shared.watches.nodes.get(("", name)), parse_address(text)
            is_pod = node is not None and node.is_ready and text not in node.addresses
            if is_pod and not isinstance(ip, BadAddress):
                found[place] = ip
            if len(found) == MAX_SAMPLES:
                return {ip: home for (home, _), ip in found.items()}
    return {ip: home for (home, _), ip in found.items()}


async def way_to(endpoints: Collection[IPAddress], *, sends_echoes: bool) -> Pods:
    """Return whether this node can reach these Pod addresses, and how that is known.

    The result is `ROUTED` if each has a route that differs from the default route, `ANSWERING` if
    those without one answer ICMP echo requests, and otherwise `UNREACHED`.
    """
    if not endpoints or not (silent := without_own_route(endpoints)):
        return Pods.ROUTED
    return Pods.ANSWERING if sends_echoes and not await without_echo(silent) else Pods.UNREACHED


async def without_echo(endpoints: Collection[IPAddress]) -> set[IPAddress]:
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
