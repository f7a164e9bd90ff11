"""rtnetlink's codec on messages built by hand and on a real one of the kernel."""

import struct
from ipaddress import ip_address

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ferrolb.model import MacAddress
from ferrolb.platform.net import NetlinkError
from ferrolb.platform.netlink import (
    AddressMessage,
    DumpDone,
    LinkMessage,
    Lost,
    MessageType,
    NeighbourMessage,
    decode_messages,
    encode_dump_request,
)


def attribute(kind, value):
    return (struct.pack("=HH", 4 + len(value), kind) + value).ljust(
        (4 + len(value) + 3) & ~3, b"\0"
    )


def message(kind, body=b"", *, flags=0, sequence=7):
    return struct.pack("=IHHII", 16 + len(body), kind, flags, sequence, 0) + body


def link(*attributes, family=0, index=3, flags=0x11043, kind=MessageType.NEW_LINK):
    body = struct.pack("=BxHiII", family, 1, index, flags, 0)
    return message(kind, body + b"".join(attributes))


def address(*attributes, family=10, index=3, flags=0x80, kind=MessageType.NEW_ADDRESS):
    return message(kind, struct.pack("=BBBBI", family, 64, flags, 0, index) + b"".join(attributes))


NAME, MAC = attribute(3, b"eth0\0"), attribute(1, b"\2\0\0\0\0\2")
LINK_LOCAL = ip_address("fe80::2")


def one_link(raw) -> LinkMessage:
    (found,) = decode_messages(raw)
    assert isinstance(found, LinkMessage)
    return found


def test_link():
    (found,) = decode_messages(link(NAME, MAC, attribute(10, struct.pack("=I", 9))))
    assert found == LinkMessage(
        index=3,
        flags=0x11043,
        name="eth0",
        mac=MacAddress(b"\2\0\0\0\0\2"),
        master=9,
        is_gone=False,
    )


def test_link_gone():
    found = one_link(link(NAME, kind=MessageType.DEL_LINK))
    assert (found.index, found.is_gone) == (3, True)


def test_what_a_bridge_says_of_its_port_is_not_the_link_itself():
    assert decode_messages(link(NAME, family=7, kind=MessageType.DEL_LINK)) == []


SCANNED = attribute(11, struct.pack("=HH", 8, 0x8B19) + bytes(4))
"""IFLA_WIRELESS with the event SIOCGIWSCAN."""


@pytest.mark.parametrize(
    ("attributes", "is_whole"),
    [
        ((NAME, SCANNED), False),
        ((NAME,), False),
        ((NAME, MAC), True),
        ((NAME, attribute(4, struct.pack("=I", 1500))), True),  # without an address: a tunnel
    ],
    ids=["wireless", "name", "ethernet", "tunnel"],
)
def test_a_message_that_does_not_describe_the_link_says_so(attributes, is_whole):
    assert one_link(link(*attributes)).is_whole is is_whole


def test_address_flags_of_the_attribute_win_over_the_header():
    raw = address(attribute(1, LINK_LOCAL.packed), attribute(8, struct.pack("=I", 0x248)))
    assert decode_messages(raw) == [
        AddressMessage(index=3, address=LINK_LOCAL, flags=0x248, prefix_length=64)
    ]


def test_on_a_point_to_point_link_the_local_address_counts():
    local, peer = ip_address("10.0.0.1"), ip_address("10.0.0.2")
    raw = address(attribute(1, peer.packed), attribute(2, local.packed), family=2)
    assert decode_messages(raw) == [
        AddressMessage(index=3, address=local, flags=0x80, prefix_length=64)
    ]


@pytest.mark.parametrize(
    "raw",
    [address(), address(attribute(1, b"123")), address(attribute(1, bytes(16)), family=28)],
    ids=["none", "wrong size", "unknown family"],
)
def test_address_message_without_a_known_address_is_passed_over(raw):
    assert decode_messages(raw) == []


def test_several_messages_in_one_datagram():
    raw = (
        link(NAME)
        + message(MessageType.NOOP)
        + message(99, b"1234")
        + address(attribute(1, LINK_LOCAL.packed), kind=MessageType.DEL_ADDRESS)
    )
    first, second = decode_messages(raw)
    assert isinstance(first, LinkMessage)
    assert isinstance(second, AddressMessage)
    assert first.name == "eth0"
    assert second.is_gone


