"""A client that holds TCP connections to a lab's Pods open, and counts those that break.

As a script with the arguments ADDRESS, COUNT and SECONDS, it runs in the client's namespace until
its input ends. Each connection repeats a request. One more is a download: it has so many requests
outstanding that its answers flow all the time.
"""

from __future__ import annotations

import asyncio
import contextlib
import resource
import subprocess
import sys
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.errors import LabError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import IPAddress
    from ferrolb.sandbox.lab.client import Lab

ANSWER_S: Final = 8.0
"""A connection without an answer for so long is broken."""
MIN_PAUSE_S: Final = 0.05
MAX_RATE: Final = 500
"""Requests a second of all connections together."""

_REQUEST: Final = b"GET / HTTP/1.1\r\nHost: lab\r\nConnection: keep-alive\r\n\r\n"
_END_OF_ANSWER: Final = b"}\n"
_DOWNLOAD_WINDOW: Final = 20
_OPENED_AT_ONCE: Final = 50


@dataclass(slots=True)
class Held:
    """What became of the connections; known when they have been closed."""

    count: int
    """With the download."""
    broken: int = 0
    longest_pause_s: float = 0.0
    """The longest wait for an answer among the others, without the download: each of its rounds
    waits 40 ms for a delayed acknowledgement."""


@contextlib.contextmanager
def holding(
    lab: Lab, ip: IPAddress | str, count: int, *, host: str = "client", answer_s: float = ANSWER_S
) -> Iterator[Held]:
    """Hold connections to port 80 of an address while the block runs.

    Raises:
        LabError: they cannot be opened.
    """
    argv = lab.enter_argv(
        host, [sys.executable, "-P", __file__, str(ip), str(count - 1), str(answer_s)]
    )
    held, pipe = Held(count), subprocess.PIPE
    with subprocess.Popen(argv, stdin=pipe, stdout=pipe, stderr=pipe, text=True) as client:
        try:
            if client.stdout is None or not client.stdout.readline():
                error = client.communicate()[1].strip().rpartition("\n")[2]
                raise LabError(f"the client cannot connect to {ip}: {error}")
            yield held
        finally:
            printed = "" if client.returncode is not None else client.communicate()[0]
    broken, pause = printed.split()
    held.broken, held.longest_pause_s = int(broken), float(pause)


type _Stream = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def _ask(stream: _Stream, requests: int = 1, *, answer_s: float = ANSWER_S) -> None:
    reader, writer = stream
    async with asyncio.timeout(answer_s):
        writer.write(requests * _REQUEST)
        for _ in range(requests):
            await reader.readuntil(_END_OF_ANSWER)


async def _open(address: str, turn: asyncio.Semaphore) -> _Stream:
    async with turn, asyncio.timeout(ANSWER_S):
        stream = await asyncio.open_connection(address, 80)
        await _ask(stream)
    return stream


async def _talk(
    stream: _Stream,
    end: asyncio.Future[str],
    *,
    delay_s: float,
    pause_s: float,
    answer_s: float,
    requests: int = 1,
) -> float | None:
    """Return the longest wait; None if the connection broke. Its last request follows the end."""
    longest, is_last = 0.0, False
    await asyncio.sleep(delay_s)
    try:
        while not is_last:
            is_last, began = end.done(), time.monotonic()
            await _ask(stream, requests, answer_s=answer_s)
            longest = max(longest, time.monotonic() - began)
            await asyncio.sleep(0 if is_last else pause_s)
    except OSError, EOFError:
        return None
    return longest


async def _main(address: str, count: int, answer_s: float) -> None:
    turn = asyncio.Semaphore(_OPENED_AT_ONCE)
    download, *others = await asyncio.gather(*(_open(address, turn) for _ in range(count + 1)))
    sys.stdout.write("open\n")
    sys.stdout.flush()
    end = asyncio.get_running_loop().run_in_executor(None, sys.stdin.read)
    pause_s = max(MIN_PAUSE_S, count / MAX_RATE)
    waits = await asyncio.gather(
        _talk(download, end, delay_s=0, pause_s=0.01, answer_s=answer_s, requests=_DOWNLOAD_WINDOW),
        *(
            _talk(
                connection,
                end,
                delay_s=pause_s * number / count,
                pause_s=pause_s,
                answer_s=answer_s,
            )
            for number, connection in enumerate(others)
        ),
    )
    longest = max(filter(None, waits[1:]), default=0)
    sys.stdout.write(f"{waits.count(None)} {longest:.3f}\n")


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    asyncio.run(_main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3])))
