"""What is read from a router's messages, and how their faults are named in the log."""

from ipaddress import ip_address

import pytest
from tests.support.bgp_peers import NODE_HOPS, V4, V6, node
from tests.support.bgp_table import MARKER, message

from ferrolb.model import Community
from ferrolb.protocols.bgp import PathAttributes, SessionEnded
from ferrolb.protocols.bgp.as_path import Segment
from ferrolb.protocols.bgp.attributes import SessionTerms
from ferrolb.protocols.bgp.constants import Cease, Origin, SegmentType
from ferrolb.protocols.bgp.errors import BgpError
from ferrolb.protocols.bgp.notification import hard_reset, shutdown
from ferrolb.protocols.bgp.prefixes import read_prefixes
from ferrolb.protocols.bgp.reachability import decode_reach, reach_header
from ferrolb.protocols.bgp.update import Update, decode_update

ORIGIN, PATH, HOP = "40010100", "4002 06 0201 0000fc00", "4003 04 0a000002"
ROUTE, OTHER_ROUTE = bytes.fromhex("18 c00002"), bytes.fromhex("08 0a")


def read(*attributes, routes=ROUTE, withdrawn=b"", is_internal=False, has_four_octet_as=True):
    fields = withdrawn, bytes.fromhex(" ".join(attributes))
    body = b"".join(len(field).to_bytes(2) + field for field in fields) + routes
    return decode_update(
        body, SessionTerms(is_internal=is_internal, has_four_octet_as=has_four_octet_as)
    )


def test_every_attribute_is_read():
    update = read(
        "4001 01 02",
        "4002 06 0202 fc00 5ba0",  # ends with AS_TRANS
        HOP,
        "8004 04 00000007",
        "4005 04 00000064",
        "d008 0008 00000001 00000002",  # with an extended length
        "c011 06 0201 00010000",
        "c020 18 00000001 00000002 00000003 00000004 00000005 00000006",
        withdrawn=OTHER_ROUTE,
        is_internal=True,
        has_four_octet_as=False,
    )
    large = Community(1, 2, 3, is_large=True), Community(4, 5, 6, is_large=True)
    assert update == Update(
        announced={V4: [ROUTE]},
        withdrawn={V4: [OTHER_ROUTE]},
        attributes=PathAttributes(
            origin=Origin.INCOMPLETE,
            as_path=tuple(Segment(SegmentType.AS_SEQUENCE, (asn,)) for asn in (64512, 65536)),
            next_hop=ip_address("10.0.0.2"),
            multi_exit_disc=7,
            local_pref=100,
            communities=frozenset({Community(1), Community(2), *large}),
        ),
    )


def test_only_an_update_without_anything_else_ends_a_familys_table():
    assert read(routes=b"") == Update(end_of_rib=V4)
    assert read("800f 03 000201", routes=b"") == Update(end_of_rib=V6)
    assert read("800f 03 000201", ORIGIN, routes=b"") == Update()
    assert read("800f 05 000201 08fd", routes=b"") == Update(withdrawn={V6: [b"\x08\xfd"]})


@pytest.mark.parametrize(
    ("sent", "meant"), [("17 0a0003", "17 0a0002"), ("09 0ac0", "09 0a80"), ("00", "00")]
)
def test_bits_beyond_a_prefixs_length_count_as_zero(sent, meant):
    data = ROUTE + bytes.fromhex(sent)
    assert read_prefixes(data, 0, len(data), V4) == [ROUTE, bytes.fromhex(meant)]


def test_a_link_local_next_hop_is_sent_twice_and_read_only_without_a_global_one():
    head, local, other = bytes.fromhex("000201 20"), ip_address("fe80::1"), ip_address("fd00::1")
    assert reach_header(V6, local) == head + local.packed * 2 + b"\0"
    for first, hop in (bytes(16), local), (other.packed, other):
        assert decode_reach(head + first + local.packed + b"\0").next_hop == hop


