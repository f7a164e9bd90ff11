"""A router on loopback that takes BGP sessions, as badly as a test wants."""

import asyncio
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from ipaddress import IPv6Address

from tests.support.bgp_table import message

from ferrolb.protocols.bgp import MessageType, PathAttributes, SessionTerms
from ferrolb.protocols.bgp.framing import Framer
from ferrolb.protocols.bgp.update import decode_update

LOOPBACK = IPv6Address("::1")
"""Of IPv4, the loopback address is no next hop that a router takes."""
DEADLINE_S = 20.0
"""For anything to happen; only a broken session comes near it."""

_OPEN = "04 fc00 0000 0a000002 0e 020c 0104 00020001 4104 0000fc00"
HELLO = message(1, bytes.fromhex(_OPEN)) + message(4)
"""OPEN without a hold time, and the KEEPALIVE that confirms ours."""


@dataclass
class Router:
    """Takes one connection at a time, says hello, and reads on request."""

    port: int = 0
    connections: int = 0
    received: int = 0
    """Bytes."""
    table: dict[bytes, PathAttributes | None] = field(default_factory=dict)
    is_reading: asyncio.Event = field(default_factory=asyncio.Event)
    hello: bytes = HELLO
    opens: list[bytes] = field(default_factory=list)
    notifications: list[bytes] = field(default_factory=list)
    may_close: asyncio.Event = field(default_factory=asyncio.Event)
    open: int = 0
    most_open: int = 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        self.open += 1
        self.most_open = max(self.open, self.most_open)
        self.table.clear()
        writer.write(self.hello)
        await self.is_reading.wait()
        with suppress(ConnectionResetError):  # from a session that is cancelled with unread bytes
            await self._read(reader)
        await self.may_close.wait()
        self.open -= 1
        writer.close()

    async def _read(self, reader: asyncio.StreamReader) -> None:
        framer = Framer()
        while data := await reader.read(65536):
            self.received += len(data)
            for kind, body in framer.feed(data):
                if kind is MessageType.UPDATE:
                    self._apply(body)
                elif kind is MessageType.OPEN:
                    self.opens.append(body)
                elif kind is MessageType.NOTIFICATION:
                    self.notifications.append(body)

    def _apply(self, body: bytes) -> None:
        update = decode_update(body, SessionTerms(is_internal=False))
        for prefixes in update.withdrawn.values():
            for prefix in prefixes:
                del self.table[prefix]
        for prefixes in update.announced.values():
            self.table.update(dict.fromkeys(prefixes, update.attributes))


@asynccontextmanager
async def router(*, is_reading: bool = True, hello: bytes = HELLO) -> AsyncIterator[Router]:
    """Run a router with a small receive buffer, as a peer that does not read fills it."""
    listener = socket.socket(socket.AF_INET6)
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    listener.bind((str(LOOPBACK), 0))
    one = Router(port=listener.getsockname()[1], hello=hello)
    if is_reading:
        one.is_reading.set()
    one.may_close.set()
    server = await asyncio.start_server(one.serve, sock=listener, limit=4096)
    try:
        yield one
    finally:
        one.is_reading.set()
        server.close()


async def until(condition: Callable[[], object]) -> None:
    """Wait for something that other tasks bring about."""
    async with asyncio.timeout(DEADLINE_S):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.01)
