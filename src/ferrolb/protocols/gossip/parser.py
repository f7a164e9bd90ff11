"""Parses one message from a TCP connection's bytes, which arrive in chunks of any size."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.protocols.codec import Reader, TruncatedError
from ferrolb.protocols.gossip.constants import (
    FRAME_MAX_BYTES,
    INFLATED_STREAM_MAX_BYTES,
    PLAIN_STREAM_MAX_BYTES,
    DropReason,
    MessageType,
)
from ferrolb.protocols.gossip.errors import MalformedError
from ferrolb.protocols.gossip.framing import FRAME_HEAD_BYTES, decompressing
from ferrolb.protocols.gossip.messages import StreamMessage, decoding, sizes_that_follow
from ferrolb.protocols.gossip.msgpack import read_map, read_raw_size
from ferrolb.protocols.gossip.parts import ENTRIES_A_PART, Parts

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.keyring import Keyring

_MAP_MAX_BYTES: Final = 4_096
"""Longest msgpack map; a legitimate one has up to 900 bytes. An incomplete map is parsed again
with each chunk, so this bounds that work."""

_COMPRESS_HEAD_BYTES: Final = 32
"""Leading bytes of a compressed message within which its payload's length must appear."""


class StreamParser:
    """Buffers one connection's bytes, and parses them into a message."""

    def __init__(self, keyring: Keyring | None, *, accepts_plain: bool) -> None:
        """Start with an empty buffer; `accepts_plain` allows unencrypted messages."""
        self._keyring = keyring
        self._accepts_plain = accepts_plain or keyring is None
        self._buffer = bytearray()
        self._needed = 1
        # Of content without a length: where the next map begins, how many are to come, how many
        # bytes after them. None: the first map has not been read.
        self._at = 0
        self._maps: int | None = None
        self._extra_bytes = 0
        # once everything is there
        self._reading: Parts[StreamMessage] | None = None
        self.opened_by: Keyring | None = None
        """The keyring or its alternative, once it has decrypted the message."""
        self.is_busy = False
        """Whether parsing has paused; call `feed` with empty bytes to continue it."""

    @property
    def buffered_bytes(self) -> int:
        """The number of bytes received and buffered so far."""
        return len(self._buffer)

    def feed(self, data: bytes) -> StreamMessage | None:
        """Add received TCP bytes; return the message once it is parsed, and None until then.

        Bytes after the message are ignored. A long message is parsed in steps: while `is_busy` is
        set, call this again with empty bytes.

        Raises:
            WireError: the bytes cannot become a valid message; close the connection.
        """
        self.is_busy = False
        if self._reading is None:
            self._buffer += data
            if len(self._buffer) >= self._needed:
                self._reading = self._read_message()
        if self._reading is None:
            return None
        try:
            next(self._reading)
        except StopIteration as done:
            message: StreamMessage = done.value
            return message
        self.is_busy = True
        return None

    def _read_message(self) -> Parts[StreamMessage] | None:
        """Return a generator that decodes the message; None while bytes are missing."""
        kind = self._buffer[0]
        if kind == MessageType.ENCRYPT:
            return self._read_encrypted()
        if not self._accepts_plain:
            raise MalformedError(DropReason.PLAINTEXT, "not encrypted")
        reading = (
            self._read_compressed() if kind == MessageType.COMPRESS else self._read_plaintext()
        )
        if reading is None and len(self._buffer) > PLAIN_STREAM_MAX_BYTES:
            raise MalformedError(DropReason.TOO_LARGE, "no message within the limit")
        return reading

    def _read_encrypted(self) -> Parts[StreamMessage] | None:
        if self._keyring is None:
            raise MalformedError(DropReason.UNDECRYPTABLE, "encrypted, and there is no key")
        self._needed = FRAME_HEAD_BYTES
        if len(self._buffer) < self._needed:
            return None
        head = bytes(self._buffer[:FRAME_HEAD_BYTES])
        length = int.from_bytes(head[1:], "big")
        if length > FRAME_MAX_BYTES:
            raise MalformedError(DropReason.TOO_LARGE, f"a frame of {length} bytes")
        self._needed = FRAME_HEAD_BYTES + length
        if len(self._buffer) < self._needed:
            return None
        sealed = bytes(self._buffer[FRAME_HEAD_BYTES : self._needed])
        content, self.opened_by = self._keyring.unseal(sealed, head)
        is_packed = content[:1] == bytes([MessageType.COMPRESS])
        return (
            _decompress_and_decode(Reader(content, 1)) if is_packed else decoding(Reader(content))
        )

    def _read_compressed(self) -> Parts[StreamMessage] | None:
        head = Reader(bytes(self._buffer[:_COMPRESS_HEAD_BYTES]), 1)
        try:
            self._needed = read_raw_size(head, b"Buf") + head.position
        except TruncatedError:
            if len(self._buffer) >= _COMPRESS_HEAD_BYTES:
                raise
            return None
        if self._needed > PLAIN_STREAM_MAX_BYTES:
            raise MalformedError(DropReason.TOO_LARGE, f"{self._needed} bytes compressed")
        if len(self._buffer) < self._needed:
            return None
        return _decompress_and_decode(Reader(bytes(self._buffer[: self._needed]), 1))

    def _read_plaintext(self) -> Parts[StreamMessage] | None:
        tail = Reader(bytes(self._buffer[self._at :]))
        start = self._at
        try:
            if self._maps is None:
                self._maps, self._extra_bytes = sizes_that_follow(tail.u8(), read_map(tail))
                self._at = start + tail.position
            for _ in range(min(self._maps, ENTRIES_A_PART)):
                read_map(tail)
                self._maps -= 1
                self._at = start + tail.position
        except TruncatedError:
            if len(self._buffer) - self._at > _MAP_MAX_BYTES:
                raise
            return None
        if self._maps:
            self.is_busy = True
            return None
        self._needed = self._at + self._extra_bytes
        if len(self._buffer) < self._needed:
            return None
        return decoding(Reader(bytes(self._buffer)))


def _decompress_and_decode(packed: Reader) -> Parts[StreamMessage]:
    content = yield from decompressing(packed, INFLATED_STREAM_MAX_BYTES)
    return (yield from decoding(Reader(content)))
