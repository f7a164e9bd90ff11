"""BFD's ports, session states and diagnostic codes."""

from __future__ import annotations

from enum import IntEnum
from typing import Final

CONTROL_PORT: Final = 3784
ECHO_PORT: Final = 3785
"""The UDP port of BFD echo packets (RFC 5881 section 4)."""

MULTIHOP_PORT: Final = 4784
"""The UDP port of multihop control packets (RFC 5883 section 5)."""

TTL: Final = 255
"""The TTL of every packet sent, and required of single-hop packets (RFC 5881 section 5)."""


def control_port(*, is_multihop: bool) -> int:
    """Return the UDP port to which control packets are sent."""
    return MULTIHOP_PORT if is_multihop else CONTROL_PORT


class State(IntEnum):
    """The state of a session, with its value on the wire (RFC 5880 section 4.1)."""

    ADMIN_DOWN = 0
    DOWN = 1
    INIT = 2
    UP = 3


class Diagnostic(IntEnum):
    """Why a session last went down (RFC 5880 section 4.1)."""

    NO_DIAGNOSTIC = 0
    CONTROL_DETECTION_TIME_EXPIRED = 1
    ECHO_FUNCTION_FAILED = 2
    NEIGHBOR_SIGNALED_SESSION_DOWN = 3
    FORWARDING_PLANE_RESET = 4
    PATH_DOWN = 5
    CONCATENATED_PATH_DOWN = 6
    ADMINISTRATIVELY_DOWN = 7
    REVERSE_CONCATENATED_PATH_DOWN = 8

    @classmethod
    def text_of(cls, code: int) -> str:
        """Return the name of a BFD diagnostic code; "unknown" for a reserved one."""
        return cls(code).name.lower().replace("_", " ") if code < len(cls) else "unknown"