def test_ends_and_errors():
    raw = (
        message(MessageType.DONE, struct.pack("=i", 0))
        + message(MessageType.DONE)
        + message(MessageType.ERROR, struct.pack("=i", -16))
    )
    assert decode_messages(raw) == [DumpDone(7), DumpDone(7), DumpDone(7, 16)]


def test_overrun_and_interrupted_dump_mean_that_something_is_lost():
    assert decode_messages(message(MessageType.OVERRUN)) == [Lost()]
    assert decode_messages(message(MessageType.NOOP, flags=0x10)) == [Lost()]


@pytest.mark.parametrize(
    "raw",
    [
        b"1234",
        struct.pack("=IHHII", 15, 16, 0, 0, 0),
        struct.pack("=IHHII", 17, 16, 0, 0, 0),
        message(MessageType.NEW_LINK, b"short"),
        message(MessageType.NEW_ADDRESS, b"short"),
        link(struct.pack("=HH", 3, 3)),
        link(struct.pack("=HH", 5, 3)),
    ],
    ids=["header", "too small", "too large", "link", "address", "attribute 3", "attribute 5"],
)
def test_wrong_lengths_are_refused(raw):
    with pytest.raises(NetlinkError):
        decode_messages(raw)


def test_name_is_bounded_and_ends_at_zero():
    found = one_link(link(attribute(3, b"n" * 40)))
    assert found.name == "n" * 15


def test_requests():
    request = encode_dump_request(MessageType.GET_LINK, sequence=5)
    assert struct.unpack("=IHHII", request[:16]) == (32, 18, 0x301, 5, 0)
    request = encode_dump_request(MessageType.GET_ADDRESS, sequence=6)
    assert struct.unpack("=IHHII", request[:16]) == (24, 22, 0x301, 6, 0)


SEEDS = [
    link(NAME, MAC, attribute(10, struct.pack("=I", 9))),
    address(attribute(1, LINK_LOCAL.packed), attribute(8, struct.pack("=I", 0x80))),
    message(MessageType.DONE, bytes(4)),
]


@given(st.binary(max_size=300))
def test_any_bytes_decode_or_are_refused(raw):
    try:
        found = decode_messages(raw)
    except NetlinkError:
        return
    assert len(found) <= 2 * (len(raw) // 16)


@given(st.sampled_from(SEEDS), st.data())
def test_damaged_messages_decode_or_are_refused(seed, data):
    raw = bytearray(seed)
    for _ in range(data.draw(st.integers(1, 4))):
        raw[data.draw(st.integers(0, len(raw) - 1))] = data.draw(st.integers(0, 255))
    try:
        found = decode_messages(bytes(raw))
    except NetlinkError:
        return
    assert len(found) <= 2 * (len(raw) // 16)


def neighbour(*attributes, family=2):
    body = struct.pack("=B3xiHBB", family, 3, 2, 0, 1)
    return message(MessageType.NEW_NEIGHBOUR, body + b"".join(attributes))


def test_neighbour():
    mac = attribute(2, b"\2\0\0\0\0\2")
    assert decode_messages(neighbour(attribute(1, b"\x0a\0\0\1"), mac)) == [
        NeighbourMessage(address=ip_address("10.0.0.1"), mac=MacAddress(b"\2\0\0\0\0\2"))
    ]
    assert decode_messages(neighbour(attribute(1, LINK_LOCAL.packed), mac, family=10)) == [
        NeighbourMessage(address=LINK_LOCAL, mac=MacAddress(b"\2\0\0\0\0\2"))
    ]


def test_neighbour_that_has_not_answered_yet_is_none():
    assert decode_messages(neighbour(attribute(1, b"\x0a\0\0\1"))) == []


def test_neighbour_message_that_is_cut_off_is_refused():
    with pytest.raises(NetlinkError):
        decode_messages(message(MessageType.NEW_NEIGHBOUR, b"\2\0\0\0"))
