"""The constants of memberlist's protocol, and the limits on untrusted input."""

from __future__ import annotations

from enum import IntEnum, StrEnum
from typing import Final


class MessageType(IntEnum):
    """First byte of a message or of a layer around messages."""

    PING = 0
    INDIRECT_PING = 1
    ACK = 2
    SUSPECT = 3
    ALIVE = 4
    DEAD = 5
    PUSH_PULL = 6
    COMPOUND = 7
    USER = 8
    COMPRESS = 9
    ENCRYPT = 10
    NACK = 11
    HAS_CRC = 12
    ERROR = 13
    HAS_LABEL = 244


class DropReason(StrEnum):
    """Why a received gossip message or connection was discarded; the values are metric labels."""

    EMPTY = "empty"
    UNKNOWN_TYPE = "unknown_type"
    MALFORMED = "malformed"
    """The message is truncated, or does not have the format that its type requires."""
    BAD_CHECKSUM = "bad_checksum"
    LABEL = "label"
    """The message has a memberlist label, so it is for another cluster: this one uses none."""
    PLAINTEXT = "plaintext"
    """Not encrypted, though this cluster is."""
    UNDECRYPTABLE = "undecryptable"
    """The message was encrypted with an unknown key or altered in transit, or we have no key."""
    TOO_LARGE = "too_large"
    """The input has more bytes, messages or entries than this module's limits allow."""
    TOO_DEEP = "too_deep"
    """The message is nested in more compound, checksum or compression layers than allowed."""
    BAD_ADDRESS = "bad_address"
    """The message gives a member an address at which it cannot be reached."""
    BAD_VERSION = "bad_version"
    """Protocol versions that are missing, contradict themselves, or exclude this member."""
    WRONG_NODE = "wrong_node"
    """A ping for another member."""
    UNKNOWN_NODE = "unknown_node"
    """The message declares a member suspect or dead that this member does not know."""
    ADDRESS_CONFLICT = "address_conflict"
    """The message gives a known member's name with a different address."""
    MEMBERS_FULL = "members_full"
    RELAYS_FULL = "relays_full"
    """A request to ping a member on another's behalf exceeded `RELAYS_MAX` or `RELAYS_PER_S`."""
    STREAMS_FULL = "streams_full"
    """A TCP connection was refused or closed: too many were open, or buffered too much in all."""
    STREAM_TIMEOUT = "stream_timeout"
    STREAM_CLOSED = "stream_closed"
    """Closed by the peer in the middle of a message."""
    REMOTE_ERROR = "remote_error"
    """The peer answered that it could not read the request."""
    UNEXPECTED = "unexpected"
    """An ack, nack or other reply that no pending ping or push/pull awaits."""


PROTOCOL_VERSION_MIN: Final = 1
PROTOCOL_VERSION_MAX: Final = 5
PROTOCOL_VERSION: Final = 2
"""The protocol version that this member speaks; the same as MetalLB's speakers."""

VERSION_TCP_PING: Final = 3
VERSION_NACK: Final = 4
VERSION_CRC: Final = 5
"""The protocol version from which a member understands checksums."""

INCARNATION_MAX: Final = 2**32 - 1
SEQUENCE_MODULUS: Final = 2**32

DATAGRAM_MAX_BYTES: Final = 65_535
"""Largest datagram accepted; members themselves send at most `udp_buffer_size`."""

INFLATED_DATAGRAM_MAX_BYTES: Final = 65_536
"""Limit on the decompressed size of one datagram. Members fill a datagram before they compress
it, so they stay below this; LZW can reach 1:700."""

INFLATED_STREAM_MAX_BYTES: Final = 2_097_152
"""Limit on the decompressed size of a TCP message. `MEMBERS_MAX` entries with the longest names
take 1.9 MB without metadata, which MetalLB's speakers do not have."""

PLAIN_STREAM_MAX_BYTES: Final = 2_097_152
"""Limit on the size of an unencrypted TCP message."""

FRAME_MAX_BYTES: Final = 20_971_520
"""The longest encrypted frame on a connection, memberlist's own limit."""

STREAM_BUFFERS_MAX_BYTES: Final = 33_554_432
"""Limit on the incomplete messages of all connections together: one maximal frame and many
ordinary ones. Beyond it, the connection with the largest buffer is closed."""

INCOMING_STREAMS_MAX: Final = 128
"""Connections served at a time, as memberlist; each lives for `tcp_timeout_s` at most."""

JOIN_CONCURRENCY: Final = 32
"""Peers joined in parallel. A dead one blocks its slot for `tcp_timeout_s`, but 32 dead ones are
unlikely in a working cluster."""

NESTING_MAX: Final = 4
"""Layers around a message in a datagram. Members make three: checksum, compression, compound."""

MESSAGES_PER_DATAGRAM_MAX: Final = 2_048
"""The most gossip messages accepted in one datagram, including those in nested compound messages.

That is ample, because a meaningful message takes 30 bytes.
"""

MEMBERS_MAX: Final = 5_000
"""The most gossip members that are tracked, dead ones included; they take about 5 MB.

This is the largest number of nodes that Kubernetes itself is built for.
"""

NAME_MAX_BYTES: Final = 253
"""The longest name of a Kubernetes node."""

META_MAX_BYTES: Final = 512
"""The size limit for the metadata that a member gossips about itself, as in memberlist."""

MAP_ITEMS_MAX: Final = 32
"""The most fields accepted in one gossip message.

The largest message has eight; the rest is room for later protocol versions.
"""

VALUE_DEPTH_MAX: Final = 4
"""Deepest nesting of a msgpack value in an unknown field, which is skipped."""

USER_STREAMS_MAX: Final = 128
USER_STREAM_S: Final = 1.0
"""How many TCP connections for user messages may be opening at once, and for how long."""

USER_MESSAGE_MAX_BYTES: Final = 65_536
"""The size limit for application data (a memberlist "user message") received over TCP."""

RELAYS_MAX: Final = 256
"""The most indirect pings that this member has pending on behalf of other members.

That is ample: if all members ask three others each second to ping a dead one, each has three
pending on average.
"""

RELAYS_PER_S: Final = 100
"""Indirect pings a second, so that a stranger cannot make a member ping others at any rate."""

COMPRESS_MAX_BYTES: Final = 65_536
"""Longest TCP message that is compressed; every member also reads uncompressed ones.

To compress all that is known of 5,000 members takes 50 ms.
"""

COMPRESS_MIN_BYTES: Final = 128
"""Shortest datagram that is compressed: shorter ones do not shrink, and a ping must be quick."""
