"""NOTIFICATION: why a session ends, in numbers and in words."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, override

from ferrolb.protocols.bgp.constants import Cease, ErrorCode

if TYPE_CHECKING:
    from ferrolb.protocols.bgp.errors import BgpError

COMMUNICATION_MAX_BYTES: Final = 255
"""Longest Shutdown Communication, in bytes of UTF-8 (RFC 9003 section 2)."""

TEXTS: Final = {
    (1, 0): "Message header error (unspecific)",
    (1, 1): "Connection not synchronized",
    (1, 2): "Bad message length",
    (1, 3): "Bad message type",
    (2, 0): "OPEN message error (unspecific)",
    (2, 1): "Unsupported version number",
    (2, 2): "Bad peer AS",
    (2, 3): "Bad BGP identifier",
    (2, 4): "Unsupported optional parameter",
    (2, 6): "Unacceptable hold time",
    (2, 7): "Unsupported capability",
    (2, 11): "Role mismatch",
    (3, 0): "UPDATE message error (unspecific)",
    (3, 1): "Malformed Attribute List",
    (3, 2): "Unrecognized Well-known Attribute",
    (3, 3): "Missing Well-known Attribute",
    (3, 4): "Attribute Flags Error",
    (3, 5): "Attribute Length Error",
    (3, 6): "Invalid ORIGIN Attribute",
    (3, 8): "Invalid NEXT_HOP Attribute",
    (3, 9): "Optional Attribute Error",
    (3, 10): "Invalid Network Field",
    (3, 11): "Malformed AS_PATH",
    (4, 0): "Hold Timer Expired (unspecific)",
    (5, 0): "BGP FSM state error (unspecific)",
    (5, 1): "Receive Unexpected Message in OpenSent State",
    (5, 2): "Receive Unexpected Message in OpenConfirm State",
    (5, 3): "Receive Unexpected Message in Established State",
    (6, 0): "Cease (unspecific)",
    (6, 1): "Maximum Number of Prefixes Reached",
    (6, 2): "Administrative Shutdown",
    (6, 3): "Peer De-configured",
    (6, 4): "Administrative Reset",
    (6, 5): "Connection Rejected",
    (6, 6): "Other Configuration Change",
    (6, 7): "Connection Collision Resolution",
    (6, 8): "Out of Resources",
    (6, 9): "Hard Reset",
    (6, 10): "BFD Down",
    (7, 0): "ROUTE-REFRESH message error (unspecific)",
    (7, 1): "Invalid ROUTE-REFRESH Message Length",
    (8, 0): "Send Hold Timer Expired",
}
"""IANA's name for each error code and subcode, in MetalLB's wording where it has one."""


@dataclass(frozen=True, slots=True)
class Notification:
    """A NOTIFICATION message, which ends a session and gives the reason."""

    code: int
    subcode: int = 0
    data: bytes = b""

    @override
    def __str__(self) -> str:
        name = TEXTS.get((self.code, self.subcode), "unknown code")
        said = self.communication
        if self.is_about(ErrorCode.CEASE, Cease.HARD_RESET) and len(self.data) == 2:
            said = str(Notification(self.data[0], self.data[1]))
        return f"{name} ({self.code}/{self.subcode})" + (f": {said}" if said else "")

    def is_about(self, code: int, subcode: int) -> bool:
        """Return whether the NOTIFICATION has this error code and subcode."""
        return (self.code, self.subcode) == (code, subcode)

    @property
    def communication(self) -> str:
        """What the peer's administrator says about a shutdown, fit for a log; else empty.

        Text that breaks RFC 9003 is shown as hexadecimal digits.
        """
        shutdowns = (Cease.ADMINISTRATIVE_SHUTDOWN, Cease.ADMINISTRATIVE_RESET)
        if self.code != ErrorCode.CEASE or self.subcode not in shutdowns or not self.data:
            return ""
        length, text = self.data[0], self.data[1:]
        try:
            decoded = text[:length].decode() if length <= len(text) else None
        except UnicodeDecodeError:
            decoded = None
        if decoded is None:
            return self.data[: COMMUNICATION_MAX_BYTES + 1].hex()
        return "".join(char if char.isprintable() else " " for char in decoded)


def shutdown(text: str, subcode: Cease = Cease.ADMINISTRATIVE_SHUTDOWN) -> Notification:
    """Return a Cease NOTIFICATION, with a Shutdown Communication if the subcode allows one."""
    if subcode not in (Cease.ADMINISTRATIVE_SHUTDOWN, Cease.ADMINISTRATIVE_RESET):
        return Notification(ErrorCode.CEASE, subcode)
    said = text.encode()[:COMMUNICATION_MAX_BYTES].decode(errors="ignore").encode()
    return Notification(ErrorCode.CEASE, subcode, bytes((len(said),)) + said)


def hard_reset(reason: Notification) -> Notification:
    """Wrap a reason so that the peer drops the routes despite graceful restart (RFC 8538)."""
    return Notification(ErrorCode.CEASE, Cease.HARD_RESET, encode_notification(reason))


def answer_to(error: BgpError) -> Notification:
    """Return the NOTIFICATION that reports a protocol error."""
    return Notification(error.code, error.subcode, error.data)


def decode_notification(body: bytes) -> Notification:
    """Decode a NOTIFICATION's body, whose length the caller has checked; this never fails.

    For a Hard Reset (RFC 8538), return the NOTIFICATION that it wraps. The wrapper only asks to
    drop the peer's routes, and this speaker stores none.
    """
    if len(body) >= 4 and (body[0], body[1]) == (ErrorCode.CEASE, Cease.HARD_RESET):
        body = body[2:]
    return Notification(body[0], body[1], body[2:])


def encode_notification(notification: Notification) -> bytes:
    """Encode a NOTIFICATION's body: error code, subcode and data."""
    return bytes((notification.code, notification.subcode)) + notification.data
