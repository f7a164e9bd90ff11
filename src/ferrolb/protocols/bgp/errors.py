"""The exception for a BGP protocol error that ends the session."""

from __future__ import annotations

from ferrolb.protocols.codec import WireError


class BgpError(WireError):
    """A protocol error: send a NOTIFICATION with its code and subcode, and close the connection."""

    def __init__(self, code: int, subcode: int, detail: str, *, data: bytes = b"") -> None:
        super().__init__(detail)
        self.code = code
        self.subcode = subcode
        self.data = data
