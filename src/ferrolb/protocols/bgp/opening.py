"""OPEN: the peer's identity and capabilities."""

from __future__ import annotations

from dataclasses import dataclass, replace
from ipaddress import IPv4Address
from typing import Final

from ferrolb.protocols.bgp.capabilities import (
    Capabilities,
    decode_capabilities,
    encode_capabilities,
    malformed,
    read_capabilities,
)
from ferrolb.protocols.bgp.constants import AS_TRANS, HOLD_TIME_MIN_S, VERSION, ErrorCode, OpenError
from ferrolb.protocols.bgp.errors import BgpError
from ferrolb.protocols.codec import Reader, TruncatedError, Writer

_CAPABILITIES: Final = 2
"""The type code of an OPEN message's Capabilities parameter (RFC 5492 section 4)."""

_EXTENDED: Final = 255
_EXTENDED_TYPE: Final = b"\xff"
"""The parameter type that marks extended optional parameters (RFC 9072 section 2)."""

_MAX_16: Final = 2**16 - 1
_FIRST_PARAMETER_TYPE_FIELD: Final = slice(10, 11)


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenMessage:
    """A BGP OPEN message: the sender's AS number, hold time, identifier and capabilities."""

    asn: int
    """The sender's AS number, from the 4-octet AS capability if there is one."""
    hold_time_s: int
    router_id: IPv4Address
    capabilities: Capabilities


def encode_open(message: OpenMessage, *, is_plain: bool = False) -> bytes:
    """Return the message's body; the AS number is written as a capability as well.

    If `is_plain`, there are no capabilities at all.
    """
    writer = Writer()
    writer.u8(VERSION)
    writer.u16(message.asn if message.asn <= _MAX_16 else AS_TRANS)
    writer.u16(message.hold_time_s)
    writer.put(message.router_id.packed)
    if is_plain:
        writer.u8(0)
        return writer.data()
    with writer.prefixed(1):
        writer.u8(_CAPABILITIES)
        with writer.prefixed(1):
            encode_capabilities(replace(message.capabilities, four_octet_as=message.asn), writer)
    return writer.data()


def decode_open(body: bytes) -> OpenMessage:
    """Decode the body of a BGP OPEN message; the caller has checked its minimum length.

    Raises:
        BgpError: it is invalid whatever the peer's configuration (RFC 4271 section 6.2).
    """
    reader = Reader(body)
    version = reader.u8()
    asn = reader.u16()
    hold_time_s = reader.u16()
    router_id = IPv4Address(reader.take(4))
    if version != VERSION:
        largest = VERSION.to_bytes(2, "big")
        raise _error(OpenError.UNSUPPORTED_VERSION, f"version {version}", largest)
    try:
        capabilities = _read_parameters(
            reader, is_extended=body[_FIRST_PARAMETER_TYPE_FIELD] == _EXTENDED_TYPE
        )
    except TruncatedError as error:
        raise malformed(f"optional parameters: {error}") from error
    if capabilities.four_octet_as is not None:
        asn = capabilities.four_octet_as
    if asn == 0:  # RFC 7607 section 2
        raise _error(OpenError.BAD_PEER_AS, "AS number 0")
    if 0 < hold_time_s < HOLD_TIME_MIN_S:
        raise _error(OpenError.UNACCEPTABLE_HOLD_TIME, f"hold time of {hold_time_s} s")
    if int(router_id) == 0:  # RFC 6286 section 2.2
        raise _error(OpenError.BAD_IDENTIFIER, "BGP identifier 0.0.0.0")
    return OpenMessage(
        asn=asn, hold_time_s=hold_time_s, router_id=router_id, capabilities=capabilities
    )


def _read_parameters(reader: Reader, *, is_extended: bool) -> Capabilities:
    length = reader.u8()
    size = 1
    if length == _EXTENDED and is_extended:
        reader.skip(1)
        length = reader.u16()
        size = 2
    if length != reader.remaining:
        raise malformed(f"optional parameters of {length} bytes, {reader.remaining} there")
    values = []
    while reader.remaining:
        kind = reader.u8()
        value = reader.sub(reader.integer(size))
        if kind != _CAPABILITIES:
            detail = f"optional parameter {kind}"
            raise _error(OpenError.UNSUPPORTED_PARAMETER, detail)
        values += read_capabilities(value)
    return decode_capabilities(values)


def _error(subcode: OpenError, detail: str, data: bytes = b"") -> BgpError:
    return BgpError(ErrorCode.OPEN, subcode, detail, data=data)
