"""The packet that a router must forward back, and the ports of RFC 5881 and RFC 5883."""

import struct
from ipaddress import ip_address

import pytest
from tests.support.checksums import UDP, is_intact_segment

from ferrolb.protocols.bfd.constants import CONTROL_PORT, MULTIHOP_PORT
from ferrolb.protocols.bfd.echo import encode_echo


@pytest.mark.parametrize(
    ("address", "header"),
    [("192.0.2.1", "45 c0 0020 00000000 ff 11 0000"), ("2001:db8::1", "6c000000 000c 11 ff")],
)
def test_an_echo_is_udp_to_the_own_address_with_ttl_255_and_class_cs6(address, header):
    ip = ip_address(address)
    head, addresses, datagram = encode_echo(ip, 0xDEADBEEF).partition(2 * ip.packed)
    assert head == bytes.fromhex(header)
    assert struct.unpack("!HHH2xI", datagram) == (3785, 3785, len(datagram), 0xDEADBEEF)
    assert is_intact_segment(addresses, UDP, datagram)


def test_control_packets_use_the_assigned_ports():
    assert (CONTROL_PORT, MULTIHOP_PORT) == (3784, 4784)
