"""The TCP segments that make a client answer, and when each is sent."""

from __future__ import annotations

import struct
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.model.deadlines import DueQueue

if TYPE_CHECKING:
    from collections.abc import Iterable

BATCH: Final = 100
BATCH_S: Final = 0.05
"""The pause after a `BATCH` of tickles. It limits them to 2,000 a second."""

MAX_QUEUED: Final = 16_384
"""The most connections that wait for a tickle; further ones get none."""

_SYN: Final = 0x02
_ACK: Final = 0x10
_ROUNDS: Final = ((0.0, _ACK), (1.0, _SYN | _ACK), (3.0, _SYN | _ACK))
"""For each tickle of a connection, the seconds since the one before, and its TCP flags.

Every TCP answers a bare ACK outside its window (RFC 9293 section 3.10.7.4), but a stateful firewall
drops it. Linux's connection tracking passes a SYN-ACK instead, which gets a challenge ACK (RFC 5961
section 4.2). The later rounds also cover loss, and a router that learns of the move late.
"""

_TCP: Final = 6
_HEADER: Final = struct.Struct("!HH8xBBHH2x")  # ports, length, flags, window, checksum
_WINDOW: Final = 1024


class Connection(NamedTuple):
    """A TCP connection. The addresses stay packed, since thousands are handled each second."""

    local: bytes
    local_port: int
    remote: bytes
    remote_port: int


class Tickle(NamedTuple):
    """A TCP segment without data, and with zero as sequence and acknowledgement number."""

    connection: Connection
    flags: int

    def encode(self) -> bytes:
        """Return the segment, without an IP header."""
        local, local_port, remote, remote_port = self.connection
        fields = (local_port, remote_port, _HEADER.size // 4 << 4, self.flags, _WINDOW)
        # 65536 is 1 modulo 65535, so the words can be summed as one number (RFC 1071)
        total = int.from_bytes(local + remote + _HEADER.pack(*fields, 0)) + _TCP + _HEADER.size
        return _HEADER.pack(*fields, -total % 0xFFFF)


class TickleQueue:
    """Paces the tickles of connections. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._rounds: dict[Connection, int] = {}
        self._due: DueQueue[Connection] = DueQueue()
        self._rests_until = -inf

    def add(self, connections: Iterable[Connection], *, now: float) -> None:
        """Begin to tickle these connections; one that is queued already keeps its place."""
        for connection in connections:
            if connection not in self._rounds and len(self._rounds) < MAX_QUEUED:
                self._rounds[connection] = 0
                self._due.set(connection, now)

    def next_deadline(self) -> float | None:
        """Return when `tickles_to_send` has more; None if no connection is queued."""
        due = self._due.next_due()
        return None if due is None else max(due, self._rests_until)

    def tickles_to_send(self, *, now: float) -> list[Tickle]:
        """Return, once, the tickles that are due."""
        tickles: list[Tickle] = []
        while now >= self._rests_until and len(tickles) < BATCH and (due := self._due.pop(now)):
            connection = due[0]
            number = self._rounds.pop(connection)
            tickles.append(Tickle(connection, _ROUNDS[number][1]))
            if number + 1 < len(_ROUNDS):
                self._rounds[connection] = number + 1
                self._due.set(connection, now + _ROUNDS[number + 1][0])
        if tickles:
            self._rests_until = now + BATCH_S
        return tickles
