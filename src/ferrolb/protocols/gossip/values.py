"""The inputs and outputs of `Membership`: members, addresses, datagrams, TCP actions, events."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum, StrEnum
from typing import TYPE_CHECKING, NamedTuple, NewType, Protocol, override

if TYPE_CHECKING:
    from collections.abc import MutableSequence, Sequence

    from ferrolb.model import IPAddress, NodeName


StreamId = NewType("StreamId", int)
"""One connection, from its request or acceptance until either side closes it; never used again."""


class SocketAddress(NamedTuple):
    """Where a member listens, UDP and TCP alike; prints `address:port`."""

    ip: IPAddress
    port: int

    @override
    def __str__(self) -> str:
        return f"[{self.ip}]:{self.port}" if self.ip.version == 6 else f"{self.ip}:{self.port}"


class MemberState(IntEnum):
    """State of a member; the values are those of the wire (push/pull, field `State`)."""

    ALIVE = 0
    SUSPECT = 1
    DEAD = 2
    LEFT = 3

    @property
    def is_gone(self) -> bool:
        """Whether the member is dead or has left."""
        return self >= MemberState.DEAD


@dataclass(frozen=True, slots=True, kw_only=True)
class Member:
    """A snapshot of one gossip member, with its name, address, state and metadata."""

    name: NodeName
    address: SocketAddress
    state: MemberState
    incarnation: int
    meta: bytes = b""


class Random(Protocol):
    """A source of randomness, such as `random.Random` or `random.SystemRandom`."""

    def random(self) -> float:
        """Return a number from 0 (included) to 1."""

    def randrange(self, stop: int, /) -> int:
        """Return an integer from 0 to `stop`, which is not included."""

    def shuffle[T](self, x: MutableSequence[T], /) -> None:
        """Shuffle a list in place."""

    def sample[T](self, population: Sequence[T], /, k: int) -> list[T]:
        """Return `k` distinct random elements."""


@dataclass(frozen=True, slots=True)
class Datagram:
    """One UDP datagram to be sent from the gossip port."""

    to: SocketAddress
    payload: bytes


@dataclass(frozen=True, slots=True)
class StreamRequest:
    """Connect to `to` by TCP, then call `on_stream_opened`, or `on_stream_closed` if it fails."""

    stream: StreamId
    to: SocketAddress


@dataclass(frozen=True, slots=True)
class StreamWrite:
    """Write `data`, which may be empty; with `close`, close the connection once it is written."""

    stream: StreamId
    data: bytes
    close: bool


class JoinFailure(StrEnum):
    """Why a peer could not be joined."""

    CLOSED = "connection failed or closed"
    TIMEOUT = "no answer in time"
    MALFORMED = "unreadable answer, or another key"
    INCOMPATIBLE = "incompatible protocol versions"
    REMOTE_ERROR = "the peer could not read the request: another key"


@dataclass(frozen=True, slots=True)
class MemberJoined:
    """A node is a member now, for the first time or again."""

    member: Member


@dataclass(frozen=True, slots=True)
class MemberLeft:
    """A node is no longer a member: `member.state` distinguishes dead from left."""

    member: Member


@dataclass(frozen=True, slots=True)
class MemberUpdated:
    """The metadata of a member have changed."""

    member: Member


@dataclass(frozen=True, slots=True)
class DeathDenied:
    """Others considered this member gone; from now on it announces that it lives."""


@dataclass(frozen=True, slots=True)
class JoinSucceeded:
    """The event that a peer passed to `Membership.join` has been joined."""

    peer: SocketAddress


@dataclass(frozen=True, slots=True)
class JoinFailed:
    """Joining a peer has failed; the caller decides whether to retry."""

    peer: SocketAddress
    reason: JoinFailure


@dataclass(frozen=True, slots=True)
class UserMessage:
    """A peer sent bytes that are not memberlist's; `source` is as the socket saw it."""

    source: SocketAddress
    data: bytes


@dataclass(frozen=True, slots=True)
class LeaveDone:
    """This member's leave message was sent, or a second has passed: the sockets can be closed."""


@dataclass(frozen=True, slots=True)
class SuspectsChanged:
    """The event that the set of members suspected to be dead has changed.

    It is emitted only if fast failure detection was enabled, by `Membership.keep_lifelines` or
    `Membership.watch`.
    """

    names: frozenset[NodeName]


@dataclass(frozen=True, slots=True)
class SuspicionDenied:
    """This member was suspected, or considered gone, and announces at once that it lives."""


@dataclass(frozen=True, slots=True)
class MemberHeard:
    """The event that a member has answered a ping sent by `Membership.ping`.

    It is also emitted when a suspected or dead member answers one of the rapid pings that
    `Membership.watch` enables.
    """

    member: Member


@dataclass(frozen=True, slots=True)
class MemberCrashed:
    """A member's crash-detection connection got a FIN without a goodbye; it is suspected now."""

    member: Member


@dataclass(frozen=True, slots=True)
class CrashRefuted:
    """The event that a member's process, reported as crashed, has turned out to be running.

    Something else, such as a proxy, had closed its crash-detection connection. Further FINs on
    connections to that process no longer count as crashes.
    """

    member: Member


@dataclass(frozen=True, slots=True)
class ForeignKeysChanged:
    """`Membership.foreign_keys` has changed."""


type Event = (
    MemberJoined
    | MemberLeft
    | MemberUpdated
    | DeathDenied
    | JoinSucceeded
    | JoinFailed
    | UserMessage
    | LeaveDone
    | SuspectsChanged
    | SuspicionDenied
    | MemberHeard
    | MemberCrashed
    | CrashRefuted
    | ForeignKeysChanged
)
