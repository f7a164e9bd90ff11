"""Waits for the `ferrolb vip` that this one replaces on its node.

The kubelet starts a static Pod with a new name at once, and ends the old one up to 20 s later. A
program that exited meanwhile would restart only after a back-off, in which the address expires.
"""

from __future__ import annotations

import asyncio
import errno
import socket
from typing import TYPE_CHECKING, Final

from ferrolb.platform.clock import now
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from ferrolb.model import IPAddress
    from ferrolb.vip.options import VipOptions

POLL_S: Final = 0.2
"""Seconds between two looks at the ports; the kernel has no event for a port that becomes free."""


async def wait_for_ports(options: VipOptions, node_address: IPAddress) -> None:
    """Return when the ports of the pages and the gossip are free, or `port_wait_s` has passed."""
    sockets = (options.listen, (str(node_address), options.gossip_port))
    deadline = now() + options.port_wait_s
    logged: list[int] = []
    while now() < deadline and (used := [port for host, port in sockets if _is_used(host, port)]):
        if used != logged:
            get_logger().info("waiting for ports that are in use", ports=used)
            logged = used
        await asyncio.sleep(POLL_S)


def _is_used(host: str, port: int) -> bool:
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind((host, port))
    except OSError as error:
        return error.errno == errno.EADDRINUSE  # the start reports other errors
    return False
