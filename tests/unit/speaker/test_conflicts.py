"""Users are warned of another host that has an address, as long as it has it."""

import asyncio
from ipaddress import IPv4Address

import pytest
from tests.fakes.event_recorder import FakeRecorder
from tests.fakes.virtual_time import run_virtual
from tests.support.background import in_background

from ferrolb.model import InterfaceRule, IPAddress, MacAddress, NodeName, ServiceKey
from ferrolb.platform.reconcile import EventSubject
from ferrolb.protocols.arp_ndp import (
    ASK_S,
    CONFIRM_S,
    GONE_S,
    Announcer,
    ArpPacket,
    Claimed,
    Interface,
    encode_arp,
)
from ferrolb.speaker.layer2.conflicts import Conflicts

VIP = IPv4Address("10.0.0.5")
HOST = MacAddress(bytes.fromhex("0200000000bb"))
WEB, DNS = ServiceKey("default", "web"), ServiceKey("default", "dns")
ETH0 = Interface(
    index=1,
    name="eth0",
    mac=MacAddress(bytes.fromhex("020000000001")),
    link_local=None,
    has_arp=True,
    has_ndp=False,
)


class ContestedNode:
    """One node, and a host that may have the address as well."""

    def __init__(self):
        self.now = 0.0
        self.host_has_it = True
        self.speakers: set[MacAddress] = set()
        self.recorder = FakeRecorder()
        self.services = {WEB: "u-web"}
        self.announcer = Announcer(refresh_s=0)
        self.announcer.set_interfaces({1: ETH0}, now=0.0)
        self.conflicts = Conflicts(
            node=NodeName("n1"),
            announcer=self.announcer,
            recorder=self.recorder,
            ask=self.ask,
            users=self.users,
            is_speaker=self.speakers.__contains__,
        )

    def users(self, ips):
        for ip in self.announcer.addresses.keys() & ips:
            for key, uid in self.services.items():
                names = {"kind": "Service", "namespace": "default", "name": key.name}
                yield ip, key, EventSubject(api_version="v1", uid=uid, **names)

    def ask(self, ip):
        if self.host_has_it:
            packet = ArpPacket(ETH0.mac, HOST, 2, HOST, ip.packed, ETH0.mac, bytes(4))
            claimed = self.announcer.on_frame(1, encode_arp(packet), now=self.now)
            assert isinstance(claimed, Claimed)
            self.conflicts.on_claim(claimed.ip, claimed.mac, now=self.now)

    def announce(self, *keys):
        self.conflicts.touch()
        for key in (WEB, DNS):
            ips: list[IPAddress] = [VIP] if key in keys else []
            self.announcer.announce(key, dict.fromkeys(ips, InterfaceRule()), now=self.now)

    def run(self, seconds):
        end = self.now + seconds
        while self.now < end:
            self.conflicts.step(now=self.now)
            self.now += 0.5


@pytest.fixture
def node():
    found = ContestedNode()
    found.announce(WEB)
    return found


def test_service_is_told_who_has_its_address_and_where(node):
    node.run(3 * CONFIRM_S)
    [(subject, note)] = node.recorder.events
    assert (subject.name, note.type, note.reason) == ("web", "Warning", "addressClaimed")
    for part in ("02:00:00:00:00:bb", '"10.0.0.5"', '"eth0"', '"n1"'):
        assert part in note.message
    assert [subject.name for subject, _ in node.recorder.held.values()] == ["web"]


def test_it_is_held_while_it_lasts(node):
    node.run(600.0)
    assert len(node.recorder.events) == len(node.recorder.held) == 1
    node.host_has_it = False
    node.run(GONE_S + 2 * ASK_S)
    assert node.recorder.held == {}


def test_what_is_announced_elsewhere_now_is_not_held(node):
    node.run(3 * CONFIRM_S)
    node.announce()
    node.run(1.0)
    assert node.recorder.held == {}


def test_service_that_comes_to_share_the_address_is_told_too(node):
    node.run(3 * CONFIRM_S)
    node.services[DNS] = "u-dns"
    node.announce(WEB, DNS)
    node.run(1.0)
    assert [subject.name for subject, _ in node.recorder.events] == ["web", "dns"]


def test_another_speaker_is_no_stranger(node):
    """The two may not hear of each other for a while, and announce the same."""
    node.speakers.add(HOST)
    node.run(600.0)
    assert node.recorder.events == []


def test_a_host_that_is_no_longer_a_speaker_is_reported_after_ten_seconds():
    node = ContestedNode()
    node.speakers.add(HOST)
    node.announce(WEB)
    node.run(ASK_S + CONFIRM_S)
    assert node.conflicts.claimants() == {}
    node.speakers.clear()
    node.run(10)
    node.ask(VIP)
    node.run(2 * CONFIRM_S)
    assert node.conflicts.claimants() == {VIP: HOST}


def test_other_hosts_are_sought_for_640_addresses_a_second(monkeypatch):
    asked = []
    monkeypatch.setattr(
        ContestedNode, "ask", lambda *_: asked.append(asyncio.get_running_loop().time())
    )

    async def story():
        node = ContestedNode()
        node.announcer.announce(WEB, {VIP + n: InterfaceRule() for n in range(641)}, now=0)
        async with in_background(node.conflicts.run()):
            await asyncio.sleep(ASK_S)

    run_virtual(story())
    assert asked[-1] - asked[0] == pytest.approx(1)
