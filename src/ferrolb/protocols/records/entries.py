"""The entries that speakers exchange, and the datagram that carries them.

A datagram has the bytes `FL`, a sequence number, the sender's name, and entries. Each entry has a
kind and a length, so a later release can add kinds and fields. A datagram without entries
acknowledges the one with its sequence number. Every entry is harmless if it arrives twice.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias, assert_never

from ferrolb.model import NodeName
from ferrolb.protocols.codec import Reader, WireError, Writer
from ferrolb.protocols.records.fields import read_address, read_name, write_address, write_name

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.model import IPAddress

MAGIC: Final = b"FL"

MAX_DATAGRAM_BYTES: Final = 1300
"""The largest datagram. With the gossip's checksum and encryption, it fits into 1,400 bytes."""

PART_BYTES: Final = 700
"""The most bytes of facts in one entry. It leaves room for two node names of the greatest
length."""

MAX_TERM: Final = 2**64 - 1

BUCKETS: Final = 64
"""Records are hashed into so many buckets, each with a checksum in a digest. So one missing
record causes a 64th of all to be sent."""


@dataclass(frozen=True, slots=True)
class Record:
    """Which node has an address, and with it the other addresses of the same election."""

    ip: IPAddress
    term: int
    """Each new owner counts it up. 0: known only from a ServiceL2Status."""
    node: NodeName
    withheld: tuple[IPAddress, ...] = ()
    """The addresses that the node does not announce, because a foreign host has or may have
    them."""


@dataclass(frozen=True, slots=True)
class FactsPart:
    """A piece of the encoded facts of a node."""

    node: NodeName
    version: int
    index: int
    count: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Ask:
    """The sender wants an address that the receiver has in this term."""

    ip: IPAddress
    term: int
    has_api: bool
    """Whether the sender can reach the API server, so that its view is current."""


@dataclass(frozen=True, slots=True)
class Consent:
    """The receiver may take an address that the sender has in this term."""

    ip: IPAddress
    term: int


@dataclass(frozen=True, slots=True)
class Withdrawn:
    """The sender has stopped answering for the receiver's address, and may have misled clients."""

    ip: IPAddress


@dataclass(frozen=True, slots=True)
class Silent:
    """The sender's echoes to a node go unanswered."""

    node: NodeName


@dataclass(frozen=True, slots=True)
class Digest:
    """Checksums of all that the sender knows. The receiver sends what differs, then `Complete`."""

    sums: tuple[int, ...]
    wants_digest: bool


@dataclass(frozen=True, slots=True)
class Complete:
    """The answer to a digest ends here."""


Entry: TypeAlias = Record | FactsPart | Ask | Consent | Withdrawn | Silent | Digest | Complete


class Message(NamedTuple):
    """The content of one datagram."""

    sender: NodeName
    sequence: int
    entries: tuple[Entry, ...] | None
    """The datagram's entries; None in an acknowledgement."""


def _read_record(reader: Reader) -> Record:
    ip, term, node = read_address(reader), reader.u64(), _read_node(reader)
    return Record(ip, term, node, tuple(read_address(reader) for _ in range(reader.u8())))


def _read_node(reader: Reader) -> NodeName:
    name = read_name(reader)
    if not name or not name.isprintable():
        raise WireError("a node's name is empty or no text")
    return NodeName(name)


def _read_part(reader: Reader) -> FactsPart:
    node, version, index, count = _read_node(reader), reader.u64(), reader.u8(), reader.u8()
    data = reader.take(reader.u16())
    if index >= count or len(data) > PART_BYTES:
        raise WireError("a part of facts is out of bounds")
    return FactsPart(node, version, index, count, data)


_READERS: Final[dict[int, Callable[[Reader], Entry]]] = {
    1: _read_record,
    2: _read_part,
    3: lambda reader: Ask(read_address(reader), reader.u64(), bool(reader.u8())),
    4: lambda reader: Consent(read_address(reader), reader.u64()),
    5: lambda reader: Withdrawn(read_address(reader)),
    6: lambda reader: Silent(_read_node(reader)),
    7: lambda reader: Digest(tuple(reader.u32() for _ in range(BUCKETS)), bool(reader.u8())),
    8: lambda _: Complete(),
}

_KINDS: Final = {
    Record: 1,
    FactsPart: 2,
    Ask: 3,
    Consent: 4,
    Withdrawn: 5,
    Silent: 6,
    Digest: 7,
    Complete: 8,
}


def encode_entry(entry: Entry) -> bytes:
    """Return an entry with its kind and length."""
    writer = Writer()
    writer.u8(_KINDS[type(entry)])
    with writer.prefixed(2):
        _write_fields(entry, writer)
    return writer.data()


def _write_fields(entry: Entry, writer: Writer) -> None:  # noqa: C901, PLR0912 - a case for each kind
    match entry:
        case Record(ip, term, node, withheld):
            write_address(ip, writer)
            writer.u64(term)
            write_name(node, writer)
            writer.u8(len(withheld))
            for other in withheld:
                write_address(other, writer)
        case FactsPart(node, version, index, count, data):
            write_name(node, writer)
            writer.u64(version)
            writer.put(bytes((index, count)))
            with writer.prefixed(2):
                writer.put(data)
        case Ask(ip, term, has_api):
            write_address(ip, writer)
            writer.u64(term)
            writer.u8(has_api)
        case Consent(ip, term):
            write_address(ip, writer)
            writer.u64(term)
        case Withdrawn(ip):
            write_address(ip, writer)
        case Silent(node):
            write_name(node, writer)
        case Digest(sums, wants_digest):
            for checksum in sums:
                writer.u32(checksum)
            writer.u8(wants_digest)
        case Complete():
            pass
        case _:
            assert_never(entry)


def encode_message(sender: NodeName, sequence: int, entries: Iterable[Entry]) -> tuple[bytes, int]:
    """Return a datagram with as many of the entries as fit, and their number."""
    writer = Writer()
    writer.put(MAGIC)
    writer.u32(sequence)
    write_name(sender, writer)
    count = 0
    for data in map(encode_entry, entries):
        if count and len(writer) + len(data) > MAX_DATAGRAM_BYTES:
            break
        writer.put(data)
        count += 1
    return writer.data(), count


def decode_message(data: bytes) -> Message:
    """Return the content of a datagram, without entries of unknown kinds.

    Raises:
        WireError: it is malformed, or of another protocol.
    """
    reader = Reader(data)
    if reader.take(len(MAGIC)) != MAGIC:
        raise WireError("not a datagram about ownership")
    sequence, sender = reader.u32(), _read_node(reader)
    if not reader.remaining:
        return Message(sender, sequence, None)
    entries = []
    while reader.remaining:
        read, fields = _READERS.get(reader.u8()), reader.sub(reader.u16())
        if read is not None:
            entries.append(read(fields))
    return Message(sender, sequence, tuple(entries))
