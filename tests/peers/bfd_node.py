"""A speaker's BGP and BFD without Kubernetes. Each JSON line of input gets one as its answer."""

import asyncio
import ctypes
import json
import sys
from ipaddress import ip_address, ip_network

import msgspec

from ferrolb.decisions.config import BgpConfig, read_bfd_profile, read_peer
from ferrolb.model import Route
from ferrolb.platform.net import InterfaceMonitor
from ferrolb.platform.telemetry import configure_logging
from ferrolb.speaker.bgp.native import NativeBgp


def configure(bgp, *, peers, profiles, prefixes):
    bgp.set_config(
        BgpConfig(
            peers=tuple(read_peer(one)[0] for one in peers),
            bfd_profiles=tuple(read_bfd_profile(one)[0] for one in profiles),
        )
    )
    routes = {
        name: tuple(Route(prefix=ip_network(one)) for one in text.split())
        for name, text in prefixes.items()
    }
    bgp.set_routes("web", routes)


def sessions(bgp):
    return {
        router.peer.name: {
            "established": router.record.session and router.record.since,
            "versions": sorted(router.versions),
            "error": router.record.error,
            **(msgspec.to_builtins(bgp.bfd.status_of(router)) or {}),
        }
        for router in bgp.routers()
    }


async def main():
    configure_logging("info", stream=sys.stderr)
    reader = asyncio.StreamReader()
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    bgp = NativeBgp(node="n1")
    async with asyncio.TaskGroup() as group:
        links = group.create_task(InterfaceMonitor(bgp.set_interfaces).run())
        running = group.create_task(bgp.run())
        while line := await reader.readline():
            match json.loads(line):
                case {"configure": objects}:
                    configure(bgp, **objects)
                case {"node": addresses}:
                    bgp.set_node_addresses(tuple(map(ip_address, addresses)))
                case {"stall": seconds}:
                    ctypes.PyDLL(None).sleep(seconds)  # keeps the interpreter's lock
            sys.stdout.write(json.dumps(sessions(bgp)) + "\n")
            sys.stdout.flush()
        running.cancel()
        links.cancel()


asyncio.run(main())
