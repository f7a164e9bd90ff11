"""The exception for a server's violation of HTTP/2."""

from __future__ import annotations

from ferrolb.protocols.codec import WireError


class Http2Error(WireError):
    """The peer breaks the protocol: end the connection, whatever runs over it."""
