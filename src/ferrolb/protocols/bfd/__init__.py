"""BFD (RFC 5880, 5881, 5883): packets and the state machine of one session.

Pure: packets and `now` come in, packets go out. Sockets are in `net`; the speaker decides what a
failure means for BGP.

FRR's `bfdd` would need a second container, for one small state machine.
"""

from __future__ import annotations

from ferrolb.protocols.bfd.constants import (
    CONTROL_PORT,
    ECHO_PORT,
    TTL,
    Diagnostic,
    State,
    control_port,
)
from ferrolb.protocols.bfd.echo import encode_echo
from ferrolb.protocols.bfd.packet import (
    BfdError,
    decode_control,
    encode_control,
    your_discriminator_of,
)
from ferrolb.protocols.bfd.ports import RESERVED_S, PortHistory
from ferrolb.protocols.bfd.session import Session
from ferrolb.protocols.bfd.settings import Settings, settings_of

__all__ = [
    "CONTROL_PORT",
    "ECHO_PORT",
    "RESERVED_S",
    "TTL",
    "BfdError",
    "Diagnostic",
    "PortHistory",
    "Session",
    "Settings",
    "State",
    "control_port",
    "decode_control",
    "encode_control",
    "encode_echo",
    "settings_of",
    "your_discriminator_of",
]