@pytest.mark.parametrize(
    ("flawed", "subcode", "detail", "keeps_route"),
    [
        ("c001 01 00", 4, "attribute 1 with flags 0xc0", False),
        ("4001 02 0000", 5, "attribute 1 of 2 bytes", False),
        ("4001 01 03", 6, "ORIGIN 3", False),
        ("4003 04 e0000001", 8, "NEXT_HOP 224.0.0.1", False),
        ("4002 02 0200", 11, "segment of type 2 with 0 AS numbers", False),
        ("4002 06 0201 00000000", 11, "AS number 0", False),
        (ORIGIN, 1, "attribute 1 again", True),
        ("4005 04 00000064", 9, "attribute 5 from another AS", True),
        ("4006 01 00", 5, "attribute 6 of 1 bytes", True),
        ("c007 06 fc00 0a000002", 9, "AGGREGATOR", True),
        ("c011 00", 9, "AS4_PATH from a peer with AS numbers of 4 octets", True),
    ],
)
def test_a_flawed_attribute_is_named(flawed, subcode, detail, keeps_route):
    """The subcodes are those of RFC 4271 section 4.5."""
    update = read(flawed, ORIGIN, PATH, HOP)
    error = update.flaws[0].error
    assert (error.subcode, str(error), error.data) == (subcode, detail, bytes.fromhex(flawed))
    assert (update.announced if keeps_route else update.withdrawn) == {V4: [ROUTE]}


def test_a_missing_attribute_is_named():
    [error] = (flaw.error for flaw in read(ORIGIN, PATH).flaws)
    assert (error.subcode, str(error), error.data) == (3, "NEXT_HOP is missing", b"\3")


@pytest.mark.parametrize(
    ("attributes", "detail"),
    [
        ("4001 05 00", "an attribute leaves its field"),
        ("4063 00", "attribute 99"),
        ("800f 03 000201" * 2, "two attributes 15"),
        ("400f 03 000201", "attribute 15 with flags 0x40"),
        ("800f 02 0002", "MP_UNREACH_NLRI of 2 bytes"),
        ("800e 04 00020100", "MP_REACH_NLRI of 4 bytes"),
        ("800e 05 0002011000", "next hop of 16 bytes for IPV6"),
        ("800f 04 000201 81", "IPV6 prefix of 129 bits"),
        ("800f 05 000201 10fd", "IPV6 prefix of 16 bits in 1 octets"),
    ],
)
def test_why_an_update_is_unusable(attributes, detail):
    with pytest.raises(BgpError, match=f"^{detail}$"):
        read(attributes, routes=b"")


def opening(parameters="00", *, version=4, asn=64512, hold_s=90, router_id="0a000002"):
    return message(1, bytes.fromhex(f"{version:02x}{asn:04x}{hold_s:04x}{router_id}{parameters}"))


REFUSALS = {
    "the marker is not all ones": bytes(19),
    "message of 0 bytes": MARKER + bytes(3),
    "message type 9": message(9),
    "KEEPALIVE of 20 bytes": message(4, b"\0"),
    "version 3": opening(version=3),
    "AS number 0": opening(asn=0),
    "AS 7 instead of 64512": opening(asn=7),
    "hold time of 1 s": opening(hold_s=1),
    "BGP identifier 0.0.0.0": opening(router_id="00000000"),
    "the node and the router both have the router ID 10.0.0.1": opening(router_id="0a000001"),
    "optional parameters of 5 bytes, 0 there": opening("05"),
    "optional parameter 1": opening("02 0100"),
    "capability 65 of 0 bytes": opening("04 0202 4100"),
    "no address family in common": opening("08 0206 0104 00020001"),
}


@pytest.mark.parametrize("detail", REFUSALS)
def test_why_a_session_is_refused(detail):
    peer = node(asn=64512)
    [dial] = peer.start(now=0)
    peer.on_connected(dial.connection, NODE_HOPS, now=0)
    events = peer.on_bytes(dial.connection, REFUSALS[detail], now=0)
    assert [each.detail for each in events if isinstance(each, SessionEnded)] == [detail]


def test_a_hard_reset_is_told_with_its_cause():
    assert str(hard_reset(shutdown("", Cease.BFD_DOWN))) == "Hard Reset (6/9): BFD Down (6/10)"
