"""Every type of BGP message that we send, as another decoder sees it."""

import shutil
import struct
import subprocess
from ipaddress import IPv6Address, ip_network
from pathlib import Path

import pytest
from tests.support.bgp_peers import V4, V6, Cable, announce, node, router

from ferrolb.model import Community
from ferrolb.protocols.bgp import (
    Drop,
    PathAttributes,
    encode_router_advertisement,
    encode_router_solicitation,
)

pytestmark = pytest.mark.skipif(shutil.which("tshark") is None, reason="needs tshark")

FIELDS = {
    "type": "bgp.type",
    "flaws": "_ws.malformed",
    "as": "bgp.open.myas",
    "capabilities": "bgp.cap.type",
    "attributes": "bgp.update.path_attribute.type_code",
    "path": "bgp.update.path_attribute.as_path_segment.as4",
    "next hop": "bgp.update.path_attribute.next_hop",
    "next hop 6": "bgp.update.path_attribute.mp_reach_nlri.next_hop.ipv6",
    "community": "bgp.update.path_attribute.community_value",
    "large community": "bgp.large_communities.ldp2",
    "route": "bgp.nlri_prefix",
    "withdrawn": "bgp.withdrawn_prefix",
    "route 6": "bgp.mp_reach_nlri_ipv6_prefix",
    "withdrawn 6": "bgp.mp_unreach_nlri_ipv6_prefix",
    "end": "bgp.notify.major_error",
    "reason": "bgp.notify.communication",
}


def payloads() -> list[bytes]:
    """Return what a node writes in a short session."""
    sent: list[bytes] = []

    def note(data: bytes) -> bytes:
        sent.append(data)
        return data

    communities = frozenset((Community(64513 << 16 | 7), Community(64513, 1, 2, is_large=True)))
    attributes = PathAttributes(multi_exit_disc=9, communities=communities)
    cable = Cable(node(asn=70000, families=frozenset((V4, V6))), router(peer_asn=70000))
    cable.tamper = note
    announce(cable.node, "192.0.2.1/32", "198.51.100.0/24", attributes=attributes)
    announce(cable.node, "2001:db8::1/128", attributes=attributes)
    cable.connect()
    for network in ("192.0.2.1/32", "2001:db8::1/128"):
        cable.node.routes.withdraw(ip_network(network))
    cable.talk(now=1.0)
    end = cable.node.stop("node drain", now=1.0)
    return [data for data in sent if data] + [one.last for one in end if isinstance(one, Drop)]


def pcap(segments: list[bytes]) -> bytes:
    """Write one TCP stream by hand: version 2.4, raw IP, no checksums."""
    out = struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 101)
    sequence = 1
    for number, data in enumerate(segments):
        tcp = struct.pack(">HHIIBBHHH", 40000, 179, sequence, 1, 5 << 4, 0x18, 65535, 0, 0)
        size = 20 + len(tcp) + len(data)
        addresses = bytes((10, 0, 0, 1, 10, 0, 0, 2))
        packet = (
            struct.pack(">BBHHHBBH", 0x45, 0, size, number, 0, 64, 6, 0) + addresses + tcp + data
        )
        out += struct.pack("<IIII", number, 0, len(packet), len(packet)) + packet
        sequence += len(data)
    return out


@pytest.fixture(scope="module")
def seen(tmp_path_factory: pytest.TempPathFactory) -> dict[str, list[str]]:
    """Return all values of each field, in the order of the messages."""
    return decode(pcap(payloads()), FIELDS, tmp_path_factory.mktemp("capture"))


def decode(capture: bytes, fields: dict[str, str], folder: Path) -> dict[str, list[str]]:
    path = folder / "bgp.pcap"
    path.write_bytes(capture)
    command = ["tshark", "-r", str(path), "-T", "fields", "-E", "separator=|"]
    for field in fields.values():
        command += ["-e", field]
    run = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60)
    columns = zip(*(line.split("|") for line in run.stdout.splitlines()), strict=True)
    return {
        name: [value for cell in column for value in cell.split(",") if value]
        for name, column in zip(fields, columns, strict=True)
    }


def test_every_type_of_message_is_understood(seen: dict[str, list[str]]) -> None:
    assert seen["flaws"] == []
    assert set(seen["type"]) == {"1", "2", "3", "4"}
    assert seen["type"][:2] == ["1", "4"]
    assert seen["type"][-1] == "3"


def test_open(seen: dict[str, list[str]]) -> None:
    assert seen["as"] == ["23456"]
    assert seen["capabilities"] == ["1", "1", "2", "6", "64", "65"]


def test_routes(seen: dict[str, list[str]]) -> None:
    assert seen["route"] == ["192.0.2.1", "198.51.100.0"]
    assert seen["route 6"] == ["2001:db8::1"]
    assert set(seen["path"]) == {"70000"}
    assert seen["next hop"] == ["10.0.0.1"]
    assert seen["next hop 6"] == ["fd00::1"]
    assert set(seen["community"]) == {"7"}
    assert set(seen["large community"]) == {"2"}
    assert seen["withdrawn"] == ["192.0.2.1"]
    assert seen["withdrawn 6"] == ["2001:db8::1"]


def test_end(seen: dict[str, list[str]]) -> None:
    assert seen["end"] == ["6"]
    assert seen["reason"] == ["node drain"]


def test_an_unnumbered_session_with_graceful_restart(tmp_path: Path) -> None:
    sent: list[bytes] = []
    own = IPv6Address("fe80::1")
    cable = Cable(
        node(is_graceful_restart=True),
        router(is_graceful_restart=True),
        node_hops={V4: own},
        router_hops={V4: own + 1},
        tamper=lambda data: sent.append(data) or data,
    )
    announce(cable.node, "192.0.2.1/32", attributes=PathAttributes(multi_exit_disc=9, prepend=2))
    cable.connect()
    sent += [one.last for one in cable.node.stop(now=1.0) if isinstance(one, Drop)]
    capture = pcap([data for data in sent if data])
    mac = bytes.fromhex("020000000001")
    for icmp in (encode_router_solicitation(mac), encode_router_advertisement(mac)):
        addresses = own.packed + IPv6Address("ff02::1").packed
        packet = struct.pack(">IHBB", 6 << 28, len(icmp), 58, 255) + addresses + icmp
        capture += struct.pack("<IIII", 99, 0, len(packet), len(packet)) + packet
    expected = {
        "_ws.malformed": [],
        "bgp.cap.gr.timers.restart_time": ["120"],
        "bgp.cap.gr.flag": ["0x80"],
        "bgp.update.path_attribute.multi_exit_disc": ["9"],
        FIELDS["path"]: ["64513"] * 3,
        FIELDS["next hop 6"] + ".link_local": ["fe80::1"],
        "bgp.notify.minor_error_cease": ["9"],
        "icmpv6.type": ["133", "134"],
        "icmpv6.nd.ra.router_lifetime": ["0"],
        "icmpv6.opt.src_linkaddr": [mac.hex(":")] * 2,
    }
    assert decode(capture, {name: name for name in expected}, tmp_path) == expected
