"""What the client sees."""

import select
import socket
import time
from contextlib import suppress
from ipaddress import ip_address
from itertools import cycle
from typing import Final

from tests.kernel.hosts import DEADLINE_S, inside
from tests.kernel.network import addresses

from ferrolb.model import MacAddress
from ferrolb.sandbox.lab.judging.frames import question, read_frame

_FIRST_S: Final = 3.0
_SECOND_S: Final = 0.3
"""Waits for an answer, and then for another."""

_SENDERS: Final = cycle(range(50, 200))
"""Each request comes from another host: stand-ins would answer a repeated one too."""


def answers(address: str, vlan: int) -> list[tuple[str, str]]:
    """Ask once in a VLAN; return the receiving card and the named MAC address of each answer."""
    number, found = next(_SENDERS), []
    mac = MacAddress(bytes([2, 0, 0, 0, 0xEE, number]))
    ipv4, ipv6 = map(ip_address, addresses(vlan, number))
    request = question(ip_address(address), mac=mac, sender4=ipv4, sender6=ipv6)
    protocol = socket.htons(socket.ETH_P_ALL)
    with inside("client"), socket.socket(socket.AF_PACKET, socket.SOCK_RAW, protocol) as sock:
        sock.sendto(request, (f"eth{vlan}", 0))
        end = time.monotonic() + _FIRST_S
        while select.select([sock], [], [], max(end - time.monotonic(), 0))[0]:
            frame, (card, *_) = sock.recvfrom(128)
            if frame.startswith(mac):
                found += [(card, s.mac.hex(":")) for s in read_frame(frame) if s.kind.is_answer]
                end = time.monotonic() + _SECOND_S
    return found


def connect(address: str, within_s: float = DEADLINE_S) -> socket.socket:
    with inside("client"):
        return socket.create_connection((address, 80), within_s)


def node_behind(connection: socket.socket) -> str:
    connection.sendall(b"?")
    return connection.recv(16).decode()


def serving_node(address: str) -> str | None:
    """Return which node gets a new connection."""
    with suppress(OSError), connect(address, 1.0) as connection:
        return node_behind(connection)
    return None
