"""The echo function: packets to ourselves that the peer forwards (RFC 5880 section 6.4)."""

from __future__ import annotations

import struct
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bfd.constants import ECHO_PORT, TTL

if TYPE_CHECKING:
    from ferrolb.model import IPAddress

_UDP: Final = 17
_CS6: Final = 0xC0

_IPV4_VERSION_IHL: Final = 0x45
_IPV4_HEADER_BYTES: Final = 20
_DATAGRAM_BYTES: Final = 12
"""The UDP header and a discriminator."""


class Echo:
    """Schedules BFD echo packets, and detects their loss.

    It counts unanswered packets instead of elapsed time, so a pause of this process is not taken
    for loss. It reports no loss until a first packet has returned: many routers offer echo and then
    filter it, and their sessions would otherwise keep failing.
    """

    def __init__(self) -> None:
        self.interval_us = 0
        """The interval between echo packets; 0: none are sent."""
        self.is_answered = False
        self.due_at = inf
        self._unanswered = 0

    def set_interval(self, interval_us: int, *, now: float) -> None:
        """Set the interval between BFD echo packets; 0 stops them."""
        if interval_us != self.interval_us:
            self.interval_us = interval_us
            self.due_at = now if interval_us else inf
            self.is_answered = False
            self._unanswered = 0

    def on_sent(self, *, jitter: float, now: float) -> None:
        """Count a sent echo packet as unanswered, and schedule the next."""
        self._unanswered += 1
        self.due_at = now + self.interval_us / 1e6 * jitter

    def on_returned(self) -> None:
        """Record that a packet has come back."""
        self.is_answered = bool(self.interval_us)
        self._unanswered = 0

    def has_lost(self, count: int) -> bool:
        """Return whether the last `count` BFD echo packets are missing.

        It is False until a first packet has come back.
        """
        return self.is_answered and self._unanswered >= count


def encode_echo(address: IPAddress, discriminator: int) -> bytes:
    """Return an IP packet from and to `address`; the kernel fills in the IPv4 header's checksum."""
    addresses = 2 * address.packed
    size = _DATAGRAM_BYTES
    head = struct.pack("!HHH", ECHO_PORT, ECHO_PORT, size)
    payload = discriminator.to_bytes(4)
    # 65536 is 1 modulo 65535, so the words can be summed as one number (RFC 1071)
    checksum = 0xFFFF - (int.from_bytes(addresses + head + payload) + _UDP + size) % 0xFFFF
    if address.version == 4:
        header = struct.pack(
            "!BBH4xBB2x", _IPV4_VERSION_IHL, _CS6, _IPV4_HEADER_BYTES + size, TTL, _UDP
        )
    else:
        header = struct.pack("!IHBB", 6 << 28 | _CS6 << 20, size, _UDP, TTL)
    return header + addresses + head + checksum.to_bytes(2) + payload
