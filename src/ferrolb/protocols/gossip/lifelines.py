"""Detects crashed gossip members through idle TCP connections, called lifelines.

The members form a ring, sorted by the hashes of their names, and neighbours keep a lifeline. When a
process dies, its kernel closes the connection with a FIN. A running process always sends a goodbye
message first. So after a FIN without goodbye the member is at once suspected to be dead, which it
can refute as usual. Resets, time-outs and refusals are ignored: firewalls cause them too.

A lifeline is replaced when the peer's incarnation number changes, so that a late FIN from an old
process does not cast suspicion on the restarted one.

A member reports a crash four times, 20 ms apart, each time to at most 256 randomly chosen members.
Ordinary gossip informs the others.

A proxy between the nodes can send a FIN too. The member then refutes the report, and the others
ignore its FINs until it restarts.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.gossip.constants import DropReason
from ferrolb.protocols.gossip.handshake import (
    GOODBYE,
    TOKEN_BYTES,
    Hello,
    Proof,
    decode_hello,
    decode_proof,
    encode_hello,
    encode_proof,
    proof_bytes,
)
from ferrolb.protocols.gossip.messages import User
from ferrolb.protocols.gossip.ring import neighbours
from ferrolb.protocols.gossip.timers import Timer, TimerKind
from ferrolb.protocols.gossip.values import (
    CrashRefuted,
    MemberCrashed,
    MemberState,
    StreamId,
    StreamWrite,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import NodeName
    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.roster import Node, Roster
    from ferrolb.protocols.gossip.streams import Streams
    from ferrolb.protocols.gossip.urgent_broadcasts import UrgentBroadcasts

REVIEW_S: Final = 0.2
"""Seconds from a membership change until the crash-detection connections are adjusted to it.

That reads the whole member list, so changes are collected. At rest it does not happen.
"""

RETRY_S: Final = 0.25
RETRY_MAX_S: Final = 30.0
"""Upper limit of the reconnection delay, which starts at `RETRY_S` and doubles."""

LIFELINES_MAX: Final = 64
"""Limit on crash-detection connections, beyond which none is accepted. A member needs four."""

SAME_FAILURE_S: Final = 0.1
"""Most seconds by which a member's suspicion may precede its FIN and count as the same crash.

Such a suspicion came from another neighbour, which got its FIN first.
"""

_REVIEW: Final = Timer(TimerKind.LIFELINE)
_RETRY: Final = Timer(TimerKind.LIFELINE, -1)
"""The timer for reopening crash-detection connections.

Its subject is -1, to tell it from the handshake timeouts, whose subject is a stream id.
"""


@dataclass(slots=True, kw_only=True)
class _Line:
    node: Node
    is_outgoing: bool
    challenge: bytes
    incarnation: int
    """The peer's incarnation number: from the member list at first, then from the handshake."""
    received: bytes = b""
    peer: Proof | None = None
    """The peer's handshake message, which identifies its process; None until it has arrived."""

    @property
    def is_outdated(self) -> bool:
        return self.incarnation < self.node.incarnation or self.node.state.is_gone


@dataclass(frozen=True, slots=True)
class _Attempt:
    """The last attempt to open a crash-detection connection to a member, kept for the backoff.

    `incarnations` holds the gossip incarnation numbers that both members had at that time.
    """

    incarnations: tuple[int, int]
    at: float
    pause_s: float


@dataclass(slots=True)
class _Crash:
    """A member's last detected crash: its idle TCP connection ended without a goodbye."""

    peer: Proof
    at: float
    is_refuted: bool = False


