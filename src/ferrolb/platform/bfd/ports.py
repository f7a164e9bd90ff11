"""Binds BFD's UDP ports, unless another BFD daemon, such as FRR's, needs them to restart."""

from __future__ import annotations

import errno
import time
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.platform.bfd.sockets import open_listener
from ferrolb.protocols.bfd import RESERVED_S, PortHistory

if TYPE_CHECKING:
    import socket

    from ferrolb.model import IPAddress
    from ferrolb.platform.bfd.sockets import Route

MAX_SOCKETS: Final = 100_000
"""The most lines read from a UDP table in `/proc/net`; further sockets are missed."""

_TABLES: Final = {4: ("udp", "udp6"), 6: ("udp6",)}
"""The socket tables in `/proc/net`, by IP version. An IPv6 socket can hold the IPv4 port too."""


class ListenAddress(NamedTuple):
    """The local address, interface and UDP port that a BFD listener is bound to."""

    local: IPAddress
    device_index: int
    number: int


class Ports:
    """Opens BFD's listening UDP sockets, and remembers which ports other programs have used."""

    def __init__(self) -> None:
        self.history: PortHistory[ListenAddress] = PortHistory()

    def open(self, route: Route, number: int) -> socket.socket:
        """Return a socket that listens on a BFD UDP port, unless another BFD daemon needs the port.

        If another program recently held a BFD port that is now free, it may be a daemon such as
        FRR's that is restarting. No port is bound then, because it needs all of BFD's ports to
        start.

        Raises:
            OSError: EADDRINUSE if another program has the port, or the port is left free for one.
        """
        port = ListenAddress(route.local, route.device_index, number)
        now = time.monotonic()
        reserved = self.history.reserved(now=now)
        for version, other in sorted({(held.local.version, held.number) for held in reserved}):
            if not _has_socket(version, other):
                raise _reserved_port_error(other)
        try:
            udp = open_listener(route, number)
        except OSError as error:
            if error.errno == errno.EADDRINUSE:
                self.history.on_held(port, now=now)
            raise
        if port in reserved:  # the socket in the table has another address or device
            udp.close()
            raise _reserved_port_error(number)
        return udp


def _reserved_port_error(number: int) -> OSError:
    text = (
        f"UDP port {number} was in use by another program, and stays free for "
        f"{RESERVED_S / 60:.0f} minutes in case that is restarting"
    )
    return OSError(errno.EADDRINUSE, text)


def _has_socket(version: int, number: int) -> bool:
    """Return whether a UDP socket may have this port. Trying to bind it could disturb its owner."""
    ending = f":{number:04X}"
    try:
        for name in _TABLES[version]:
            with Path("/proc/net", name).open(encoding="ascii") as table:
                if any(row.split()[1].endswith(ending) for row in islice(table, 1, MAX_SOCKETS)):
                    return True
    except OSError:
        return True
    return False
