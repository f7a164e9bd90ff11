"""A network of gossip members in memory: virtual clock, latency, loss, partitions, crashes."""

import functools
import heapq
import itertools
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from ipaddress import IPv4Address
from random import Random

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from tests.support.gossip_connections import Connections, Socket

from ferrolb.model import NodeName
from ferrolb.protocols.gossip import (
    LAN,
    Event,
    GossipSettings,
    Keyring,
    MemberJoined,
    MemberLeft,
    Membership,
    SocketAddress,
    StreamId,
)
from ferrolb.protocols.gossip.messages import Alive
from ferrolb.protocols.gossip.versions import OWN_VERSIONS


class AesGcm:
    """The cipher for keyrings."""

    def __init__(self, key: bytes) -> None:
        self._cipher = AESGCM(key)

    def seal(self, nonce: bytes, data: bytes, aad: bytes) -> bytes:
        return self._cipher.encrypt(nonce, data, aad)

    def open(self, nonce: bytes, data: bytes, aad: bytes) -> bytes | None:
        try:
            return self._cipher.decrypt(nonce, data, aad)
        except InvalidTag:
            return None


def keyring_of(*keys: bytes, seed: int = 0) -> Keyring:
    """Return a keyring whose nonces are random, but the same in each run."""
    random = Random(seed)
    return Keyring(keys, aead=AesGcm, nonce=lambda: random.randbytes(12))


def address_of(number: int) -> SocketAddress:
    """Return the address of member number `number`."""
    return SocketAddress(IPv4Address("10.0.0.0") + number, 7946)


def claim(number: int) -> Alive:
    """Return the message that member `n<number>` is there, whether it is or not."""
    return Alive(
        incarnation=1,
        node=NodeName(f"n{number}"),
        address=address_of(number),
        meta=b"",
        versions=OWN_VERSIONS,
    )


@dataclass
class Host:
    """One member, and what happened to it; times are virtual seconds."""

    membership: Membership
    address: SocketAddress
    events: list[tuple[float, Event]] = field(default_factory=list)
    is_up: bool = True
    has_power: bool = True
    is_frozen: bool = False
    sockets: dict[StreamId, Socket] = field(default_factory=dict)
    waiting: list[Callable[[], None]] = field(default_factory=list)
    """What came in while it was frozen: the kernel keeps it."""
    sent: int = 0

    @property
    def live(self) -> set[str]:
        """Names of those it considers members."""
        return {str(member.name) for member in self.membership.members}

    def joined(self) -> list[str]:
        return [str(e.member.name) for _, e in self.events if isinstance(e, MemberJoined)]

    def left(self) -> list[tuple[float, str]]:
        return [(t, str(e.member.name)) for t, e in self.events if isinstance(e, MemberLeft)]


