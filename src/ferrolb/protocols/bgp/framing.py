"""Splits a TCP stream into BGP messages, and adds the header to outgoing ones."""

from __future__ import annotations

from struct import Struct
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.constants import (
    EXTENDED_MAX_BYTES,
    HEADER_BYTES,
    MARKER,
    MESSAGE_MAX_BYTES,
    ErrorCode,
    HeaderError,
    MessageType,
)
from ferrolb.protocols.bgp.errors import BgpError

if TYPE_CHECKING:
    from collections.abc import Iterator

_HEADER: Final = Struct("!16sHB")

_LENGTHS: Final = {
    MessageType.OPEN: (29, MESSAGE_MAX_BYTES),
    MessageType.UPDATE: (23, EXTENDED_MAX_BYTES),
    MessageType.NOTIFICATION: (21, EXTENDED_MAX_BYTES),
    MessageType.KEEPALIVE: (19, 19),
    MessageType.ROUTE_REFRESH: (23, 23),
}
"""Least and most bytes of each message (RFC 4271 section 4, RFC 2918, RFC 8654 section 4)."""

_LENGTH_FIELD: Final = slice(16, 18)
_TYPE_OFFSET: Final = 18


def encode_message(kind: MessageType, body: bytes = b"") -> bytes:
    """Put the header before a body."""
    return MARKER + (HEADER_BYTES + len(body)).to_bytes(2, "big") + bytes((kind,)) + body


class Framer:
    """Cuts a stream into messages; holds at most one incomplete message."""

    def __init__(self) -> None:
        self._buffer = bytearray()
        self.max_bytes = MESSAGE_MAX_BYTES
        """The maximum message length; it rises once Extended Message is negotiated."""

    def feed(self, data: bytes) -> Iterator[tuple[MessageType, bytes]]:
        """Yield type and body of each message that is complete now.

        Raises:
            BgpError: the header is wrong (RFC 4271 section 6.1); the stream is of no use then.
        """
        self._buffer += data
        while len(self._buffer) >= HEADER_BYTES:
            kind, length = self._header()
            if length > len(self._buffer):
                return
            body = bytes(self._buffer[HEADER_BYTES:length])
            del self._buffer[:length]  # a bytearray drops its front without copying the rest
            yield kind, body

    def skip_updates(self) -> int:
        """Discard the complete UPDATEs that `feed` would yield next, and return their number."""
        update = MessageType.UPDATE
        least, _ = _LENGTHS[update]
        size = len(self._buffer)
        start = count = 0
        while start + least <= size:
            marker, length, kind = _HEADER.unpack_from(self._buffer, start)
            is_valid = marker == MARKER and least <= length <= self.max_bytes
            if kind != update or not is_valid or start + length > size:
                break
            start += length
            count += 1
        del self._buffer[:start]
        return count

    def _header(self) -> tuple[MessageType, int]:
        """Check the next message's header; return its type and length."""
        header = self._buffer[:HEADER_BYTES]
        marker, length, number = _HEADER.unpack(header)
        if marker != MARKER:
            raise _error(HeaderError.NOT_SYNCHRONIZED, "the marker is not all ones")
        if not HEADER_BYTES <= length <= self.max_bytes:
            raise _error(
                HeaderError.BAD_LENGTH, f"message of {length} bytes", header[_LENGTH_FIELD]
            )
        try:
            kind = MessageType(number)
        except ValueError:
            raise _error(
                HeaderError.BAD_TYPE, f"message type {number}", header[_TYPE_OFFSET:]
            ) from None
        least, most = _LENGTHS[kind]
        if not least <= length <= most:
            raise _error(
                HeaderError.BAD_LENGTH, f"{kind.name} of {length} bytes", header[_LENGTH_FIELD]
            )
        return kind, length


def _error(subcode: HeaderError, detail: str, data: bytes | bytearray = b"") -> BgpError:
    return BgpError(ErrorCode.HEADER, subcode, detail, data=bytes(data))
