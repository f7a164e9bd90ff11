"""Numbers of the protocol, by their names in RFC 9113.

Plain integers: operations on an enum's members cost more than all the rest of reading a frame.
"""

from __future__ import annotations

from typing import Final

PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
"""The connection preface, which a client sends first (section 3.4)."""

MAX_FRAME_BYTES: Final = 16_384
"""The largest frame payload: the default of SETTINGS_MAX_FRAME_SIZE, which we keep (4.2)."""


# types of frames (section 6)
DATA: Final = 0x00
HEADERS: Final = 0x01
RST_STREAM: Final = 0x03
SETTINGS: Final = 0x04
PUSH_PROMISE: Final = 0x05
PING: Final = 0x06
GOAWAY: Final = 0x07
WINDOW_UPDATE: Final = 0x08
CONTINUATION: Final = 0x09

# their flags; the first bit depends on the type
ACK: Final = 0x01
END_STREAM: Final = 0x01
END_HEADERS: Final = 0x04
PADDED: Final = 0x08
PRIORITY: Final = 0x20

# settings (6.5.2)
HEADER_TABLE_SIZE: Final = 0x01
ENABLE_PUSH: Final = 0x02
MAX_CONCURRENT_STREAMS: Final = 0x03
INITIAL_WINDOW_SIZE: Final = 0x04

# error codes (7)
PROTOCOL_ERROR: Final = 0x01
REFUSED_STREAM: Final = 0x07
CANCEL: Final = 0x08
HTTP_1_1_REQUIRED: Final = 0x0D
