"""Ends the TCP connections that clients still have to an address's former node.

A client that only waits, as for a watch, never notices that the address has moved. So the node that
has the address keeps telling the others its connections (`lists`). Its successor sends each client
a segment, a *tickle* (`segments`). The client answers with an ACK that has the right sequence
numbers, and the successor's kernel, which has no such connection, resets it. CTDB does the same.

A tickle does no harm to a connection that works, or to a client that has closed it.
"""

from __future__ import annotations

from ferrolb.protocols.tickles.lists import MAX_CONNECTIONS, TURN_S, OwnList, PeerLists, is_list
from ferrolb.protocols.tickles.segments import Connection, Tickle, TickleQueue

__all__ = [
    "MAX_CONNECTIONS",
    "TURN_S",
    "Connection",
    "OwnList",
    "PeerLists",
    "Tickle",
    "TickleQueue",
    "is_list",
]
