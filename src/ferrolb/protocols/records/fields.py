"""Addresses and names on the wire: each follows its length in one byte."""

from __future__ import annotations

from ipaddress import ip_address
from typing import TYPE_CHECKING

from ferrolb.protocols.codec import WireError

if TYPE_CHECKING:
    from ferrolb.model import IPAddress
    from ferrolb.protocols.codec import Reader, Writer


def write_address(ip: IPAddress, writer: Writer) -> None:
    """Write an address of either family."""
    writer.u8(len(ip.packed))
    writer.put(ip.packed)


def read_address(reader: Reader) -> IPAddress:
    """Read an address of either family."""
    try:
        return ip_address(reader.take(reader.u8()))
    except ValueError as error:
        raise WireError("an address has neither 4 nor 16 bytes") from error


def write_name(name: str, writer: Writer) -> None:
    """Write the name of a node or an interface."""
    with writer.prefixed(1):
        writer.put(name.encode(errors="surrogateescape"))


def read_name(reader: Reader) -> str:
    """Read the name of a node or an interface; Linux allows any bytes in the latter."""
    return reader.take(reader.u8()).decode(errors="surrogateescape")
