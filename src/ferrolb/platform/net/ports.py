"""Whether a TCP port of a node is open."""

from __future__ import annotations

import asyncio
import socket
import struct
from typing import TYPE_CHECKING, Final

from ferrolb.platform.timeouts import timeout

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

KUBELET_PORT: Final = 10250

_TIMEOUT_S: Final = 0.3

_RESET_AT_CLOSE: Final = struct.pack("ii", 1, 0)


async def is_listening(ip: IPAddress, port: int, *, limit_s: float = _TIMEOUT_S) -> bool | None:
    """Return True if a connection is accepted, False if it is refused, and None otherwise.

    A reset replaces the handshake's last ACK. So the program at that port sees no connection: it
    logs nothing, and its queue does not fill while it is paused.
    """
    family = socket.AF_INET if ip.version == 4 else socket.AF_INET6
    try:
        with socket.socket(family, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as sock:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_AT_CLOSE)
            async with timeout(limit_s):
                await asyncio.get_running_loop().sock_connect(sock, (str(ip), port))
    except ConnectionRefusedError:
        return False
    except OSError:  # includes the time-out
        return None
    return True
