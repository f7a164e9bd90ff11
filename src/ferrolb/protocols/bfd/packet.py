"""The control packet (RFC 5880 section 4.1)."""

from __future__ import annotations

import struct
from functools import lru_cache
from typing import Final, NamedTuple

from ferrolb.protocols.bfd.constants import State
from ferrolb.protocols.codec import WireError

_LAYOUT: Final = struct.Struct("!BBBBIIIII")
_YOUR_DISCRIMINATOR: Final = slice(8, 12)
_VERSION: Final = 1
_POLL: Final = 0x20
_FINAL: Final = 0x10
_INDEPENDENT: Final = 0x08
_AUTHENTICATED: Final = 0x04
_DEMAND: Final = 0x02
_MULTIPOINT: Final = 0x01

_CACHED: Final = 256
"""The size of the cache of decoded packets: a session that is up repeats the same one."""

_VERSION_SHIFT: Final = 5
_STATE_SHIFT: Final = 6
_DIAGNOSTIC_MASK: Final = 0x1F


class BfdError(WireError):
    """The packet must be discarded."""


class ControlPacket(NamedTuple):
    """A BFD control packet."""

    state: State
    diagnostic: int
    detect_mult: int
    my_discriminator: int
    your_discriminator: int
    desired_min_tx_us: int
    required_min_rx_us: int
    required_min_echo_rx_us: int
    is_poll: bool = False
    is_final: bool = False
    is_demand: bool = False
    is_independent: bool = False
    """The Control Plane Independent (C) bit. The peer's is ignored, as are its routes."""


def encode_control(packet: ControlPacket) -> bytes:
    """Encode a BFD control packet as a UDP payload."""
    flags = _POLL * packet.is_poll | _FINAL * packet.is_final | _DEMAND * packet.is_demand
    flags |= _INDEPENDENT * packet.is_independent
    return _LAYOUT.pack(
        _VERSION << _VERSION_SHIFT | packet.diagnostic,
        packet.state << _STATE_SHIFT | flags,
        packet.detect_mult,
        _LAYOUT.size,
        packet.my_discriminator,
        packet.your_discriminator,
        packet.desired_min_tx_us,
        packet.required_min_rx_us,
        packet.required_min_echo_rx_us,
    )


def your_discriminator_of(data: bytes) -> int:
    """Return the field that selects a control packet's session, without checking the packet."""
    return int.from_bytes(data[_YOUR_DISCRIMINATOR])


@lru_cache(maxsize=_CACHED)
def decode_control(data: bytes) -> ControlPacket:
    """Decode a UDP payload.

    Raises:
        BfdError: it fails a check of RFC 5880 section 6.8.6 that needs no session.
    """
    if len(data) < _LAYOUT.size:
        raise BfdError(f"it has only {len(data)} bytes")
    first, flags, detect_mult, length, mine, yours, tx, rx, echo = _LAYOUT.unpack_from(data)
    state = State(flags >> _STATE_SHIFT)
    if first >> _VERSION_SHIFT != _VERSION:
        raise BfdError(f"its version is {first >> _VERSION_SHIFT}")
    if not _LAYOUT.size <= length <= len(data):
        raise BfdError(f"its length field is {length}, its size {len(data)}")
    if not detect_mult:
        raise BfdError("its multiplier is 0")
    if flags & _MULTIPOINT:
        raise BfdError("its multipoint bit is set")
    if not mine:
        raise BfdError("it lacks the sender's discriminator")
    if not yours and state > State.DOWN:
        raise BfdError("it lacks the receiver's discriminator")
    if flags & _AUTHENTICATED:
        raise BfdError("it uses authentication, which a BFDProfile cannot configure")
    return ControlPacket(
        state=state,
        diagnostic=first & _DIAGNOSTIC_MASK,
        detect_mult=detect_mult,
        my_discriminator=mine,
        your_discriminator=yours,
        desired_min_tx_us=tx,
        required_min_rx_us=rx,
        required_min_echo_rx_us=echo,
        is_poll=bool(flags & _POLL),
        is_final=bool(flags & _FINAL),
        is_demand=bool(flags & _DEMAND),
        is_independent=bool(flags & _INDEPENDENT),
    )
