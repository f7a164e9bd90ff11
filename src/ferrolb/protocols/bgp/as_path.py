"""AS_PATH, with AS numbers of 2 or 4 octets (RFC 6793)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.constants import AS_TRANS, SegmentType
from ferrolb.protocols.codec import Reader, WireError, Writer

if TYPE_CHECKING:
    from collections.abc import Iterable

_MAX_16: Final = 2**16 - 1
_PUBLIC: Final = (SegmentType.AS_SET, SegmentType.AS_SEQUENCE)


@dataclass(frozen=True, slots=True)
class Segment:
    """One segment of an AS_PATH: a set or a sequence of AS numbers."""

    kind: SegmentType
    asns: tuple[int, ...]

    @property
    def hops(self) -> int:
        """The segment's contribution to the AS_PATH length (RFC 4271 section 9.1.2.2)."""
        return 1 if self.kind is SegmentType.AS_SET else len(self.asns)


def encode_as_path(path: Iterable[Segment], *, size: int) -> bytes:
    """Write a path with AS numbers of `size` octets; what does not fit becomes AS_TRANS."""
    writer = Writer()
    for segment in path:
        writer.u8(segment.kind)
        writer.u8(len(segment.asns))
        for asn in segment.asns:
            writer.integer(asn if size == 4 or asn <= _MAX_16 else AS_TRANS, size)
    return writer.data()


def decode_as_path(value: bytes, *, size: int) -> tuple[Segment, ...]:
    """Decode an AS_PATH whose AS numbers have `size` octets.

    Raises:
        WireError: a segment is empty, truncated or of unknown type; it is a confederation segment,
            although this speaker is in no confederation (RFC 7606 section 7.2); or it contains AS 0
            (RFC 7607).
    """
    reader = Reader(value)
    path = []
    while reader.remaining:
        kind = reader.u8()
        count = reader.u8()
        numbers = reader.take(count * size)
        if kind not in _PUBLIC or not count:
            raise WireError(f"segment of type {kind} with {count} AS numbers")
        asns = tuple(
            int.from_bytes(numbers[at : at + size], "big") for at in range(0, len(numbers), size)
        )
        if 0 in asns:
            raise WireError("AS number 0")
        path.append(Segment(SegmentType(kind), asns))
    return tuple(path)


def needs_as4_path(path: Iterable[Segment]) -> bool:
    """Return whether the path has an AS number that does not fit into 2 octets."""
    return any(asn > _MAX_16 for segment in path for asn in segment.asns)


def merge_as4_path(path: tuple[Segment, ...], real: tuple[Segment, ...]) -> tuple[Segment, ...]:
    """Merge a 2-octet AS_PATH with its AS4_PATH, `real` (RFC 6793 section 4.2.3).

    Routers without 4-octet support prepend only to AS_PATH, so its extra leading hops are kept.
    """
    surplus = sum(segment.hops for segment in path) - sum(segment.hops for segment in real)
    if surplus < 0:
        return path
    leading = []
    for segment in path:
        if surplus <= 0:
            break
        is_whole = segment.hops <= surplus
        leading.append(segment if is_whole else Segment(segment.kind, segment.asns[:surplus]))
        surplus -= segment.hops
    return (*leading, *real)
