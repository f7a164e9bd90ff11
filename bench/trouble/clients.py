"""A script that sends HTTP requests until its input ends, and then prints what was lost.

Its arguments are the address, the number of connections to hold, and the new clients' interfaces.
"""

import asyncio
import fcntl
import json
import socket
import struct
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import cycle, repeat
from typing import Final, NamedTuple

CACHED_INTERVAL_S: Final = 0.1
NEW_INTERVAL_S: Final = 0.2
LATE_S: Final = 0.5
"""A later response counts as none. It is less than the second after which ARP and TCP repeat."""
BROKEN_S: Final = 8.0
"""A held connection without a response for so long is broken."""

_GIVE_UP_S: Final = 2.5
"""A late request goes on, so that the speakers see the repeated ARP requests of a real client."""
_HELD_INTERVAL_S: Final = 0.5
_LAST_REQUESTS: Final = 5
"""If most of these fail, the outage has not ended."""
_REQUEST: Final = b"GET / HTTP/1.1\r\nHost: lab\r\nConnection: keep-alive\r\n\r\n"
_SIOCDARP: Final = 0x8953


class _Outage(NamedTuple):
    seconds: float
    lasts: bool


async def _connect(connection: socket.socket, address: str) -> None:
    connection.settimeout(0)
    await asyncio.get_running_loop().sock_connect(connection, (address, 80))


async def _get(connection: socket.socket) -> None:
    loop, response = asyncio.get_running_loop(), b""
    await loop.sock_sendall(connection, _REQUEST)
    while not response.endswith(b"}\n"):
        if not (response := await loop.sock_recv(connection, 4096)):
            raise ConnectionResetError


def _delete_neighbour(connection: socket.socket, address: str, interface: bytes) -> None:
    arpreq = struct.pack("H2x4s44x16s", socket.AF_INET, socket.inet_aton(address), interface)
    with suppress(OSError):  # there is none
        fcntl.ioctl(connection, _SIOCDARP, arpreq)


async def _is_served(address: str, interface: bytes) -> bool:
    """Send one request. With an interface, it neither finds nor leaves a neighbour entry."""
    began = time.monotonic()
    with socket.socket() as connection:
        # a reset, because the rest of an orderly close would send another ARP request
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if interface:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface)
            _delete_neighbour(connection, address, interface)
        try:
            await asyncio.wait_for(_connect(connection, address), _GIVE_UP_S)
            await asyncio.wait_for(_get(connection), _GIVE_UP_S)
            is_served = time.monotonic() - began <= LATE_S
        except OSError:
            is_served = False
    if interface:  # all labs share one neighbour table
        with socket.socket() as control:
            _delete_neighbour(control, address, interface)
    return is_served


async def _outage(
    address: str, interfaces: Iterator[bytes], interval_s: float, end: asyncio.Future[str]
) -> _Outage:
    requests: list[asyncio.Task[bool]] = []
    began = time.monotonic()
    while not end.done():
        requests.append(asyncio.create_task(_is_served(address, next(interfaces))))
        await asyncio.sleep(began + len(requests) * interval_s - time.monotonic())
    served = await asyncio.gather(*requests)
    lasts = served[-_LAST_REQUESTS:].count(False) > _LAST_REQUESTS / 2
    return _Outage(round(served.count(False) * interval_s, 1), lasts)


async def _breaks(connection: socket.socket, delay_s: float, end: asyncio.Future[str]) -> bool:
    await asyncio.sleep(delay_s)
    with connection, suppress(OSError):
        while not end.done():
            await asyncio.wait_for(_get(connection), BROKEN_S)
            await asyncio.sleep(_HELD_INTERVAL_S)
        return False
    return True


async def _main(address: str, count: int, interfaces: Sequence[str]) -> None:
    held = [socket.socket() for _ in range(count)]
    for connection in held:
        await asyncio.wait_for(_connect(connection, address), BROKEN_S)
    sys.stdout.write("ready\n")
    sys.stdout.flush()
    end = asyncio.get_running_loop().run_in_executor(None, sys.stdin.read)
    breaks = (_breaks(one, _HELD_INTERVAL_S * n / count, end) for n, one in enumerate(held))
    new, cached, broken = await asyncio.gather(
        _outage(address, cycle(map(str.encode, interfaces)), NEW_INTERVAL_S, end),
        _outage(address, repeat(b""), CACHED_INTERVAL_S, end),
        asyncio.gather(*breaks),
    )
    json.dump({"new": new, "cached": cached, "broken": sum(broken)}, sys.stdout)


if __name__ == "__main__":
    asyncio.run(_main(sys.argv[1], int(sys.argv[2]), sys.argv[3:]))