class GossipNetwork:
    """Members by name on one clock."""

    settle_s = 5

    def __init__(
        self,
        seed: int = 1,
        *,
        loss: float = 0.0,
        latency: float = 0.001,
        settings: GossipSettings = LAN,
        keys: tuple[bytes, ...] = (),
    ) -> None:
        self.now = 1000.0
        self.hosts: dict[str, Host] = {}
        self._names: dict[SocketAddress, str] = {}
        self.loss = loss
        self.latency = latency
        self.slice = 700
        self._settings = settings
        self._keys = keys
        self._random = Random(seed)
        self._queue: list[tuple[float, int, Callable[[], None]]] = []
        self._order = itertools.count()
        self.connections = Connections(self)
        self._cuts: set[tuple[str, str]] = set()

    def add(self, number: int, *, join: Iterable[int] = ()) -> Host:
        """Start member `n<number>`, in place of one of that name that has crashed."""
        name = f"n{number}"
        address = address_of(number)
        membership = self.make_member(number)
        host = Host(membership, address)
        if name in self.hosts:
            self.hosts[name].is_up = False
        self.hosts[name] = host
        self._names[address] = name
        membership.start(now=self.now)
        membership.join([address_of(peer) for peer in join], now=self.now)
        self._flush(name)
        return host

    def make_member(self, number: int) -> Membership:
        """Make the machine of a member."""
        return Membership(
            self._settings,
            name=NodeName(f"n{number}"),
            address=address_of(number),
            keyring=keyring_of(*self._keys, seed=number) if self._keys else None,
            random=Random(self._random.random()),
        )

    def cluster(self, count: int) -> list[Host]:
        """Start members 1 to `count`, each of them joining the first, and let them settle."""
        hosts = [self.add(1)]
        hosts += [self.add(number, join=[1]) for number in range(2, count + 1)]
        self.run(self.settle_s)
        return hosts

    def crash(self, number: int) -> None:
        """Cut a node's power: its address is silent from now on, connections to it never stand."""
        self.hosts[f"n{number}"].is_up = False
        self.hosts[f"n{number}"].has_power = False

    def kill(self, number: int, *, fin_s: tuple[float, float] = (0.001, 0.017)) -> None:
        """Kill a member's process: its kernel sends each FIN after a time in this range."""
        host = self.hosts[f"n{number}"]
        host.is_up = False
        for socket in self.sockets(number):
            self.connections.close(socket, after_s=self._random.uniform(*fin_s))

    def sockets(self, number: int) -> list[Socket]:
        """Return a member's ends of its established connections."""
        return [one for one in self.hosts[f"n{number}"].sockets.values() if one.peer is not None]

    def freeze(self, number: int) -> None:
        """Let a member's process stand still: its kernel takes in what comes, and nobody reads."""
        self.hosts[f"n{number}"].is_frozen = True

    def thaw(self, number: int) -> None:
        """Let it go on: it reads its sockets before it looks at its clock."""
        host = self.hosts[f"n{number}"]
        host.is_frozen = False
        waiting, host.waiting = host.waiting, []
        for action in waiting:
            action()

    def leave(self, number: int) -> None:
        self.hosts[f"n{number}"].membership.leave(now=self.now)
        self._flush(f"n{number}")

    def join(self, number: int, peers: Iterable[int]) -> None:
        addresses = [address_of(peer) for peer in peers]
        self.hosts[f"n{number}"].membership.join(addresses, now=self.now)
        self._flush(f"n{number}")

    def partition(self, one: Iterable[int], other: Iterable[int]) -> None:
        """Let nothing through between the two groups."""
        self._cuts |= {(f"n{a}", f"n{b}") for a in one for b in other}
        self._cuts |= {(f"n{b}", f"n{a}") for a in one for b in other}

    def mute(self, number: int) -> None:
        """Let a member hear the others, and nobody hear it."""
        name = f"n{number}"
        self._cuts |= {(name, other) for other in self.hosts if other != name}

    def deafen(self, number: int) -> None:
        """Let a member be heard by the others, and hear nobody."""
        name = f"n{number}"
        self._cuts |= {(other, name) for other in self.hosts if other != name}

    def heal(self) -> None:
        self._cuts.clear()
        self.connections.rejecting.clear()

    def run(self, seconds: float, until: Callable[[], bool] | None = None) -> bool:
        """Let time pass; stop early when `until` holds, and return whether it does."""
        end = self.now + seconds
        while until is None or not until():
            due = self._queue[0][0] if self._queue else None
            deadline, name = self._next_timer()
            if due is not None and due <= min(end, deadline):
                self.now, _, action = heapq.heappop(self._queue)
                action()
            elif deadline <= end:
                self.now = max(self.now, deadline)
                self.on_deadline(name)
            else:
                self.now = end
                break
        return until is None or until()

    def next_deadline(self, name: str) -> float | None:
        """Return when a host has something to do."""
        return self.hosts[name].membership.next_deadline()

    def on_deadline(self, name: str) -> None:
        """Let a host do what is due."""
        self._note(name, self.hosts[name].membership.on_deadline(now=self.now))

    def _next_timer(self) -> tuple[float, str]:
        timers = [
            (deadline, name)
            for name, host in self.hosts.items()
            if host.is_up
            and not host.is_frozen
            and (deadline := self.next_deadline(name)) is not None
        ]
        return min(timers, default=(float("inf"), ""))

    def _note(self, name: str, events: list[Event]) -> None:
        self.hosts[name].events += [(self.now, event) for event in events]
        self._flush(name)

    def _flush(self, name: str) -> None:
        host = self.hosts[name]
        for datagram in host.membership.datagrams_to_send():
            host.sent += 1
            if not self._loses(name):
                deliver = functools.partial(self._deliver, name, datagram.to, datagram.payload)
                self._later(self.latency * (0.5 + self._random.random()), deliver)
        for request in host.membership.streams_to_open():
            self.connections.connect(name, request)
        for write in host.membership.stream_writes():
            self.connections.write(name, write)

    def _loses(self, name: str) -> bool:
        """Return whether a datagram of a member is lost."""
        return self._random.random() < self.loss

    def _later(self, delay: float, action: Callable[[], None]) -> None:
        heapq.heappush(self._queue, (self.now + delay, next(self._order), action))

    def _reach(self, name: str, to: SocketAddress) -> str | None:
        """Return the host that has the address, if what `name` sends there arrives."""
        other = self._names.get(to)
        if other is None or not (self.hosts[other].is_up and self.hosts[name].is_up):
            return None
        return None if (name, other) in self._cuts else other

    def _deliver(self, name: str, to: SocketAddress, payload: bytes) -> None:
        other = self._reach(name, to)
        if other is not None:
            source = self.hosts[name].address
            self._at(other, functools.partial(self._receive, other, payload, source))

    def _receive(self, name: str, payload: bytes, source: SocketAddress) -> None:
        events = self.hosts[name].membership.on_datagram(payload, source, now=self.now)
        self._note(name, events)

    def _at(self, name: str, action: Callable[[], None]) -> None:
        """Do what a host's process has to do, once it runs."""
        host = self.hosts[name]
        if host.is_frozen:
            host.waiting.append(action)
        else:
            action()
