"""LZW as memberlist compresses: least significant bit first, 8-bit literals, codes of 9-12 bits."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.constants import DropReason
from ferrolb.protocols.gossip.errors import MalformedError

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.parts import Parts

_CLEAR: Final = 256
_END: Final = 257
_WIDTH_MIN: Final = 9
_WIDTH_MAX: Final = 12
_CODE_MAX: Final = (1 << _WIDTH_MAX) - 1
_LITERALS: Final = [bytes([value]) for value in range(_CLEAR)] + [b"", b""]
_FLUSH_BITS: Final = 32
_PART_BYTES: Final = 4_096
"""Input bytes decompressed before yielding, which takes about 5 ms."""


class _BitWriter:
    """Codes of any width, packed from the least significant bit on."""

    __slots__ = ("_bits", "_count", "_out")

    def __init__(self) -> None:
        self._out = bytearray()
        self._bits = 0
        self._count = 0

    def put(self, code: int, width: int) -> None:
        """Append one code."""
        self._bits |= code << self._count
        self._count += width
        if self._count >= _FLUSH_BITS:
            self._out += (self._bits & 0xFFFF_FFFF).to_bytes(4, "little")
            self._bits >>= _FLUSH_BITS
            self._count -= _FLUSH_BITS

    def finish(self) -> bytes:
        """Return all bytes, the last one padded with zero bits."""
        return bytes(self._out) + self._bits.to_bytes((self._count + 7) // 8, "little")


def deflate(data: bytes) -> bytes:
    """Compress, bit for bit as memberlist does."""
    writer = _BitWriter()
    put = writer.put
    put(_CLEAR, _WIDTH_MIN)
    width = _WIDTH_MIN
    if data:
        table: dict[int, int] = {}
        highest = _END
        code = data[0]
        for byte in data[1:]:
            key = code << 8 | byte
            longer = table.get(key)
            if longer is not None:
                code = longer
                continue
            put(code, width)
            code = byte
            highest += 1
            if highest == _CODE_MAX:
                put(_CLEAR, _WIDTH_MAX)
                table.clear()
                width = _WIDTH_MIN
                highest = _END
                continue
            if highest == 1 << width:
                width += 1
            table[key] = highest
        put(code, width)
        width = _end_code_width(writer, highest + 1, width)
    put(_END, width)
    return writer.finish()


def _end_code_width(writer: _BitWriter, highest: int, width: int) -> int:
    """Return the width in bits of the LZW end code; write a clear code first if the table is full.

    The last data code counts as a new table entry, `highest`, which may make codes one bit wider.
    """
    if highest == _CODE_MAX:
        writer.put(_CLEAR, _WIDTH_MAX)
        return _WIDTH_MIN
    return width + 1 if highest == 1 << width else width


def inflating(data: bytes, limit: int) -> Parts[bytes]:
    """Decompress LZW data to at most `limit` bytes, yielding between steps.

    Raises:
        MalformedError: it exceeds the limit, has an undefined code, or lacks the end code.
    """
    out: list[bytes] = []
    room = limit
    table = _LITERALS.copy()
    last = b""
    width = _WIDTH_MIN
    overflow = 1 << _WIDTH_MIN
    bits = count = 0
    for at, byte in enumerate(data, 1):
        if not at % _PART_BYTES:
            yield
        bits |= byte << count
        count += 8
        if count < width:
            continue
        code = bits & (overflow - 1)
        bits >>= width
        count -= width
        if code == _CLEAR:
            table = _LITERALS.copy()
            last = b""
            width = _WIDTH_MIN
            overflow = 1 << _WIDTH_MIN
            continue
        if code == _END:
            return b"".join(out)
        entry = _entry(table, code, last)
        room -= len(entry)
        if room < 0:
            raise MalformedError(DropReason.TOO_LARGE, f"inflates to more than {limit} bytes")
        out.append(entry)
        if last and len(table) <= _CODE_MAX:
            table.append(last + entry[:1])
        last = entry
        if len(table) >= overflow and width < _WIDTH_MAX:
            width += 1
            overflow <<= 1
    raise MalformedError(DropReason.MALFORMED, "compressed data without an end")


def _entry(table: list[bytes], code: int, last: bytes) -> bytes:
    if code < len(table):
        return table[code]
    if code == len(table) and last:
        return last + last[:1]
    raise MalformedError(DropReason.MALFORMED, f"code {code} means nothing yet")
