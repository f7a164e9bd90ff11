"""BGP's protocol constants, timers and size limits."""

from __future__ import annotations

from enum import Enum, IntEnum
from typing import Final

VERSION: Final = 4
MARKER: Final = b"\xff" * 16
HEADER_BYTES: Final = 19

MESSAGE_MAX_BYTES: Final = 4096
"""Longest message, header included (RFC 4271 section 4.1)."""

EXTENDED_MAX_BYTES: Final = 65535
"""Longest message with Extended Message, except OPEN and KEEPALIVE (RFC 8654 section 4)."""

AS_TRANS: Final = 23456
"""The placeholder for a 4-octet AS number in a 2-octet field (RFC 6793 section 9)."""

HOLD_TIME_MIN_S: Final = 3
"""Shortest hold time but 0, which means none (RFC 4271 section 4.2)."""

OPEN_HOLD_S: Final = 30.0
"""Seconds to wait for the peer's OPEN, and for its first KEEPALIVE. RFC 4271 section 8 suggests
four minutes, which would delay the retry; routers need less than a second."""

ANSWER_S: Final = 5.0
"""Seconds after which a peer that does not answer connection attempts is reported as silent.

The attempts continue. Routers answer within milliseconds, and TCP resends a lost packet after 1 s.
"""

SEND_HOLD_MIN_S: Final = 480.0
"""A peer that reads nothing for so long, or for twice the hold time, is dropped (RFC 9687)."""

KEEPALIVE_MIN_S: Final = 1.0
"""Shortest interval between KEEPALIVEs (RFC 4271 section 4.4)."""

RETRY_FIRST_S: Final = 0.5
"""Delay before the first reconnection; each failure doubles it, up to the connect time."""

STABLE_S: Final = 30.0
"""A session that lasts this many seconds resets the reconnection backoff."""

RESTART_TIME_S: Final = 120
"""How long a router keeps the routes of a restarting speaker. It is the default of FRR and BIRD,
and includes pulling an image."""

WRITE_BYTES: Final = 65536
"""Bytes handed to a connection at a time. The rest waits as routes, so a peer that never reads
costs only this buffer and the latest state of each route."""


class MessageType(IntEnum):
    """The type codes of BGP messages (RFC 4271 section 4.1, RFC 2918)."""

    OPEN = 1
    UPDATE = 2
    NOTIFICATION = 3
    KEEPALIVE = 4
    ROUTE_REFRESH = 5


class AddressFamily(Enum):
    """Address families of routes: AFI, and SAFI 1 for unicast (RFC 4760)."""

    IPV4 = (1, 1)
    IPV6 = (2, 1)

    @property
    def afi(self) -> int:
        """The address family's number."""
        return self.value[0]

    @property
    def safi(self) -> int:
        """The subsequent address family's number."""
        return self.value[1]

    @property
    def version(self) -> int:
        """The IP version: 4 or 6."""
        return 4 if self is AddressFamily.IPV4 else 6

    @property
    def bits(self) -> int:
        """Length of an address."""
        return 32 if self is AddressFamily.IPV4 else 128


class CapabilityCode(IntEnum):
    """The supported capability codes (RFC 5492); others are ignored."""

    MULTIPROTOCOL = 1
    ROUTE_REFRESH = 2
    EXTENDED_NEXT_HOP = 5
    EXTENDED_MESSAGE = 6
    GRACEFUL_RESTART = 64
    FOUR_OCTET_AS = 65


class AttributeType(IntEnum):
    """Path attributes that are known here; others are passed over if they are optional."""

    ORIGIN = 1
    AS_PATH = 2
    NEXT_HOP = 3
    MULTI_EXIT_DISC = 4
    LOCAL_PREF = 5
    ATOMIC_AGGREGATE = 6
    AGGREGATOR = 7
    COMMUNITIES = 8
    ORIGINATOR_ID = 9
    CLUSTER_LIST = 10
    MP_REACH_NLRI = 14
    MP_UNREACH_NLRI = 15
    EXTENDED_COMMUNITIES = 16
    AS4_PATH = 17
    AS4_AGGREGATOR = 18
    IPV6_EXTENDED_COMMUNITIES = 25
    LARGE_COMMUNITIES = 32


OPTIONAL: Final = 0x80
TRANSITIVE: Final = 0x40
PARTIAL: Final = 0x20
EXTENDED_LENGTH: Final = 0x10
"""The path attribute flag for a length field of two octets (RFC 4271 section 4.3)."""


class Origin(IntEnum):
    """Values of ORIGIN."""

    IGP = 0
    EGP = 1
    INCOMPLETE = 2


class SegmentType(IntEnum):
    """Segments of AS_PATH (RFC 4271 section 4.3, RFC 5065)."""

    AS_SET = 1
    AS_SEQUENCE = 2
    AS_CONFED_SEQUENCE = 3
    AS_CONFED_SET = 4


class ErrorCode(IntEnum):
    """The Error Code of a NOTIFICATION."""

    HEADER = 1
    OPEN = 2
    UPDATE = 3
    HOLD_TIMER_EXPIRED = 4
    FSM = 5
    CEASE = 6
    ROUTE_REFRESH = 7
    SEND_HOLD_TIMER_EXPIRED = 8


class HeaderError(IntEnum):
    """Subcodes of `ErrorCode.HEADER`."""

    NOT_SYNCHRONIZED = 1
    BAD_LENGTH = 2
    BAD_TYPE = 3


class OpenError(IntEnum):
    """Subcodes of `ErrorCode.OPEN`."""

    UNSPECIFIC = 0
    UNSUPPORTED_VERSION = 1
    BAD_PEER_AS = 2
    BAD_IDENTIFIER = 3
    UNSUPPORTED_PARAMETER = 4
    UNACCEPTABLE_HOLD_TIME = 6
    UNSUPPORTED_CAPABILITY = 7


class UpdateError(IntEnum):
    """Subcodes of `ErrorCode.UPDATE`."""

    MALFORMED_ATTRIBUTE_LIST = 1
    UNRECOGNIZED_WELL_KNOWN = 2
    MISSING_WELL_KNOWN = 3
    ATTRIBUTE_FLAGS = 4
    ATTRIBUTE_LENGTH = 5
    INVALID_ORIGIN = 6
    INVALID_NEXT_HOP = 8
    OPTIONAL_ATTRIBUTE = 9
    INVALID_NETWORK = 10
    MALFORMED_AS_PATH = 11


class Cease(IntEnum):
    """Subcodes of `ErrorCode.CEASE` (RFC 4486, RFC 8538, RFC 9384)."""

    MAXIMUM_PREFIXES = 1
    ADMINISTRATIVE_SHUTDOWN = 2
    PEER_DECONFIGURED = 3
    ADMINISTRATIVE_RESET = 4
    CONNECTION_REJECTED = 5
    OTHER_CONFIGURATION_CHANGE = 6
    COLLISION_RESOLUTION = 7
    OUT_OF_RESOURCES = 8
    HARD_RESET = 9
    BFD_DOWN = 10
