"""BGP machines that talk to each other, or to a test, without a network."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Address, IPv6Address, ip_network

from ferrolb.protocols.bgp import (
    AddressFamily,
    ConnectionId,
    Dial,
    Drop,
    Event,
    PathAttributes,
    Peer,
    PeerSettings,
    SessionEnded,
    SessionUp,
)

V4, V6 = AddressFamily.IPV4, AddressFamily.IPV6
NODE = PeerSettings(
    asn=64513, peer_asn=64512, router_id=IPv4Address("10.0.0.1"), families=frozenset((V4,))
)
ROUTER = PeerSettings(
    asn=64512, peer_asn=64513, router_id=IPv4Address("10.0.0.2"), families=frozenset((V4, V6))
)
NODE_HOPS = {V4: IPv4Address("10.0.0.1"), V6: IPv6Address("fd00::1")}
ROUTER_HOPS = {V4: IPv4Address("10.0.0.2"), V6: IPv6Address("fd00::2")}
PLAIN = PathAttributes()


def full() -> float:
    """No jitter."""
    return 1.0


def node(**changes) -> Peer:
    return Peer(replace(NODE, **changes), jitter=full)


def router(**changes) -> Peer:
    return Peer(replace(ROUTER, **changes), jitter=full)


@dataclass
class Cable:
    """A node that dials a router; bytes travel at once, `slice_bytes` at a time."""

    node: Peer
    router: Peer
    node_hops: dict = field(default_factory=lambda: NODE_HOPS)
    router_hops: dict = field(default_factory=lambda: ROUTER_HOPS)
    slice_bytes: int = 1 << 20
    tamper: Callable[[bytes], bytes] = lambda data: data
    """Changes what the node sends."""
    news: list[Event] = field(default_factory=list)
    """Of the node."""
    router_news: list[Event] = field(default_factory=list)
    node_end: ConnectionId | None = None
    router_end: ConnectionId | None = None

    def connect(self, *, now: float = 0.0) -> Cable:
        """Start both, and let them talk until they have nothing to say."""
        self.router.start(now=now)  # its own attempts lead nowhere
        (dial,) = (e for e in self.node.start(now=now) if isinstance(e, Dial))
        self.attach(dial.connection, now=now)
        return self

    def attach(self, connection: ConnectionId, *, now: float) -> None:
        self.node_end = connection
        self.router_end = self.router.on_accepted(self.router_hops, now=now)
        self.note(self.node.on_connected(connection, self.node_hops, now=now), [], now=now)
        self.talk(now=now)

    def talk(self, *, now: float) -> None:
        """Carry bytes both ways until there are none."""
        while self.node_end is not None:
            out = self.tamper(self.node.data_to_send(self.node_end, now=now))
            for piece in self._slices(out):
                if self.router_end is not None:
                    self.note([], self.router.on_bytes(self.router_end, piece, now=now), now=now)
            back = b""
            if self.router_end is not None:
                back = self.router.data_to_send(self.router_end, now=now)
            for piece in self._slices(back):
                if self.node_end is not None:
                    self.note(self.node.on_bytes(self.node_end, piece, now=now), [], now=now)
            if not out and not back:
                return

    def note(self, ours: list[Event], theirs: list[Event], *, now: float) -> None:
        """Keep the events, and carry a last message over before a connection ends."""
        self.news += [event for event in ours if isinstance(event, SessionUp | SessionEnded)]
        self.router_news += [e for e in theirs if isinstance(e, SessionUp | SessionEnded)]
        for event in ours:
            if isinstance(event, Drop) and event.connection == self.node_end:
                self.node_end, end = None, self.router_end
                if end is not None:
                    self.note([], self.router.on_bytes(end, event.last, now=now), now=now)
                    self.note([], self.router.on_closed(end, now=now), now=now)
        for event in theirs:
            if isinstance(event, Drop) and event.connection == self.router_end:
                self.router_end, end = None, self.node_end
                if end is not None:
                    self.note(self.node.on_bytes(end, event.last, now=now), [], now=now)
                    self.note(self.node.on_closed(end, now=now), [], now=now)

    def _slices(self, data: bytes) -> list[bytes]:
        return [data[at : at + self.slice_bytes] for at in range(0, len(data), self.slice_bytes)]


def announce(peer: Peer, *networks: str, attributes: PathAttributes = PLAIN) -> None:
    for network in networks:
        peer.routes.announce(ip_network(network), attributes)
