"""The Internet checksum as a receiver checks it (RFC 1071)."""

import struct

TCP, UDP = 6, 17


def is_intact(data: bytes) -> bool:
    total = sum(word for (word,) in struct.iter_unpack("!H", data))
    while total > 0xFFFF:
        total = (total & 0xFFFF) + (total >> 16)
    return total == 0xFFFF


def is_intact_segment(addresses: bytes, protocol: int, segment: bytes) -> bool:
    return is_intact(addresses + struct.pack("!HH", protocol, len(segment)) + segment)
