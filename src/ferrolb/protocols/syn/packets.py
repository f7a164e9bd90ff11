"""Encodes a SYN and its reset as IP packets, and reads the SYN-ACK between them."""

from __future__ import annotations

import struct
from enum import Enum, auto
from typing import Final, NamedTuple

HEADER_BYTES: Final = {4: 20, 6: 40}
"""The size of an IP header by version, without options or extension headers."""

_HOPS: Final = 16
"""A node without the proxy's rules and its router may send a SYN back and forth so many times."""

_TCP: Final = 6
_SYN: Final = 0x02
_RST: Final = 0x04
_ACK: Final = 0x10
_DONT_FRAGMENT: Final = 0x4000
_MSS: Final = struct.pack("!BBH", 2, 4, 1220)
"""Some firewalls drop a SYN without this option."""

_IPV4: Final = struct.Struct("!BxH2xHBBH")  # version, length, flags, TTL, protocol, checksum
_IPV6: Final = struct.Struct("!B3xHBB")  # version, length, next header, hop limit
_SEGMENT: Final = struct.Struct("!HHIIBBHH2x")  # ports, numbers, size, flags, window, checksum
_IPV4_VERSION_IHL: Final = 0x45
_IPV6_VERSION_BYTE: Final = 0x60
_WINDOW: Final = 1024


class Attempt(NamedTuple):
    """An attempt to connect. The addresses are packed."""

    source: bytes
    destination: bytes
    source_port: int
    port: int
    sequence: int

    def syn(self) -> bytes:
        """Return the packet that opens it."""
        return self._packet(self.sequence, _SYN, _MSS)

    def reset(self) -> bytes:
        """Return the packet that ends it, before the application learns of it."""
        return self._packet(self.sequence + 1, _RST, b"")

    def _packet(self, sequence: int, flags: int, options: bytes) -> bytes:
        ends = self.source + self.destination
        size = _SEGMENT.size + len(options)
        tcp = (self.source_port, self.port, sequence, 0, size // 4 << 4, flags, _WINDOW)
        covered = ends + struct.pack("!HH", _TCP, size) + _SEGMENT.pack(*tcp, 0) + options
        segment = _SEGMENT.pack(*tcp, _checksum(covered)) + options
        if len(self.source) == 16:
            return _IPV6.pack(_IPV6_VERSION_BYTE, size, _TCP, _HOPS) + ends + segment
        ip = (_IPV4_VERSION_IHL, HEADER_BYTES[4] + size, _DONT_FRAGMENT, _HOPS, _TCP)
        return _IPV4.pack(*ip, _checksum(_IPV4.pack(*ip, 0) + ends)) + ends + segment


def read_acceptance(packet: bytes, version: int) -> Attempt | None:
    """Return the attempt that an IP packet accepts; None if it is no SYN-ACK."""
    at = HEADER_BYTES[version]
    size = 4 if version == 4 else 16
    if len(packet) < at + _SEGMENT.size:
        return None
    port, source_port, _, acknowledged, _, flags, *_ = _SEGMENT.unpack_from(packet, at)
    if flags & (_SYN | _RST | _ACK) != _SYN | _ACK:
        return None
    sender, receiver = packet[at - 2 * size : at - size], packet[at - size : at]
    return Attempt(receiver, sender, source_port, port, acknowledged - 1)


def _checksum(data: bytes) -> int:
    return -int.from_bytes(data) % 0xFFFF  # RFC 1071: 65536 is 1 modulo 65535


class Reply(Enum):
    """What a probe has got in time."""

    NONE = auto()
    PASSED = auto()
    ELSEWHERE = auto()
    """A SYN-ACK from another MAC address than the SYN went to."""
