"""The program on the lab's client. It prints a note in JSON for each loss.

Its argument is a column's name. Each line of its input has the name and IP of a new Pod.
It ends with its input.
"""

import asyncio
import itertools
import math
import os
import re
import resource
import socket
import struct
import sys
from collections.abc import Callable, Coroutine
from contextlib import closing, suppress
from functools import partial
from typing import Final

import msgspec

from bench.planned.columns import COLUMNS
from bench.planned.notes import Kind, Note, clock, now
from bench.planned.targets import POD_PORT, PORT, Target, targets_of
from ferrolb.platform.timeouts import timeout

SILENCE_S: Final = 7.0
"""Breaks a connection. TCP has repeated the request five times by then."""
_FIRST_ANSWER_S: Final = 2.5
"""Allows for a repeated SYN."""
_REQUEST_EVERY_S: Final = 0.25
_SESSION_EVERY_S: Final = 0.5
_SESSION_REQUESTS: Final = 4
_LASTING: Final = 10
_PAUSE_S: Final = 1.0
"""Between two requests on a connection."""
_PORTS: Final = range(1024, 65536)
"""Used in turn: a node may refuse a port that it remembers from the last two minutes."""
_NICENESS: Final = -10
"""On a busy machine, the client's own delays shall not count as losses."""

_REQUEST: Final = b"GET / HTTP/1.1\r\nHost: bench\r\n\r\n"
_POD: Final = re.compile(rb'"pod":"([^"]+)"')
_NO_LINGER: Final = struct.pack("ii", 1, 0)


class _Client:
    def __init__(self, tasks: asyncio.TaskGroup) -> None:
        self._tasks = tasks
        self._ports = {"TCP": itertools.cycle(_PORTS), "UDP": itertools.cycle(_PORTS)}

    async def use(self, target: Target) -> None:
        """Start the single requests, short sessions and lasting connections of an address."""
        start = self._tasks.create_task
        talk = partial(self._talk, target)
        start(self._every(_REQUEST_EVERY_S, partial(talk, "TCP", 1)))
        start(self._every(_SESSION_EVERY_S, partial(talk, "TCP", _SESSION_REQUESTS)))
        if target.has_udp:
            start(self._every(_REQUEST_EVERY_S, partial(talk, "UDP", 1)))
        for _ in range(_LASTING):
            start(self._stay_connected(target))
            await asyncio.sleep(_PAUSE_S / _LASTING)

    async def _every(self, period_s: float, act: Callable[[], Coroutine[None, None, None]]) -> None:
        while True:
            self._tasks.create_task(act())
            await asyncio.sleep(period_s)

    async def _stay_connected(self, target: Target) -> None:
        while True:
            await self._talk(target, "TCP", math.inf)
            await asyncio.sleep(_PAUSE_S)

    async def _talk(self, target: Target, transport: str, requests: float) -> None:
        """Send so many requests from a new port, or until one gets no answer."""
        opened = asked = now()
        pod = ""
        with self._open(target, transport) as channel:
            port = channel.getsockname()[1]
            try:
                async with timeout(_FIRST_ANSWER_S):
                    await asyncio.get_running_loop().sock_connect(channel, (target.ip, PORT))
                    pod = await _ask(channel)
                while requests > 1:
                    requests -= 1
                    await asyncio.sleep(_PAUSE_S)
                    asked = now()
                    async with timeout(SILENCE_S):
                        await _ask(channel)
            except (OSError, EOFError) as error:
                kind = Kind.BROKEN if pod else Kind.FAILED
                text = f"{transport} port {port}, opened {clock(opened)}: {error!r}"
                _tell(Note(kind, target.name, text, pod=pod, at=asked))

    def _open(self, target: Target, transport: str) -> socket.socket:
        family = socket.AF_INET if target.family == 4 else socket.AF_INET6
        kind = socket.SOCK_STREAM if transport == "TCP" else socket.SOCK_DGRAM
        channel = socket.socket(family, kind | socket.SOCK_NONBLOCK)
        channel.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)
        while True:
            with suppress(OSError):  # a lasting connection has this port
                channel.bind(("", next(self._ports[transport])))
                return channel


async def _ask(channel: socket.socket) -> str:
    """Return the name of the Pod that answers."""
    loop = asyncio.get_running_loop()
    await loop.sock_sendall(channel, _REQUEST)
    answer = b""
    while not (found := _POD.search(answer)):
        part = await loop.sock_recv(channel, 4096)
        if not part:
            raise EOFError
        answer += part
    return found[1].decode()


async def _await_stop(pod: str, ip: str) -> None:
    """Tell when a Pod closes an idle, direct connection; the API knows only seconds later."""
    reader, writer = await asyncio.open_connection(ip, POD_PORT)
    with closing(writer), suppress(ConnectionResetError):
        await reader.read()
    _tell(Note(Kind.STOP, pod))


def _tell(note: Note) -> None:
    print(msgspec.json.encode(note).decode(), flush=True)


async def _run(targets: list[Target]) -> None:
    async with asyncio.TaskGroup() as tasks:
        client = _Client(tasks)
        for target in targets:
            tasks.create_task(client.use(target))
        lines = asyncio.StreamReader()
        protocol = asyncio.StreamReaderProtocol(lines)
        await asyncio.get_running_loop().connect_read_pipe(lambda: protocol, sys.stdin)
        async for line in lines:
            pod, ip = line.decode().split()
            tasks.create_task(_await_stop(pod, ip))
        sys.exit()


def main() -> None:
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    with suppress(PermissionError):
        os.nice(_NICENESS)
    asyncio.run(_run(targets_of(COLUMNS[sys.argv[1]])))


if __name__ == "__main__":
    main()
