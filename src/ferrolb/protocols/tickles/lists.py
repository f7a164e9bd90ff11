"""The datagrams in which a node tells the others its TCP connections.

A datagram has the bytes `FC`, the length of an address, the local address, and then for each
connection its local port, remote address and remote port. Nothing is acknowledged or revoked: the
list is repeated, and a connection that it no longer has is forgotten after a while.
"""

from __future__ import annotations

import struct
from collections import defaultdict
from itertools import islice, takewhile
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.tickles.segments import Connection

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ferrolb.model import NodeName

MAX_CONNECTIONS: Final = 8192
"""The most connections in one node's list. A node of a cluster has a few to the API server."""

PER_TURN: Final = 1024
TURN_S: Final = 0.5
"""Seconds between two turns, in each of which a node tells up to `PER_TURN` connections."""

KEEP_S: Final = 10.0
"""A connection is forgotten when lists have arrived without it for so long.

That is more than twice as long as the longest list takes, so a lost datagram does no harm.
"""

_MAGIC: Final = b"FC"
_ENTRIES_BYTES: Final = 1200
_ENTRY: Final = {size: struct.Struct(f"!H{size}sH") for size in (4, 16)}


def is_list(data: bytes) -> bool:
    """Return whether a user message of the gossip is meant for `PeerLists`."""
    return data.startswith(_MAGIC)


class OwnList:
    """Chooses which of this node's connections to tell: new ones first, then the others in turn."""

    def __init__(self) -> None:
        self._order: list[Connection] = []

    def datagrams_to_send(self, connections: Iterable[Connection]) -> list[bytes]:
        """Return one turn's datagrams for each other node, given the connections that are open."""
        current = dict.fromkeys(islice(connections, MAX_CONNECTIONS))
        known = dict.fromkeys(filter(current.__contains__, self._order))
        order = [*(connection for connection in current if connection not in known), *known]
        self._order = order[PER_TURN:] + order[:PER_TURN]
        return [*_encode(order[:PER_TURN])]


class PeerLists:
    """The connections that other nodes have told. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._told_at: dict[NodeName, dict[Connection, float]] = {}  # each with the oldest first

    def __len__(self) -> int:
        return sum(map(len, self._told_at.values()))

    def on_datagram(self, sender: NodeName, data: bytes, *, now: float) -> None:
        """Add a datagram's connections to its sender's list; a malformed one has none.

        Connections expire only here, so the list of a node that has fallen silent stays.
        """
        told_at = self._told_at.setdefault(sender, {})
        for connection in _decode(data):
            told_at.pop(connection, None)
            told_at[connection] = now
        for node, times in [*self._told_at.items()]:
            expired = sum(1 for _ in takewhile(lambda at: at < now - KEEP_S, times.values()))
            for connection in [*islice(times, max(expired, len(times) - MAX_CONNECTIONS))]:
                del times[connection]
            if not times:
                del self._told_at[node]

    def take(self, is_wanted: Callable[[NodeName], bool]) -> list[Connection]:
        """Remove and return the connections of some nodes, the most recently told first."""
        nodes = [*filter(is_wanted, self._told_at)]
        return [connection for node in nodes for connection in reversed(self._told_at.pop(node))]


def _encode(connections: Iterable[Connection]) -> Iterator[bytes]:
    entries: defaultdict[bytes, list[bytes]] = defaultdict(list)
    for local, *rest in connections:
        entries[local].append(_ENTRY[len(local)].pack(*rest))
    for local, some in entries.items():
        count = _ENTRIES_BYTES // len(some[0])
        for at in range(0, len(some), count):
            yield b"".join((_MAGIC, bytes([len(local)]), local, *some[at : at + count]))


def _decode(data: bytes) -> list[Connection]:
    body = data.removeprefix(_MAGIC)
    size = int.from_bytes(body[:1])
    local, entries = body[1 : 1 + size], body[1 + size :]
    if size not in _ENTRY or len(entries) % _ENTRY[size].size:
        return []
    return [Connection(local, *entry) for entry in _ENTRY[size].iter_unpack(entries)]
