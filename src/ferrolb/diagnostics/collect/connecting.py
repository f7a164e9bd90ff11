"""Opens TCP connections from this machine to the ports of Services, and sends nothing."""

from __future__ import annotations

import asyncio
import os
import socket
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain import Connection
from ferrolb.platform.timeouts import timeout

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.model import IPAddress, Service, ServiceKey

_TIMEOUT_S: Final = 3.0
"""The time limit for one TCP connection attempt: enough for one lost SYN."""

_MAX_CONNECTIONS: Final = 16
"""The most connections that `connect_to` tries; thousands would be a port scan."""

AT_ONCE: Final = 64
"""The most test connections that `ferrolb status` has open at a time.

It stays well below macOS's default limit of 256 open files per process.
"""


async def connect_to_each(
    services: Iterable[Service], progress: Callable[[int, int], None]
) -> dict[ServiceKey, Connection]:
    """Try the first TCP port of each Service, at the first address to which there is a route.

    `progress` gets the number of finished attempts and of all, at the start and after each.
    """
    targets = {
        service.key: (ips, ports[0])
        for service in services
        if (ips := addresses_of(service))
        and (ports := [port.port for port in service.ports if port.protocol == "TCP"])
    }
    waiting = iter(targets.items())
    results: dict[ServiceKey, Connection] = {}

    async def work() -> None:
        for key, (ips, port) in waiting:
            routed = next((ip for ip in ips if _source_for(ip, port)), ips[0])
            results[key] = await _connect(routed, port)
            progress(len(results), len(targets))

    progress(0, len(targets))
    await asyncio.gather(*(work() for _ in range(AT_ONCE)))
    return {key: results[key] for key in targets}


async def connect_to(services: Iterable[Service]) -> list[Connection]:
    """Test TCP connections to the Services' addresses and ports, up to `_MAX_CONNECTIONS`."""
    targets = [
        (ip, port.port)
        for service in services
        for port in service.ports
        if port.protocol == "TCP"
        for ip in addresses_of(service)
    ]
    return await asyncio.gather(*(_connect(*target) for target in targets[:_MAX_CONNECTIONS]))


async def _connect(ip: IPAddress, port: int) -> Connection:
    loop = asyncio.get_running_loop()
    began, failure = loop.time(), ""
    try:
        async with timeout(_TIMEOUT_S):
            transport, _ = await loop.create_connection(asyncio.Protocol, str(ip), port)
        transport.close()
    except OSError as error:
        failure = (
            os.strerror(error.errno).lower() if error.errno else f"no answer in {_TIMEOUT_S:g} s"
        )
    return Connection(ip, port, loop.time() - began, failure, _source_for(ip, port))


def _source_for(ip: IPAddress, port: int) -> IPAddress | None:
    """Return the local source address for reaching `ip`. Connecting UDP sends nothing."""
    family = socket.AF_INET if ip.version == 4 else socket.AF_INET6
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect((str(ip), port))
            return ip_address(probe.getsockname()[0].partition("%")[0])
    except OSError:
        return None
