"""The client's end of an HTTP/2 connection (RFC 9113), for requests with short bodies.

It does no I/O: bytes come in, events and bytes to send go out. The caller, `platform.kube`, has the
socket and the clock, and decides when to ping and how to handle each request's outcome.

A request takes half as much CPU time as with HTTP/1.1.

The library `h2` does not fit: it ends every watch on a GOAWAY, although the server keeps serving
them.
"""

from __future__ import annotations

from ferrolb.protocols.http2.connection import Answer, ClientConnection, Data, End, Event, Reset
from ferrolb.protocols.http2.errors import Http2Error
from ferrolb.protocols.http2.headers import Header

__all__ = [
    "Answer",
    "ClientConnection",
    "Data",
    "End",
    "Event",
    "Header",
    "Http2Error",
    "Reset",
]
