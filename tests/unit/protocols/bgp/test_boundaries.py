"""Each limit and timer at its boundary, as a router sees it. Sections are those of RFC 4271."""

from ipaddress import IPv4Address

import pytest
from tests.support.bgp_peers import NODE, NODE_HOPS, V4, V6, announce, node

from ferrolb.model import Community
from ferrolb.protocols.bgp import Dial, Drop, PathAttributes, Peer
from ferrolb.protocols.bgp.discovery import encode_router_advertisement, encode_router_solicitation

OPEN, UPDATE, NOTIFICATION, KEEPALIVE, ROUTE_REFRESH = range(1, 6)
BAD_LENGTH, BAD_HOLD_TIME, HOLD_EXPIRED, SEND_HOLD_EXPIRED = (1, 2), (2, 6), (4, 0), (8, 0)
BOTH_FAMILIES, EXTENDED_MESSAGES = "0104 00010001 0104 00020001", "0600"
HEADER_BYTES = 19
AS_TRANS = 23456


class Router:
    """A router of AS 64512 with 2-octet AS numbers, which has exchanged OPENs with the node."""

    def __init__(self, peer, *, hold_s=180, capabilities=BOTH_FAMILIES, confirms=True):
        self.peer, self.hold_s, self.capabilities = peer, hold_s, bytes.fromhex(capabilities)
        self.now, self.ended = 0.0, None
        self._note(peer.start(now=0.0))
        self.accept(confirms=confirms)

    def accept(self, *, confirms=True):
        self.peer.on_connected(self.connection, NODE_HOPS, now=self.now)
        [self.open] = self.read(OPEN)
        size = len(self.capabilities)
        fixed = bytes.fromhex(f"04 fc00 {self.hold_s:04x} 0a000002")
        self.send(OPEN, fixed + bytes([size + 2, 2, size]) + self.capabilities)
        if confirms:
            self.send(KEEPALIVE)

    def send(self, kind, body=b""):
        data = b"\xff" * 16 + (HEADER_BYTES + len(body)).to_bytes(2) + bytes([kind]) + body
        self._note(self.peer.on_bytes(self.connection, data, now=self.now))

    def read(self, kind):
        data = b"".join(iter(lambda: self.peer.data_to_send(self.connection, now=self.now), b""))
        bodies = []
        while data:
            size = int.from_bytes(data[16:18])
            if data[18] == kind:
                bodies.append(data[HEADER_BYTES:size])
            data = data[size:]
        return bodies

    def wait(self, seconds):
        until = self.now + seconds
        while (due := self.peer.next_deadline()) is not None and due <= until:
            self.now = due
            self._note(self.peer.on_deadline(now=due))
        self.now = until

    def close(self):
        """Return the seconds until the node connects again."""
        self.peer.on_closed(self.connection, now=self.now)
        pause_s = self.peer.next_deadline() - self.now
        self.wait(pause_s)
        return pause_s

    def _note(self, events):
        for event in events:
            if isinstance(event, Dial):
                self.connection = event.connection
            elif isinstance(event, Drop) and event.last:
                self.ended = self.now, tuple(event.last[HEADER_BYTES:][:2])


def test_the_default_hold_time_is_90_seconds():
    router = Router(node())
    router.wait(100)
    assert (int.from_bytes(router.open[3:5]), router.ended) == (90, (90, HOLD_EXPIRED))


@pytest.mark.parametrize(("hold_s", "is_refused"), [(0, False), (1, True), (2, True), (3, False)])
def test_a_hold_time_is_zero_or_at_least_three_seconds(hold_s, is_refused):
    assert Router(node(), hold_s=hold_s).ended == ((0, BAD_HOLD_TIME) if is_refused else None)


@pytest.mark.parametrize("decodes_updates", [True, False])
@pytest.mark.parametrize(
    ("kind", "body", "ends_at"),
    [(KEEPALIVE, b"", 5 + 9), (UPDATE, bytes(4), 5 + 9), (ROUTE_REFRESH, b"\0\1\0\1", 9)],
)
def test_keepalives_and_updates_restart_the_hold_timer(kind, body, ends_at, decodes_updates):
    router = Router(node(decodes_updates=decodes_updates), hold_s=9)
    router.wait(5)
    router.send(kind, body)
    router.wait(20)
    assert router.ended == (ends_at, HOLD_EXPIRED)


@pytest.mark.parametrize(("hold_s", "ends_at"), [(9, 9), (0, 30)])
def test_an_open_must_be_confirmed_even_without_a_hold_time(hold_s, ends_at):
    router = Router(node(), hold_s=hold_s, confirms=False)
    router.wait(40)
    assert router.ended == (ends_at, HOLD_EXPIRED)


def test_the_keepalive_timer_has_jitter_and_restarts_only_with_what_the_node_sends():
    router = Router(Peer(NODE, jitter=lambda: 0.75), hold_s=12)
    router.wait(1)
    assert router.read(UPDATE)
    router.wait(2.75)
    router.send(KEEPALIVE)
    assert not router.read(KEEPALIVE)
    router.wait(0.25)
    assert router.read(KEEPALIVE) == [b""]


