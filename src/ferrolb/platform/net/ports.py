"""Whether a TCP port of a node is open."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.platform.timeouts import timeout

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

KUBELET_PORT: Final = 10250

_TIMEOUT_S: Final = 0.3


async def is_listening(ip: IPAddress, port: int) -> bool | None:
    """Return True if a connection is accepted, False if it is refused, and None otherwise."""
    try:
        async with timeout(_TIMEOUT_S):
            _, writer = await asyncio.open_connection(str(ip), port)
    except ConnectionRefusedError:
        return False
    except OSError:  # includes the time-out
        return None
    writer.close()
    return True
