"""Throughput and new connections after an address has moved: `passing.py ADDRESS NODE=POD ...`.

It runs on a lab's client, and has the Pods' ends of the connections too. It opens one connection,
prints its node, and waits for the end of its input; meanwhile the address moves. Then it prints
the figures as JSON. What is compared is measured by turns, so that
a busy machine slows both alike.
"""

import json
import os
import select
import socket
import struct
import sys
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from statistics import median
from typing import Final

from ferrolb.sandbox.lab.network.namespaces import inside
from ferrolb.sandbox.lab.network.topology import plan

PORT: Final = 5201

_ANSWER_S: Final = 5.0
_CHUNK: Final = bytes(1 << 20)
_CHUNKS: Final = 64
"""Of one transfer: short, so that the two of a turn meet the same load."""
_TURNS: Final = 21
_CONNECTS: Final = 5_000
_RESET: Final = struct.pack("ii", 1, 0)
"""SO_LINGER of a socket that leaves no port in TIME_WAIT."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Connection:
    client: socket.socket
    server: socket.socket
    host: str
    handshake_s: float

    def close(self) -> None:
        self.client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET)
        self.client.close()
        self.server.close()


def listen(host: str, address: str) -> socket.socket:
    """Listen in a host of the lab."""
    return inside(host, lambda: socket.create_server((address, PORT)))


def connect(address: str, hosts: Mapping[socket.socket, str]) -> _Connection:
    """Open a connection to one of the listeners, and return both of its ends."""
    client = socket.socket()
    client.settimeout(_ANSWER_S)
    began = time.perf_counter()
    client.connect((address, PORT))
    handshake_s = time.perf_counter() - began
    [listener], _, _ = select.select(list(hosts), [], [], _ANSWER_S)
    server, _ = listener.accept()
    server.settimeout(_ANSWER_S)
    return _Connection(client=client, server=server, host=hosts[listener], handshake_s=handshake_s)


def gbit_per_s(sender: socket.socket, receiver: socket.socket) -> float:
    """Return the speed of one transfer."""

    def receive() -> None:
        left, buffer = _CHUNKS * len(_CHUNK), bytearray(_CHUNK)
        while left:
            if not (count := receiver.recv_into(buffer)):
                raise ConnectionError("the connection has ended")
            left -= count

    with ThreadPoolExecutor(max_workers=1) as pool:
        began, received = time.perf_counter(), pool.submit(receive)
        for _ in range(_CHUNKS):
            sender.sendall(_CHUNK)
        received.result()
    return 8e-9 * _CHUNKS * len(_CHUNK) / (time.perf_counter() - began)


def _throughput(direct: _Connection, passed: _Connection | None) -> dict[str, float]:
    figures = {}
    both = [direct, passed] if passed else [direct]
    for way, order in (("upload", 1), ("download", -1)):
        turns = [
            [gbit_per_s(*(one.client, one.server)[::order]) for one in both] for _ in range(_TURNS)
        ]
        figures[f"{way}_gbit_per_s"] = median(turn[0] for turn in turns)
        if passed:
            figures[f"passed_{way}_share"] = 100 * median(turn[1] / turn[0] for turn in turns)
    return figures


def handshakes(address: str, plain: str, hosts: Mapping[socket.socket, str]) -> dict[str, float]:
    """The kernel makes all of a handshake within `connect`, so no process is waited for."""
    times: dict[str, list[float]] = {address: [], plain: []}
    for _ in range(_CONNECTS):
        for target, found in times.items():
            connection = connect(target, hosts)
            connection.close()
            found.append(connection.handshake_s)
    ours, theirs = median(times[address]), median(times[plain])
    return {"connect_us": 1e6 * ours, "connect_ratio": ours / theirs}


def _is_alive(connection: _Connection) -> bool:
    connection.client.sendall(b".")
    readable, _, _ = select.select([connection.client, connection.server], [], [], _ANSWER_S)
    return readable == [connection.server] and connection.server.recv(1) == b"."


def main(address: str, *pods: str) -> None:
    """Measure, and print."""
    # on one CPU all work on the way counts, and no time depends on where a thread wakes
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    plain = plan(0, ()).rogue
    places = {**dict(one.split("=") for one in pods), plain.name: str(plain.ipv4)}
    hosts = {listen(host, ip): host for host, ip in places.items()}
    before = connect(address, hosts)
    print(before.host, flush=True)
    sys.stdin.read()
    after = connect(address, hosts)
    if after.host == before.host:
        sys.exit(f"the address is still on {after.host}")
    figures = _throughput(after, before if _is_alive(before) else None)
    print(json.dumps(figures | handshakes(address, str(plain.ipv4), hosts)))


if __name__ == "__main__":
    main(*sys.argv[1:])
