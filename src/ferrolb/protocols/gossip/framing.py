"""Layers around messages: compound, checksum, compression; and the frame of a connection."""

from __future__ import annotations

import zlib
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.codec import Reader, WireError
from ferrolb.protocols.gossip.constants import (
    INFLATED_DATAGRAM_MAX_BYTES,
    MESSAGES_PER_DATAGRAM_MAX,
    NESTING_MAX,
    DropReason,
    MessageType,
)
from ferrolb.protocols.gossip.errors import MalformedError
from ferrolb.protocols.gossip.keyring import OVERHEAD_BYTES, Keyring
from ferrolb.protocols.gossip.lzw import deflate, inflating
from ferrolb.protocols.gossip.messages import Message, decode_message
from ferrolb.protocols.gossip.msgpack import pack_map, pack_raw, pack_unsigned, read_map
from ferrolb.protocols.gossip.parts import Parts, finish

if TYPE_CHECKING:
    from collections.abc import Sequence

COMPOUND_HEAD_BYTES: Final = 2
COMPOUND_PART_BYTES: Final = 2
"""Bytes that a compound message adds for each part: its length."""

COMPOUND_PARTS_MAX: Final = 255

FRAME_HEAD_BYTES: Final = 5
"""Size of an encrypted TCP frame's header: type and length, which are authenticated too."""

_CRC_BYTES: Final = 4
_LZW: Final = 0


def reason_of(error: WireError) -> DropReason:
    """Return the drop reason under which a decoding error is counted."""
    return error.reason if isinstance(error, MalformedError) else DropReason.MALFORMED


def compound(messages: Sequence[bytes]) -> bytes:
    """Pack 1 to 255 encoded messages into one memberlist compound message."""
    lengths = [len(message).to_bytes(2, "big") for message in messages]
    return b"".join([bytes([MessageType.COMPOUND, len(messages)]), *lengths, *messages])


def with_checksum(content: bytes) -> bytes:
    """Put the CRC of the content in front of it."""
    return bytes([MessageType.HAS_CRC]) + zlib.crc32(content).to_bytes(_CRC_BYTES, "big") + content


def compressed(content: bytes) -> bytes:
    """Wrap `content` in an LZW-compressed memberlist message, which may exceed the input's size."""
    algorithm = pack_raw(b"Algo") + pack_unsigned(_LZW)
    buffer = pack_raw(b"Buf") + pack_raw(deflate(content))
    return bytes([MessageType.COMPRESS]) + pack_map(algorithm, buffer)


def decompressed(reader: Reader, limit: int) -> bytes:
    """Decompress a message; the reader is positioned after its type byte.

    Raises:
        WireError: the message is malformed, or expands to more than `limit` bytes.
    """
    return finish(decompressing(reader, limit))


def decompressing(reader: Reader, limit: int) -> Parts[bytes]:
    """Decompress a message like `decompressed`, yielding between steps."""
    fields = read_map(reader)
    if fields.get(b"Algo", _LZW) != _LZW:
        raise MalformedError(DropReason.MALFORMED, "unknown compression")
    buffer = fields.get(b"Buf")
    if not isinstance(buffer, bytes):
        raise MalformedError(DropReason.MALFORMED, "nothing compressed")
    return (yield from inflating(buffer, limit))


def frame(content: bytes, *, compress: bool, keyring: Keyring | None) -> bytes:
    """Wrap a message for TCP, with optional compression and encryption."""
    if compress:
        content = compressed(content)
    if keyring is None:
        return content
    length = len(content) + OVERHEAD_BYTES
    head = bytes([MessageType.ENCRYPT]) + length.to_bytes(4, "big")
    return head + keyring.seal(content, head)


class OpenedDatagram:
    """Unpacks a decrypted datagram into its messages, and drop reasons for the unreadable parts."""

    def __init__(self, content: bytes) -> None:
        self.messages: list[Message] = []
        self.drops: list[DropReason] = []
        self._inflated_room = INFLATED_DATAGRAM_MAX_BYTES
        self._parts_room = MESSAGES_PER_DATAGRAM_MAX
        self._take(content, 0)

    def _take(self, content: bytes, depth: int) -> None:
        try:
            self._open(content, depth)
        except WireError as error:
            self.drops.append(reason_of(error))

    def _open(self, content: bytes, depth: int) -> None:
        if not content:
            raise MalformedError(DropReason.EMPTY, "nothing")
        if depth > NESTING_MAX:
            raise MalformedError(DropReason.TOO_DEEP, "layers within layers")
        layer = Reader(content, 1)
        match content[0]:
            case MessageType.HAS_CRC:
                self._open_checked(layer, depth)
            case MessageType.COMPRESS:
                inner = decompressed(layer, self._inflated_room)
                self._inflated_room -= len(inner)
                self._open(inner, depth + 1)
            case MessageType.COMPOUND:
                self._open_compound(layer, depth)
            case MessageType.HAS_LABEL:
                raise MalformedError(DropReason.LABEL, "a label")
            case _:
                self.messages.append(decode_message(Reader(content)))

    def _open_checked(self, layer: Reader, depth: int) -> None:
        expected = layer.u32()
        content = layer.rest()
        if zlib.crc32(content) != expected:
            raise MalformedError(DropReason.BAD_CHECKSUM, "checksum differs")
        self._open(content, depth + 1)

    def _open_compound(self, layer: Reader, depth: int) -> None:
        lengths = [layer.u16() for _ in range(layer.u8())]
        self._parts_room -= len(lengths)
        if self._parts_room < 0:
            raise MalformedError(DropReason.TOO_LARGE, "too many messages")
        for length in lengths:
            self._take(layer.take(length), depth + 1)
