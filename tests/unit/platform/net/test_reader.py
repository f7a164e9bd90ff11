"""What one socket does at a wake-up, with frames that wait in a list."""

from collections import deque
from ipaddress import IPv4Address
from typing import cast

import pytest

from ferrolb.model import InterfaceRule, MacAddress, ServiceKey
from ferrolb.platform.net.answering import STALL_S, FreezeDetector
from ferrolb.platform.net.frames import MAX_FRAMES, MAX_SINGLES, STEADY_S, _Reader
from ferrolb.platform.net.packet import PacketSocket, SendResult
from ferrolb.protocols.arp_ndp import Announcer, ArpPacket, Interface, encode_arp
from ferrolb.protocols.arp_ndp.announcer import RETURN_S

MAC = MacAddress(bytes.fromhex("02aabbccdd01"))
CLIENT = bytes.fromhex("0200000000aa")
VIP = IPv4Address("192.0.2.1")


class Socket:
    """A packet socket in memory."""

    index = 7

    def __init__(self):
        self.sock = self
        self.waiting: deque[bytes] = deque()
        self.sent: list[bytes] = []
        self.result = SendResult.SENT
        self.misses = 0

    def recv(self, size):
        if not self.waiting:
            self.misses += 1
            raise BlockingIOError
        return self.waiting.popleft()[:size]

    def send(self, frame):
        self.sent.append(frame)
        return self.result


class Counts:
    """An observer that writes down each call."""

    def __init__(self):
        self.told: list[tuple[object, ...]] = []

    def __getattr__(self, name):
        return lambda *what: self.told.append((name, *what))


class ReaderOnSocket:
    """The reader of one socket, which has to answer for one address."""

    def __init__(self):
        self.sock = Socket()
        self.observer = Counts()
        self.troubles: list[str] = []
        self.now = 0.0
        self.beat = FreezeDetector()
        announcer = self.announcer = Announcer(refresh_s=0)
        used = Interface(
            index=7, name="eth0", mac=MAC, link_local=None, has_arp=True, has_ndp=False
        )
        announcer.set_interfaces({7: used}, now=0.0)
        announcer.announce(ServiceKey("shop", "web"), {VIP: InterfaceRule()}, now=0.0)
        self.inner = _Reader(
            cast("PacketSocket", self.sock),
            announcer,
            self.observer,
            lambda: self.troubles.append("trouble"),
            beat=self.beat,
            clock=lambda: self.now,
        )

    def wake(self):
        """Wake the reader as the loop does, as long as frames wait; return how often."""
        wakes = 0
        while self.sock.waiting:
            self.now += STEADY_S / 2
            self.inner.on_readable()
            wakes += 1
        return wakes


@pytest.fixture
def reader():
    return ReaderOnSocket()


def question(number: int = 2) -> bytes:
    sender = IPv4Address(f"192.0.2.{number}").packed
    return encode_arp(
        ArpPacket(b"\xff" * 6, CLIENT, 1, CLIENT, sender, bytes(6), VIP.packed),
    )


def askers(frames) -> list[int]:
    return [frame[41] for frame in frames]


def test_each_frame_is_answered_in_order_and_counted_once(reader):
    for number in range(2, 7):
        reader.sock.waiting.append(question(number))
        reader.wake()
    reader.sock.waiting += [question(number) for number in range(7, 200)]
    reader.wake()
    assert askers(reader.sock.sent) == list(range(2, 200))
    assert reader.observer.told == [("answered", VIP)] * 198


def test_a_backlog_after_single_frames_is_found_soon(reader):
    for _ in range(100):
        reader.sock.waiting.append(question())
        assert reader.wake() == 1
    reader.sock.waiting += [question()] * (3 * MAX_FRAMES)
    assert reader.wake() <= MAX_SINGLES + 3


def test_a_backlog_after_a_backlog_is_taken_at_once(reader):
    reader.sock.waiting += [question()] * 2
    reader.wake()
    reader.sock.waiting += [question()] * MAX_FRAMES
    assert reader.wake() == 1


def test_all_that_waits_is_dealt_with_when_an_address_is_about_to_come(reader):
    reader.sock.waiting.append(question())
    reader.wake()
    reader.sock.waiting += [question()] * 3
    reader.inner.catch_up()
    assert len(reader.sock.sent) == 4


def test_a_backlog_after_a_pause_is_taken_as_fast_as_may_be(reader):
    for _ in range(5):
        reader.sock.waiting.append(question())
        reader.wake()
    reader.now += STEADY_S
    reader.sock.waiting += [question()] * (3 * MAX_FRAMES)
    assert reader.wake() == 3


