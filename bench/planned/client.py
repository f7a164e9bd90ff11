"""The program on the lab's client. It prints a note in JSON for each request that fails.

Its argument is a column's name. It ends with its input.
"""

import asyncio
import itertools
import os
import resource
import socket
import struct
import sys
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from typing import Final

import msgspec

from bench.planned.columns import COLUMNS
from bench.planned.notes import Kind, Note, clock, now
from bench.planned.targets import PORT, targets_of

_PATIENCE_S: Final = 2.5
"""The longest silence during a request. Allows for a repeated SYN."""
_REQUEST_EVERY_S: Final = 0.25
_DOWNLOAD_EVERY_S: Final = 0.5
_KEPT_ALIVE: Final = 10
_PAUSE_S: Final = 2.0
"""Between two requests on a connection."""
NOTICING_S: Final = _PAUSE_S + _PATIENCE_S
"""So long after a fault, the client has used each connection, and given up those that hang."""
_PORTS: Final = range(1024, 65536)
"""Used in turn: a node may refuse a port that it remembers from the last two minutes."""
_NICENESS: Final = -10
"""On a busy machine, the client's own delays shall not count as losses."""

_END: Final = b"end"
"""The last bytes of each answer of `server.go`."""
_NO_LINGER: Final = struct.pack("ii", 1, 0)

_PORTS_IN_TURN: Final = {
    kind: itertools.cycle(_PORTS) for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM)
}


class Client:
    """Uses one address. Each request either gets its whole answer, or is told as lost."""

    def __init__(self, name: str, address: tuple[str, int], tell: Callable[[Note], None]) -> None:
        self._name = name
        self._address = address
        self._tell = tell

    async def request(self) -> None:
        """Send one request on a new connection."""
        with self._channel("new connection") as channel:
            await self._begin(channel)

    async def datagram(self) -> None:
        """Send one request by UDP, from a new port."""
        with self._channel("UDP", socket.SOCK_DGRAM) as channel:
            await self._begin(channel)

    async def download(self) -> None:
        """Fetch a long answer on a new connection."""
        with self._channel("download") as channel:
            await self._begin(channel, b"/download")

    async def keep_alive(self, pause_s: float = _PAUSE_S) -> bool:
        """Use one connection; return True if the server closed it between two requests."""
        with self._channel("keep-alive") as channel:
            await self._begin(channel)
            while True:
                await asyncio.sleep(pause_s)
                if not await _ask(channel, b"/"):
                    return True
        return False

    async def _begin(self, channel: socket.socket, path: bytes = b"/") -> None:
        async with asyncio.timeout(_PATIENCE_S):
            await asyncio.get_running_loop().sock_connect(channel, self._address)
        if not await _ask(channel, path):
            raise EOFError

    @contextmanager
    def _channel(self, use: str, kind: int = socket.SOCK_STREAM) -> Iterator[socket.socket]:
        """Yield a socket with a new port. An error on it ends the block, and is one loss."""
        family = socket.AF_INET6 if ":" in self._address[0] else socket.AF_INET
        opened = now()
        with socket.socket(family, kind | socket.SOCK_NONBLOCK) as channel:
            channel.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)
            for port in _PORTS_IN_TURN[kind]:
                with suppress(OSError):  # a kept-alive connection has this port
                    channel.bind(("", port))
                    break
            try:
                yield channel
            except (OSError, EOFError) as error:
                text = f"{use}, port {port}, opened {clock(opened)}: {error!r}"
                self._tell(Note(Kind.LOST, self._name, text))


async def _ask(channel: socket.socket, path: bytes) -> bool:
    """Read a whole answer; return False if the server has closed in good order instead."""
    loop = asyncio.get_running_loop()
    await loop.sock_sendall(channel, b"GET %s HTTP/1.1\r\nHost: bench\r\n\r\n" % path)
    tail = b""
    while tail != _END:
        async with asyncio.timeout(_PATIENCE_S):
            part = await loop.sock_recv(channel, 65536)
        if not part:
            if tail:
                raise EOFError
            return False
        tail = (tail + part)[-len(_END) :]
    return True


def _print(note: Note) -> None:
    print(msgspec.json.encode(note).decode(), flush=True)


async def _run(column: str) -> None:
    async def every(period_s: float, act: Callable[[], Coroutine[None, None, None]]) -> None:
        while True:
            tasks.create_task(act())
            await asyncio.sleep(period_s)

    async def stay_connected(client: Client, *, after_s: float) -> None:
        await asyncio.sleep(after_s)
        while True:
            if not await client.keep_alive():
                await asyncio.sleep(_PAUSE_S)

    async with asyncio.TaskGroup() as tasks:
        start = tasks.create_task
        for target in targets_of(COLUMNS[column]):
            client = Client(target.name, (target.ip, PORT), _print)
            start(every(_REQUEST_EVERY_S, client.request))
            start(every(_DOWNLOAD_EVERY_S, client.download))
            if target.has_udp:
                start(every(_REQUEST_EVERY_S, client.datagram))
            for turn in range(_KEPT_ALIVE):
                start(stay_connected(client, after_s=turn * _PAUSE_S / _KEPT_ALIVE))
        await asyncio.to_thread(sys.stdin.read)
        sys.exit()


def main() -> None:
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    with suppress(PermissionError):
        os.nice(_NICENESS)
    asyncio.run(_run(sys.argv[1]))


if __name__ == "__main__":
    main()
