"""A probe's packets, field by field (RFC 791, RFC 8200, RFC 9293)."""

import struct
from ipaddress import ip_address

import pytest
from tests.support.checksums import TCP, is_intact, is_intact_segment

from ferrolb.protocols.syn.packets import Attempt, read_acceptance

SYN, RST, ACK, ECE = 0x02, 0x04, 0x10, 0x40
DONT_FRAGMENT, HOPS, WINDOW = 0x4000, 16, 1024
MSS_OF_SMALLEST_IPV6_LINK = struct.pack("!BBH", 2, 4, 1280 - 40 - 20)
ENDS = {4: ("192.0.2.1", "198.51.100.7"), 6: ("2001:db8::1", "2001:db8:1::7")}


def attempt_of(version):
    return Attempt(*(ip_address(end).packed for end in ENDS[version]), 40000, 443, 1000)


@pytest.mark.parametrize("version", ENDS)
@pytest.mark.parametrize(
    ("encode", "sequence", "flags", "options"),
    [(Attempt.syn, 1000, SYN, MSS_OF_SMALLEST_IPV6_LINK), (Attempt.reset, 1001, RST, b"")],
    ids=["syn", "reset"],
)
def test_a_packet_is_valid(version, encode, sequence, flags, options):
    attempt = attempt_of(version)
    packet = encode(attempt)
    head, addresses, segment = packet.partition(attempt.source + attempt.destination)
    if version == 4:
        assert struct.unpack("!HHHHBB2x", head) == (
            0x4500,
            len(packet),
            0,
            DONT_FRAGMENT,
            HOPS,
            TCP,
        )
        assert is_intact(head + addresses)
    else:
        assert struct.unpack("!IHBB", head) == (6 << 28, len(segment), TCP, HOPS)
    fields = (40000, 443, sequence, 0, len(segment) // 4 << 4, flags, WINDOW, 0)
    assert struct.unpack_from("!HHIIBBH2xH", segment) == fields
    assert segment[20:] == options
    assert is_intact_segment(addresses, TCP, segment)


@pytest.mark.parametrize(("version", "addresses_at"), [(4, 12), (6, 8)])
def test_only_a_whole_syn_ack_is_an_acceptance(version, addresses_at):
    attempt = attempt_of(version)

    def reply(flags):
        segment = struct.pack("!HHIIBB6x", 443, 40000, 7, 1001, 5 << 4, flags)
        return bytes(addresses_at) + attempt.destination + attempt.source + segment

    for flags in (SYN | ACK, SYN | ACK | ECE):
        assert read_acceptance(reply(flags), version) == attempt
        assert read_acceptance(reply(flags)[:-1], version) is None
    for flags in (SYN, ACK, RST | ACK, SYN | RST | ACK):
        assert read_acceptance(reply(flags), version) is None
