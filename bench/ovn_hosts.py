"""What the case `ovn` runs on its hosts.

`fill ADDRESS COUNT` gives a node's conntrack so many connections to an address. `ask ADDRESS` sends
ARP requests until its input ends, and prints the slowest reply and the longest time without one.
"""

import gc
import json
import select
import socket
import struct
import sys
import time
from contextlib import suppress
from ipaddress import IPv4Address
from itertools import pairwise
from typing import Final

from ferrolb.platform.net.nfnetlink import answers, attribute, nested, open_netfilter, request

_NEW_CONNECTION: Final = 1 << 8
_CREATE: Final = 0x400
_CONFIRMED_AND_REPLIED: Final = 0x8 | 0x4 | 0x2
_ESTABLISHED: Final = b"\x03"
_AT_ONCE: Final = 500

_SENDERS: Final = IPv4Address("198.18.0.0")
"""RFC 2544. A reply names the request's sender, which so tells which request it answers."""
_PAUSE_S: Final = 0.005
_ARP: Final = 0x0806
_SO_TIMESTAMPNS: Final = 35


def _tuple(kind: int, source: bytes, destination: bytes, *ports: int) -> bytes:
    numbers = (attribute(at, port.to_bytes(2)) for at, port in enumerate(ports, 2))
    return nested(
        kind,
        nested(1, attribute(1, source), attribute(2, destination)),
        nested(2, attribute(1, bytes([socket.IPPROTO_TCP])), *numbers),
    )


def _connection(client: bytes, address: bytes) -> bytes:
    return request(
        _NEW_CONNECTION,
        socket.AF_INET,
        _tuple(1, client, address, 40_000, 80),
        _tuple(2, IPv4Address("10.244.3.10").packed, client, 8080, 40_000),
        attribute(3, _CONFIRMED_AND_REPLIED),
        nested(4, nested(1, attribute(1, _ESTABLISHED))),
        attribute(7, 9999),  # seconds to live
        attribute(18, (9).to_bytes(2)),  # the zone
        flags=_CREATE,
    )


def fill(address: IPv4Address, count: int) -> None:
    """Add established connections, each from another client."""
    with open_netfilter() as sock:
        for first in range(0, count, _AT_ONCE):
            clients = (_SENDERS + at for at in range(first, min(first + _AT_ONCE, count)))
            sock.send(b"".join(_connection(client.packed, address.packed) for client in clients))
            with suppress(BlockingIOError):  # the kernel reports only errors
                list(answers(sock.recv(4096)))


def ask(address: IPv4Address) -> None:
    """Time the replies by the kernel's clock, so that this process may be late."""
    gc.disable()
    sent: list[float] = []
    answered: dict[int, float] = {}
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK) as sock:
        sock.bind(("eth0", _ARP))
        sock.setsockopt(socket.SOL_SOCKET, _SO_TIMESTAMPNS, 1)
        mac = sock.getsockname()[4]
        head = b"\xff" * 6 + mac + struct.pack("!HHHBBH", _ARP, 1, 0x0800, 6, 4, 1) + mac
        sys.stdout.write("asking\n")
        sys.stdout.flush()
        while not select.select([sys.stdin], [], [], _PAUSE_S)[0]:
            frame = head + (_SENDERS + len(sent)).packed + bytes(6) + address.packed
            sent.append(time.clock_gettime(time.CLOCK_REALTIME))
            sock.send(frame)
            with suppress(BlockingIOError):
                while True:
                    frame, [(_, _, stamp)], *_ = sock.recvmsg(64, 64)
                    number = int.from_bytes(frame[38:42]) - int(_SENDERS)
                    if frame[21] == 2 and 0 <= number < len(sent):
                        seconds, nanoseconds = struct.unpack("ll", stamp)
                        answered.setdefault(number, seconds + nanoseconds / 1e9)
    times = sorted([sent[0], *answered.values(), sent[-1]])
    figures = {
        "slowest_s": max(at - sent[number] for number, at in answered.items()),
        "silence_s": max(later - at for at, later in pairwise(times)),
    }
    sys.stdout.write(json.dumps(figures))


if __name__ == "__main__":
    if sys.argv[1] == "fill":
        fill(IPv4Address(sys.argv[2]), int(sys.argv[3]))
    else:
        ask(IPv4Address(sys.argv[2]))