class Lifelines:
    """Keeps idle TCP connections to neighbouring members, to detect a crash at once by its FIN.

    Of two neighbours, the one with the smaller name connects. The methods ignore the gossip's other
    TCP connections.
    """

    def __init__(
        self,
        context: Context,
        roster: Roster,
        *,
        urgent: UrgentBroadcasts,
        streams: Streams,
        is_supported: Callable[[bytes], bool],
    ) -> None:
        """Create the crash detector, with no connections yet.

        `is_supported` tells from a member's metadata whether it accepts such connections.
        """
        self._context = context
        self._roster = roster
        self._urgent = urgent
        self._streams = streams
        self._is_supported = is_supported
        self._process = self._token()
        self._lines: dict[StreamId, _Line] = {}
        self._attempts: dict[Node, _Attempt] = {}
        self._crashes: dict[Node, _Crash] = {}
        self._revision = 0

    @property
    def peers(self) -> frozenset[NodeName]:
        """The members whose crash would be detected now."""
        return frozenset(line.node.name for line in self._lines.values() if self._is_trusted(line))

    def crashed_at(self, node: Node) -> float | None:
        """Return when a suspect or dead member crashed; None if it failed in another way."""
        crash = self._crashes.get(node)
        if crash is None or crash.peer.incarnation != node.incarnation:
            return None
        return node.suspected_at if crash.at - node.suspected_at <= SAME_FAILURE_S else None

    def follow_members(self, *, now: float) -> None:
        """On a membership change, replace outdated crash-detection connections; plan new ones."""
        if self._roster.revision == self._revision:
            return
        self._revision = self._roster.revision
        self._review_soon(now)
        for stream, line in tuple(self._lines.items()):
            if line.is_outdated:
                self._replace(stream, now)

    def stop(self, *, now: float) -> None:
        """Close all crash-detection connections with a goodbye, because this member leaves."""
        for stream in tuple(self._lines):
            self._close(stream, now)

    def adopt(self, stream: StreamId, data: bytes, now: float) -> bool:
        """Take over an incoming connection if it is for crash detection; return whether it is."""
        hello = decode_hello(data)
        if hello is None:
            return False
        node = self._roster.find(hello.sender)
        for other, line in tuple(self._lines.items()):
            if line.node is node and not line.is_outgoing and line.peer is None:
                self._close(other, now)  # a replayed hello occupies one place at most
        is_full = len(self._lines) >= LIFELINES_MAX
        if is_full:
            self._context.drops[DropReason.STREAMS_FULL] += 1
        if node is None or node.name >= self._context.name or is_full or self._context.is_leaving:
            self._streams.write_raw(StreamWrite(stream, GOODBYE, close=True))
        else:
            self._add(stream, node, is_outgoing=False, now=now)
            self._prove(stream, hello.challenge)
        return True

    def on_opened(self, stream: StreamId) -> None:
        """Begin the handshake on a crash-detection connection that this member has opened."""
        line = self._lines.get(stream)
        if line is not None:
            hello = Hello(line.challenge, self._context.name)
            self._streams.write_message(stream, User(data=encode_hello(hello)))

    def on_bytes(self, stream: StreamId, data: bytes, *, now: float) -> None:
        """Read the peer's handshake on a crash-detection connection; other bytes are a goodbye."""
        line = self._lines.get(stream)
        context = self._context
        if line is None:
            return
        line.received += data
        if len(line.received) < proof_bytes(context.keyring):
            return
        proof = decode_proof(
            line.received, context.keyring, sender=line.node.name, receiver=context.name
        )
        if proof is not None and _answers_challenge(proof, line):
            self._establish(stream, proof, now)
        else:
            self._replace(stream, now)

    def on_ended(self, stream: StreamId, *, now: float) -> None:
        """Handle a FIN on a crash-detection connection: report the peer as crashed and suspect."""
        line = self._lines.get(stream)
        if line is None:
            return
        # with a goodbye: if a middlebox made the FIN, the peer is running and receives ours
        self._close(stream, now)
        if line.peer is not None and self._is_trusted(line):
            self._report(line.node, line.peer, now)

    def on_failed(self, stream: StreamId, *, now: float) -> None:
        """Forget a crash-detection connection after a reset, time-out or refusal; no suspicion."""
        if stream in self._lines:
            self._forget(stream, now)

    def on_timer(self, timer: Timer, *, now: float) -> None:
        """Adjust the crash-detection connections to the members, or end an overdue handshake."""
        if timer in (_REVIEW, _RETRY):
            self._review(now)
        else:
            self._close(StreamId(timer.subject), now)

    def _is_trusted(self, line: _Line) -> bool:
        """Return whether a FIN on this connection would count as a crash of the peer.

        It would not before the handshake, or if the same process was wrongly taken for crashed.
        """
        if line.peer is None:
            return False
        crash = self._crashes.get(line.node)
        return crash is None or crash.peer.process != line.peer.process

    def _report(self, node: Node, peer: Proof, now: float) -> None:
        self._crashes[node] = _Crash(peer, now)
        self._urgent.suspect(node.name, peer.incarnation, now=now)
        self._context.tell(MemberCrashed(node.member()))

    def _establish(self, stream: StreamId, peer: Proof, now: float) -> None:
        line = self._lines[stream]
        line.peer = peer
        line.incarnation = peer.incarnation
        self._context.timers.discard(Timer(TimerKind.LIFELINE, stream))
        if line.is_outgoing:
            self._prove(stream, peer.challenge)
        for other, older in tuple(self._lines.items()):
            if older.node is line.node and other < stream:
                self._close(other, now)
        crash = self._crashes.get(line.node)
        if crash is not None and crash.peer.process == peer.process and not crash.is_refuted:
            crash.is_refuted = True
            self._context.tell(CrashRefuted(line.node.member()))
        if line.is_outdated:
            self._close(stream, now)

    def _review(self, now: float) -> None:
        wanted = self._neighbours_to_dial()
        find = self._roster.find
        for stream, line in tuple(self._lines.items()):
            if line.is_outgoing and line.node not in wanted:
                self._close(stream, now)
        self._attempts = {node: last for node, last in self._attempts.items() if node in wanted}
        self._crashes = {
            node: crash for node, crash in self._crashes.items() if find(node.name) is node
        }
        connected = {line.node for line in self._lines.values()}
        retries = [
            self._connect(node, now)
            for node in wanted
            if node not in connected and node.state is MemberState.ALIVE
        ]
        if retries:
            self._context.set_timer(_RETRY, min(retries))

    def _neighbours_to_dial(self) -> list[Node]:
        """Return the ring neighbours to which this member opens crash-detection connections."""
        me = self._roster.find(self._context.name)
        if me is None or self._context.is_leaving:
            return []
        ring = [node for node in self._roster.ring if node is me or self._is_supported(node.meta)]
        found = neighbours(me, ring, takes_part=self._is_supported)
        return [node for node in found if me.name < node.name]

    def _connect(self, node: Node, now: float) -> float:
        """Connect to a neighbour unless it is in backoff; return when the next attempt may be."""
        incarnations = (self._roster.incarnation, node.incarnation)
        pause_s = RETRY_S
        last = self._attempts.get(node)
        if last is not None and last.incarnations == incarnations:
            if now < last.at + last.pause_s:
                return last.at + last.pause_s
            pause_s = min(2 * last.pause_s, RETRY_MAX_S)
        self._attempts[node] = _Attempt(incarnations, now, pause_s)
        self._add(self._streams.open_raw(node.address), node, is_outgoing=True, now=now)
        return now + pause_s

    def _add(self, stream: StreamId, node: Node, *, is_outgoing: bool, now: float) -> None:
        self._lines[stream] = _Line(
            node=node,
            is_outgoing=is_outgoing,
            challenge=self._token(),
            incarnation=node.incarnation,
        )
        deadline = now + self._context.settings.tcp_timeout_s
        self._context.set_timer(Timer(TimerKind.LIFELINE, stream), deadline)

    def _prove(self, stream: StreamId, response: bytes) -> None:
        line = self._lines[stream]
        context = self._context
        proof = Proof(response, line.challenge, self._process, self._roster.incarnation)
        data = encode_proof(proof, context.keyring, sender=context.name, receiver=line.node.name)
        self._streams.write_raw(StreamWrite(stream, data, close=False))

    def _replace(self, stream: StreamId, now: float) -> None:
        """Close a crash-detection connection; if it was opened here, reconnect to a live peer."""
        line = self._lines[stream]
        self._close(stream, now)
        is_wanted = line.node.state is MemberState.ALIVE and self._is_supported(line.node.meta)
        if line.is_outgoing and is_wanted:
            self._connect(line.node, now)

    def _close(self, stream: StreamId, now: float) -> None:
        """Close a crash-detection connection with a goodbye, so that the peer sees no crash.

        That holds during the handshake too: the peer may have completed it.
        """
        self._streams.write_raw(StreamWrite(stream, GOODBYE, close=True))
        self._forget(stream, now)

    def _forget(self, stream: StreamId, now: float) -> None:
        self._context.timers.discard(Timer(TimerKind.LIFELINE, stream))
        if self._lines.pop(stream).is_outgoing:
            self._review_soon(now)

    def _review_soon(self, now: float) -> None:
        if _REVIEW not in self._context.timers:
            self._context.set_timer(_REVIEW, now + REVIEW_S)

    def _token(self) -> bytes:
        return self._context.random.randrange(256**TOKEN_BYTES).to_bytes(TOKEN_BYTES)


def _answers_challenge(proof: Proof, line: _Line) -> bool:
    return line.peer is None and proof.response == line.challenge
