"""Socket settings for idle connections whose end reports the crash of this process."""

from __future__ import annotations

import fcntl
import socket
from typing import Final

IDLE_S: Final = 15
"""Idle seconds before a TCP keepalive, which keeps firewalls from forgetting the connection.
Exchanges with MetalLB's speakers end before the first."""

PROBE_S: Final = 3
PROBES: Final = 5
"""After that many unanswered keepalives the connection fails, and is made again."""

HIGH_DESCRIPTOR: Final = 768
"""The least number for a duplicated descriptor: above those of the packet sockets, and below the
smallest usual limit of 1,024."""


def keep_alive(sock: socket.socket) -> None:
    """Have the kernel send keepalives."""
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, IDLE_S)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, PROBE_S)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, PROBES)


def close_first_at_exit(sock: socket.socket) -> int | None:
    """Return a second, high descriptor, to be closed with the socket; None if there is none.

    Linux releases the files of a dead process from the highest descriptor down, and each packet
    socket takes an RCU grace period. Measured behind four of them, the FIN left after 64 ms
    instead of 2 ms. Child processes do not inherit the descriptor: they would hold the FIN back.
    """
    try:
        return fcntl.fcntl(sock.fileno(), fcntl.F_DUPFD_CLOEXEC, HIGH_DESCRIPTOR)
    except OSError:
        return None
