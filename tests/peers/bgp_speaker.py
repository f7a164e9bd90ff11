"""A node that runs FerroLB's BGP sessions.

Commands come on standard input, JSON lines go to standard output. The first argument is a JSON list
of sessions, each with the fields of `Options`; the second one is a port to listen on, 0: none.
"""

import asyncio
import json
import random
import sys
from dataclasses import dataclass, field
from ipaddress import IPv4Address, ip_address, ip_network
from typing import Any

from ferrolb.model import Community
from ferrolb.platform.net import BgpEndpoint, BgpListener, BgpNews, BgpSession
from ferrolb.protocols.bgp import (
    RESTART_TIME_S,
    AddressFamily,
    PathAttributes,
    Peer,
    PeerSettings,
    SessionUp,
)
from ferrolb.speaker.bgp.record import cause_of


@dataclass(kw_only=True)
class Options:
    """One session."""

    address: str
    port: int = 179
    asn: int = 64513
    peer_asn: int = 64512
    families: list[int] = field(default_factory=lambda: [4])
    hold_time_s: int = 9
    restart_time_s: int = 0
    """0: no graceful restart."""
    beside: list[str] = field(default_factory=list)
    """Other addresses of the interface."""
    endpoint: dict[str, Any] = field(default_factory=dict)
    """More fields of `BgpEndpoint`."""


def say(**fields: Any) -> None:
    sys.stdout.write(json.dumps(fields) + "\n")
    sys.stdout.flush()


def session_of(options: Options) -> BgpSession:
    settings = PeerSettings(
        asn=options.asn,
        peer_asn=options.peer_asn,
        router_id=IPv4Address("10.99.0.3"),
        families=frozenset(f for f in AddressFamily if f.version in options.families),
        hold_time_s=options.hold_time_s,
        connect_time_s=1,
        is_graceful_restart=bool(options.restart_time_s),
        restart_time_s=options.restart_time_s or RESTART_TIME_S,
    )

    def tell(news: BgpNews) -> None:
        match news:
            case SessionUp(session):
                families = sorted(family.version for family in session.next_hops)
                say(event="up", peer=options.address, families=families)
            case _:
                say(event="failed", peer=options.address, cause=cause_of(news, asn=options.asn))

    more = dict(options.endpoint)
    if "source_address" in more:
        more["source_address"] = ip_address(more["source_address"])
    endpoint = BgpEndpoint(address=ip_address(options.address), port=options.port, **more)
    beside = [ip_address(one) for one in options.beside]
    peer = Peer(settings, jitter=lambda: random.uniform(0.75, 1.0))
    return BgpSession(peer, endpoint, on_news=tell, addresses_beside=lambda _: beside)


def obey(sessions: list[BgpSession], command: str, words: list[str]) -> None:
    for session in sessions:
        routes = session.peer.routes
        match command:
            case "announce":
                communities = frozenset(
                    Community((int(a) << 16) + int(b)) for a, b in (w.split(":") for w in words[1:])
                )
                routes.announce(ip_network(words[0]), PathAttributes(communities=communities))
            case "fill":
                first, attributes = ip_network(words[0]), PathAttributes()
                for at in range(int(words[1])):
                    address = int(first.network_address) + at
                    routes.announce(type(first)((address, first.prefixlen)), attributes)
            case "withdraw":
                routes.withdraw(ip_network(words[0]))
            case "drain":
                routes.set_draining(is_draining=True)
            case "suspend":
                session.suspend()
            case "stop":
                session.stop(" ".join(words))
        session.wake()


async def main() -> None:
    reader = asyncio.StreamReader()
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    options = [Options(**one) for one in json.loads(sys.argv[1])]
    sessions = [session_of(one) for one in options]
    addresses = [ip_address(one.address) for one in options]
    passwords = [one.endpoint.get("password", "") for one in options]
    async with asyncio.TaskGroup() as tasks:
        running = [tasks.create_task(session.run()) for session in sessions]
        if port := int(sys.argv[2]):
            listener = BgpListener(port, find=dict(zip(addresses, sessions, strict=True)).get)
            listener.set_passwords(dict(zip(addresses, passwords, strict=True)))
            running.append(tasks.create_task(listener.run()))
        while line := (await reader.readline()).decode().split():
            obey(sessions, line[0], line[1:])
            if line[0] == "stop":
                await asyncio.gather(*running[: len(sessions)])
                say(event="stopped")
                break
        for task in running:
            task.cancel()


asyncio.run(main())
