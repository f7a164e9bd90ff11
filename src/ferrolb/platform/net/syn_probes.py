"""Sends SYNs to the MAC address of another node, and resets those that are accepted."""

from __future__ import annotations

import asyncio
import os
import socket
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.platform import bpf
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.syn import HEADER_BYTES, Attempt, Reply, read_acceptance

if TYPE_CHECKING:
    from ferrolb.decisions.forwarding import Syn
    from ferrolb.model import IPAddress

_ETH_P_IP: Final = 0x0800
_IP_MINTTL: Final = 21
_IPV6_MINHOPCOUNT: Final = 73
_MAXTTL: Final = 255
_RECEIVE_BYTES: Final = 64

ETHER_TYPES: Final = {4: _ETH_P_IP, 6: bpf.ETH_P_IPV6}
_MIN_TTL: Final = {4: (socket.IPPROTO_IP, _IP_MINTTL), 6: (socket.IPPROTO_IPV6, _IPV6_MINHOPCOUNT)}
"""Used instead of a BPF filter, which on a TCP socket can need `NET_ADMIN`."""

_MAX_REPLIES: Final = 256
"""The most packets that one call reads from a socket."""


class SynProbes:
    """Sends probes in rounds. It needs `NET_RAW`, and opens a socket with its first probe."""

    def __init__(self) -> None:
        self._tag = int.from_bytes(os.urandom(2))  # begins each sequence number
        self._sockets: dict[int, socket.socket] = {}
        self._ports: dict[tuple[IPAddress, int], socket.socket] = {}
        self._counts: Counter[IPAddress] = Counter()
        self._sent: dict[Attempt, tuple[int, Syn]] = {}
        self._replies: dict[int, Reply] = {}
        self._logged: set[int | None] = set()

    def send(self, number: int, syn: Syn) -> None:
        """Send a probe under this number. If the kernel refuses, it counts as lost."""
        sequence = self._tag << 16 | int.from_bytes(os.urandom(2)) >> 1
        try:
            attempt = Attempt(syn.source.packed, syn.ip.packed, self._port(syn), syn.port, sequence)
            self._sent[attempt] = number, syn
            self._write(attempt.syn(), syn)
        except OSError as error:
            if error.errno not in self._logged:
                self._logged.add(error.errno)
                get_logger().info("cannot send a probe", interface=syn.interface, error=str(error))

    def end_round(self) -> dict[int, Reply]:
        """Return the replies that have arrived, by the number of their probe."""
        for version in self._sockets if self._sent else ():
            self._read(version)
        while self._ports:
            self._ports.popitem()[1].close()
        self._sent.clear()
        self._counts.clear()
        replies = self._replies
        self._replies = {}
        return replies

    def close(self) -> None:
        """Close the sockets."""
        self.end_round()
        for sock in self._sockets.values():
            asyncio.get_running_loop().remove_reader(sock)
            sock.close()

    def _port(self, syn: Syn) -> int:
        """Return a new source port for an address, since conntrack ties a used one to one Pod.

        A socket listens there, and drops the SYN-ACK for its TTL. Otherwise the kernel would answer
        with a reset of its own, and ask for the Service's address like a client.
        """
        self._counts[syn.ip] += 1
        if (key := (syn.source, self._counts[syn.ip])) not in self._ports:
            family = socket.AF_INET if syn.ip.version == 4 else socket.AF_INET6
            sock = self._ports[key] = socket.socket(family)
            sock.setsockopt(*_MIN_TTL[syn.ip.version], _MAXTTL)
            sock.bind((str(syn.source), 0))
            sock.listen(0)
        return int(self._ports[key].getsockname()[1])

    def _write(self, packet: bytes, syn: Syn) -> None:
        version = syn.ip.version
        sock = self._sockets.get(version) or self._open(version)
        sock.sendto(packet, (syn.interface, ETHER_TYPES[version], 0, 0, syn.mac))

    def _read(self, version: int) -> None:
        with suppress(OSError):
            for _ in range(_MAX_REPLIES):
                packet, (*_, sender) = self._sockets[version].recvfrom(_RECEIVE_BYTES)
                if (attempt := read_acceptance(packet, version)) and attempt in self._sent:
                    number, syn = self._sent.pop(attempt)
                    self._replies[number] = Reply.PASSED if sender == syn.mac else Reply.ELSEWHERE
                    self._write(attempt.reset(), syn)

    def _open(self, version: int) -> socket.socket:
        kind = socket.SOCK_DGRAM | socket.SOCK_NONBLOCK
        sock = socket.socket(socket.AF_PACKET, kind, socket.htons(ETHER_TYPES[version]))
        self._sockets[version] = sock
        bpf.attach(sock, bpf.syn_ack_filter(HEADER_BYTES[version], self._tag))
        asyncio.get_running_loop().add_reader(sock, self._read, version)
        return sock