@pytest.mark.parametrize(("hold_s", "ends_at"), [(180, 480), (300, 600)])
def test_the_send_hold_time_is_eight_minutes_or_twice_the_hold_time(hold_s, ends_at):
    """RFC 9687."""
    router = Router(node(hold_time_s=hold_s), hold_s=hold_s)
    router.peer.on_blocked(router.connection, is_blocked=True, now=0.0)
    while not router.ended and router.now < 1000:
        router.send(KEEPALIVE)
        router.wait(60)
    assert router.ended == (ends_at, SEND_HOLD_EXPIRED)


@pytest.mark.parametrize(("settings", "longest_s"), [({}, 10), ({"connect_time_s": 3600}, 3600)])
def test_pauses_double_up_to_the_connect_time(settings, longest_s):
    router = Router(node(**settings))
    assert [router.close() for _ in range(20)] == [min(0.5 * 2**n, longest_s) for n in range(20)]


@pytest.mark.parametrize(("lasts_s", "pause_s"), [(29.75, 2), (30, 0.5)])
def test_a_session_of_30_seconds_ends_the_backoff(lasts_s, pause_s):
    router = Router(node())
    assert [router.close(), router.close()] == [0.5, 1]
    router.accept()
    router.wait(lasts_s)
    assert router.close() == pause_s


@pytest.mark.parametrize(
    ("capabilities", "size", "is_refused"),
    [
        (BOTH_FAMILIES, 22, True),
        (BOTH_FAMILIES, 23, False),
        (BOTH_FAMILIES, 4096, False),
        (BOTH_FAMILIES, 4097, True),
        (EXTENDED_MESSAGES, 65535, False),
    ],
)
def test_the_length_of_a_received_update(capabilities, size, is_refused):
    router = Router(node(decodes_updates=False), capabilities=capabilities)
    router.send(UPDATE, bytes(size - HEADER_BYTES))
    assert router.ended == ((0, BAD_LENGTH) if is_refused else None)


def test_full_updates_never_exceed_4096_bytes():
    """The first prefix takes each length, so that some message ends exactly at the limit."""
    announced, withdrawn = [], []
    for length in range(8, 41, 8):
        router = Router(node(families=frozenset((V4, V6))))
        announce(router.peer, f"fc00::/{length}", *(f"fd00:{n:x}::/32" for n in range(820)))
        announced += router.read(UPDATE)
        router.peer.on_next_hops(router.connection, {V4: IPv4Address("10.0.0.1")})
        withdrawn += router.read(UPDATE)
    assert max(map(len, announced)) == max(map(len, withdrawn)) == 4096 - HEADER_BYTES


@pytest.mark.parametrize(("asn", "short"), [(65535, 65535), (65536, AS_TRANS)])
def test_an_as_number_beyond_two_octets_becomes_as_trans(asn, short):
    """RFC 6793 section 4.2."""
    router = Router(node(asn=asn))
    announce(router.peer, "192.0.2.1/32")
    update = router.read(UPDATE)[0]
    assert int.from_bytes(router.open[1:3]) == short
    assert bytes.fromhex(f"4104 {asn:08x}") in router.open
    assert bytes.fromhex(f"400204 0201 {short:04x}") in update
    assert (bytes.fromhex(f"c01106 0201 {asn:08x}") in update) == (short == AS_TRANS)


@pytest.mark.parametrize(("count", "head"), [(63, "c008fc"), (64, "d0080100"), (255, "d00803fc")])
def test_an_attribute_beyond_255_bytes_has_an_extended_length(count, head):
    router = Router(node())
    attributes = PathAttributes(communities=frozenset(map(Community, range(count))))
    announce(router.peer, "192.0.2.1/32", attributes=attributes)
    assert bytes.fromhex(head) in router.read(UPDATE)[0]


def test_a_drained_route_has_graceful_shutdown_and_the_lowest_preference():
    """RFC 8326."""
    router = Router(node(asn=64512))
    announce(router.peer, "192.0.2.1/32")
    router.peer.routes.set_draining(is_draining=True)
    assert bytes.fromhex("400504 00000000 c00804 ffff0000") in router.read(UPDATE)[0]


def test_graceful_restart_asks_for_120_seconds_with_forwarding_kept():
    """RFC 4724 section 3."""
    capability = bytes.fromhex(f"4006 c{120:03x} 0001 01 80")
    assert capability in Router(node(is_graceful_restart=True)).open


def test_a_shutdown_communication_has_at_most_255_bytes():
    """RFC 9003."""
    drop, _ = Router(node()).peer.stop("x" * 256, now=0.0)
    assert drop.last[HEADER_BYTES:] == bytes([6, 2, 255]) + b"x" * 255


@pytest.mark.parametrize(("mac", "option"), [(b"abcdef", b"\1\1abcdef"), (b"", b"")])
def test_router_discovery_offers_no_default_route(mac, option):
    """RFC 4861 sections 4.1 and 4.2: the router lifetime is 0."""
    assert encode_router_solicitation(mac) == bytes([133]) + bytes(7) + option
    assert encode_router_advertisement(mac) == bytes([134]) + bytes(15) + option
