"""Encodes and parses the packets by which two nodes test for a source filter between them.

One node sends a packet from a foreign address, and then asks from its own whether that has arrived.
All of them are TCP resets, which no kernel answers. The source port has the packet's role, and the
sequence number ties the three together.
"""

from __future__ import annotations

import struct
from enum import IntEnum
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.protocols.syn.packets import HEADER_BYTES, Attempt

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

DISCARD_PORT: Final = 9

FOREIGN_SOURCES: Final = {4: ip_address("198.19.255.254"), 6: ip_address("2001:2::fffe")}
"""From the ranges for benchmarks (RFC 2544, RFC 5180), so a fabric learns no client's address."""

_SEGMENT: Final = struct.Struct("!HHI")  # ports, sequence number


class Role(IntEnum):
    """What a packet says."""

    FOREIGN = 7946
    QUESTION = 7947
    ARRIVED = 7948
    MISSED = 7949


class SourceProbe(NamedTuple):
    """One packet of a test."""

    role: Role
    source: IPAddress
    destination: IPAddress
    number: int
    """Of 32 bits."""

    def encode(self) -> bytes:
        """Return the IP packet."""
        ends = self.source.packed, self.destination.packed
        return Attempt(*ends, self.role, DISCARD_PORT, self.number - 1).reset()


def read_source_probe(packet: bytes, version: int) -> SourceProbe | None:
    """Return the probe in an IP packet that carries a TCP reset; None if it is another reset."""
    at = HEADER_BYTES[version]
    size = 4 if version == 4 else 16
    if len(packet) < at + _SEGMENT.size:
        return None
    role, port, number = _SEGMENT.unpack_from(packet, at)
    if port != DISCARD_PORT or role not in Role:
        return None
    source, destination = packet[at - 2 * size : at - size], packet[at - size : at]
    return SourceProbe(Role(role), ip_address(source), ip_address(destination), number)
