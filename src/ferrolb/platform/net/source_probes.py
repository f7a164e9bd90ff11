"""Exchanges the packets of `protocols.syn.sources` with other nodes, past routing and firewall."""

from __future__ import annotations

import asyncio
import socket
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.model import MacAddress
from ferrolb.platform import bpf
from ferrolb.platform.net.syn_probes import ETHER_TYPES
from ferrolb.protocols.syn import DISCARD_PORT, HEADER_BYTES, read_source_probe

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.protocols.syn import SourceProbe

_RECEIVE_BYTES: Final = 64

_MAX_PACKETS: Final = 64
"""The most packets that one wake-up reads from a socket."""


class SourceProbes:
    """A packet socket for each IP version. It needs `NET_RAW`, and a running event loop."""

    def __init__(self, received: Callable[[SourceProbe, str, MacAddress], None]) -> None:
        """`received` gets each probe, the name of its interface, and the sender's MAC address."""
        self._received = received
        self._sockets: dict[int, socket.socket] = {}

    def open(self) -> None:
        """Open the sockets that are missing. If the kernel refuses one, its probes are lost."""
        for version in ETHER_TYPES.keys() - self._sockets.keys():
            with suppress(OSError):
                self._open(version)

    def send(self, probe: SourceProbe, interface: str, mac: MacAddress) -> None:
        """Send a probe to a MAC address. If the kernel refuses, it counts as lost."""
        version = probe.destination.version
        if sock := self._sockets.get(version):
            with suppress(OSError):
                sock.sendto(probe.encode(), (interface, ETHER_TYPES[version], 0, 0, mac))

    def close(self) -> None:
        """Close the sockets."""
        while self._sockets:
            _, sock = self._sockets.popitem()
            asyncio.get_running_loop().remove_reader(sock)
            sock.close()

    def _open(self, version: int) -> None:
        kind = socket.SOCK_DGRAM | socket.SOCK_NONBLOCK
        sock = socket.socket(socket.AF_PACKET, kind, socket.htons(ETHER_TYPES[version]))
        self._sockets[version] = sock
        bpf.attach(sock, bpf.reset_filter(HEADER_BYTES[version], DISCARD_PORT))
        asyncio.get_running_loop().add_reader(sock, self._read, version)

    def _read(self, version: int) -> None:
        with suppress(OSError):
            for _ in range(_MAX_PACKETS):
                packet, (interface, *_, sender) = self._sockets[version].recvfrom(_RECEIVE_BYTES)
                if probe := read_source_probe(packet, version):
                    self._received(probe, interface, MacAddress(sender))
