"""Where the machine that runs `--connect` stands in the network. Nothing here sends a packet."""

from __future__ import annotations

import asyncio
import json
import os
import socket
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from ferrolb.model import BadAddress, array_at, object_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import IPAddress, JsonObject

_ANY_PORT: Final = 9


def source_for(ip: IPAddress, port: int = _ANY_PORT) -> IPAddress | None:
    """Return the local source address for reaching `ip`; None without a route."""
    family = socket.AF_INET if ip.version == 4 else socket.AF_INET6
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect((str(ip), port))
            return ip_address(probe.getsockname()[0].partition("%")[0])
    except OSError:
        return None


def place_in_cluster(snapshot: Snapshot) -> str:
    """Return "node NAME" or "a Pod" if this machine is known to be part of the cluster; else ""."""
    for node, addresses in sorted(snapshot.node_addresses.items()):
        if any(not isinstance(ip, BadAddress) and source_for(ip) == ip for ip in addresses):
            return f"node {node}"
    own_server = os.environ.get("KUBERNETES_SERVICE_HOST", "")
    return "a Pod" if own_server == urlsplit(snapshot.api_server).hostname else ""


async def neighbour_entry(ip: IPAddress) -> JsonObject:
    """Return what `ip neighbour` shows for an address on this machine's link; else nothing."""
    route = await _ask_ip("route", "get", str(ip))
    if "dev" not in route or route.keys() & {"gateway", "via"}:
        return {}
    return await _ask_ip("neighbour", "show", "to", str(ip), "dev", str(route["dev"]))


async def _ask_ip(*words: str) -> JsonObject:
    """Return the first result of iproute2's command; nothing if this machine lacks it."""
    try:
        process = await asyncio.create_subprocess_exec(
            "ip", "-json", *words, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.DEVNULL
        )
        output, _ = await process.communicate()
        return next(map(object_at, array_at(json.loads(output))), {})
    except OSError, ValueError, NotImplementedError:
        return {}
