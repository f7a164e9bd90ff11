"""Whether a TCP port of a node is open."""

from __future__ import annotations

import asyncio
import socket
import struct
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

KUBELET_PORT: Final = 10250

_TIMEOUT_S: Final = 0.3

_RESET_AT_CLOSE: Final = struct.pack("ii", 1, 0)

_RECVERR: Final = {
    socket.AF_INET: (socket.IPPROTO_IP, socket.IP_RECVERR),
    socket.AF_INET6: (socket.IPPROTO_IPV6, socket.IPV6_RECVERR),
}
"""The option that makes a socket keep the ICMP errors that it gets."""


async def is_listening(
    ip: IPAddress, port: int, *, limit_s: float = _TIMEOUT_S, needs_reset: bool = False
) -> bool | None:
    """Return True if a connection is accepted, False if it is refused, and None otherwise.

    A kernel refuses by a reset, and most firewalls by an ICMP error. With `needs_reset`, only the
    former counts. Linux before 5.8 does not tell them apart.

    A reset replaces the handshake's last ACK. So the program at that port sees no connection: it
    logs nothing, and its queue does not fill while it is paused.
    """
    family = socket.AF_INET if ip.version == 4 else socket.AF_INET6
    try:
        with socket.socket(family, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as sock:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_AT_CLOSE)
            if needs_reset:
                sock.setsockopt(*_RECVERR[family], 1)
            try:
                async with asyncio.timeout(limit_s):
                    await asyncio.get_running_loop().sock_connect(sock, (str(ip), port))
            except ConnectionRefusedError:
                return None if needs_reset and _has_icmp_error(sock) else False
    except OSError:  # includes the time-out
        return None
    return True


def _has_icmp_error(sock: socket.socket) -> bool:
    try:
        sock.recv(1, socket.MSG_ERRQUEUE)
    except BlockingIOError:
        return False
    return True