def test_single_frames_in_close_succession_are_not_each_followed_by_a_look_in_vain(reader):
    rounds = 50 * (MAX_SINGLES + 1)
    for _ in range(rounds):
        reader.sock.waiting.append(question())
        reader.wake()
    assert reader.sock.misses == 50


def test_after_a_longer_wait_one_looks_whether_several_have_gathered(reader):
    for _ in range(100):
        reader.now += STEADY_S
        reader.sock.waiting.append(question())
        reader.wake()
    assert reader.sock.misses == 100


def test_an_answer_that_cannot_be_sent_is_counted_as_asked_and_failed(reader):
    reader.sock.result = SendResult.BUSY
    reader.sock.waiting.append(question())
    reader.wake()
    assert reader.observer.told == [("request_received", VIP), ("send_failed", VIP)]


def test_a_socket_that_reports_its_interface_down_is_trouble(reader):
    def recv(size):
        raise OSError

    reader.inner._recv = recv
    reader.inner.on_readable()
    assert reader.troubles == ["trouble"]


def claim() -> bytes:
    """Return the frame with which another speaker takes the address over."""
    return encode_arp(ArpPacket(b"\xff" * 6, CLIENT, 1, CLIENT, VIP.packed, bytes(6), VIP.packed))


@pytest.mark.parametrize("is_given", [False, True])
def test_a_claim_gets_an_answer_unless_the_address_is_to_move_there(reader, is_given):
    reader.observer.yields = lambda _: is_given
    reader.sock.waiting.append(claim())
    reader.wake()
    assert len(reader.sock.sent) == (not is_given)


def test_questions_that_waited_during_a_stall_are_dropped_and_claims_are_not(reader):
    reader.beat.at = 0.0
    reader.now = STALL_S + 0.1
    reader.sock.waiting += [question(), question(), claim(), question()]
    reader.wake()
    assert reader.sock.sent == []
    assert reader.observer.told[0] == ("stalled",)
    claims = [what for word, *what in reader.observer.told if word == "claimed"]
    assert claims == [[VIP, CLIENT]]
    reader.beat.at = reader.now
    reader.sock.waiting.append(question())
    reader.wake()
    assert len(reader.sock.sent) == 1


def test_a_stall_between_two_frames_of_one_wake_up_makes_the_rest_stale(reader):
    def send_and_stall(frame):
        reader.now += 2 * STALL_S
        reader.sock.waiting += [question(3), question(4)]
        reader.inner._send = reader.sock.send
        return reader.sock.send(frame)

    reader.beat.at, reader.inner._send = 0.0, send_and_stall
    reader.sock.waiting.append(question(2))
    reader.wake()
    assert askers(reader.sock.sent) == [2]


@pytest.mark.parametrize("is_taken", [False, True])
def test_one_announcement_follows_the_questions_of_a_stall(reader, is_taken):
    """It waits a moment, in which the record of a successor may be read."""
    announcer = reader.announcer
    while (due := announcer.next_deadline()) is not None:
        announcer.frames_to_send(now=due)
    reader.observer.yields = lambda claimed: announcer.take_back(claimed.ip, now=reader.now)
    reader.beat.at, reader.now = 10.0, 10.0 + 2 * STALL_S
    reader.sock.waiting += [question(), question(3), *is_taken * [claim()], question()]
    reader.wake()
    assert reader.troubles
    assert announcer.next_deadline() == reader.now + RETURN_S
    request, reply = announcer.frames_to_send(now=reader.now + RETURN_S)
    assert request.ip == reply.ip == VIP
    assert announcer.frames_to_send(now=reader.now + 1) == []


def test_an_owner_that_is_back_answers_only_after_its_claim_however_late_that_is(reader):
    """Until the claim, the successor answers."""
    announcer = reader.announcer
    announcer.frames_to_send(now=0.0)
    announcer.take_back(VIP, now=0.0)
    reader.now = 3 * RETURN_S
    reader.sock.waiting.append(question(2))
    reader.wake()
    assert announcer.frames_to_send(now=reader.now)
    reader.sock.waiting.append(question(3))
    reader.wake()
    assert askers(reader.sock.sent) == [3]


def test_a_claim_during_a_second_stall_is_heard_before_the_address_is_taken_back(reader):
    """It may be that of a better node, to which the address has to be left."""
    announcer = reader.announcer
    announcer.frames_to_send(now=0.0)
    reader.observer.yields = lambda claimed: announcer.take_back(claimed.ip, now=reader.now)
    for _ in range(2):
        reader.beat.at, reader.now = reader.now, reader.now + 2 * STALL_S
        reader.sock.waiting += [claim(), question(), claim()]
        reader.wake()
    assert [word for word, *_ in reader.observer.told].count("claimed") == 2
    assert announcer.next_deadline() == reader.now + RETURN_S
    assert reader.sock.sent == []
