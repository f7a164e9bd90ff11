"""The gossip's short TCP connections: each carries one push/pull, ping or user message.

Each has at most one answer, and lives for a limited time. An answer has the key of its request.
memberlist refuses an unreadable request with an error under its own key: if that is the other one
of ours, the request is repeated with it.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING

from ferrolb.protocols.codec import WireError
from ferrolb.protocols.gossip.constants import (
    COMPRESS_MAX_BYTES,
    INCOMING_STREAMS_MAX,
    JOIN_CONCURRENCY,
    MEMBERS_MAX,
    STREAM_BUFFERS_MAX_BYTES,
    USER_STREAM_S,
    USER_STREAMS_MAX,
    DropReason,
)
from ferrolb.protocols.gossip.framing import frame, reason_of
from ferrolb.protocols.gossip.messages import (
    Ack,
    Ping,
    PushPull,
    RemoteError,
    StreamMessage,
    User,
    encode_stream_message,
    encoding,
)
from ferrolb.protocols.gossip.parser import StreamParser
from ferrolb.protocols.gossip.parts import ENTRIES_A_PART, Parts
from ferrolb.protocols.gossip.step_runner import StepRunner
from ferrolb.protocols.gossip.timers import Timer, TimerKind
from ferrolb.protocols.gossip.values import (
    JoinFailed,
    JoinFailure,
    JoinSucceeded,
    SocketAddress,
    StreamId,
    StreamRequest,
    StreamWrite,
    UserMessage,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.protocols.gossip.context import Context
    from ferrolb.protocols.gossip.keyring import Keyring
    from ferrolb.protocols.gossip.roster import Roster


class _Purpose(Enum):
    SERVE = auto()
    JOIN = auto()
    SYNC = auto()
    PING = auto()
    USER = auto()
    KEY = auto()
    """A ping whose answer, even an error, shows the peer's key."""


@dataclass(slots=True, kw_only=True)
class _Stream:
    purpose: _Purpose
    peer: SocketAddress
    parser: StreamParser
    keyring: Keyring | None
    """Encrypts what is written."""
    deadline: float = 0.0
    is_repeated: bool = False
    sequence: int = 0
    request: StreamMessage | None = None
    """The message to send once connected; None: send the member list as it is by then."""
    is_reading: bool = False
    """A long message is being parsed in steps; new bytes and a close are deferred meanwhile."""
    unread: bytes = b""
    is_closed: bool = False


class Streams:
    """Runs the gossip's TCP connections for joins, push/pulls and pings, and queues joins."""

    def __init__(self, context: Context, roster: Roster) -> None:
        self._context = context
        self._roster = roster
        self._streams: dict[StreamId, _Stream] = {}
        self._last_id = 0
        self._turns = StepRunner(context)
        self._buffered_bytes = 0
        self._requests: list[StreamRequest] = []
        self._writes: list[StreamWrite] = []
        self._acked: set[int] = set()
        self._joining: set[SocketAddress] = set()
        # Peers to be joined later, in their order. None is in _joining.
        self._waiting: dict[SocketAddress, None] = {}
        self._adopt: Callable[[StreamId, bytes, float], bool] = lambda *_: False
        self._take_ack: Callable[[int], bool] = lambda _: False

    def __len__(self) -> int:
        return len(self._streams)

    def take_requests(self) -> list[StreamRequest]:
        """Return the TCP connections that the caller must open, and clear their queue."""
        requests, self._requests = self._requests, []
        return requests

    def take_writes(self) -> list[StreamWrite]:
        """Return the pending writes to TCP connections, and clear their queue."""
        writes, self._writes = self._writes, []
        return writes

    def offer_user_streams(self, adopt: Callable[[StreamId, bytes, float], bool]) -> None:
        """Set the callback that may take over an incoming TCP connection with a user message.

        `adopt` returns whether it does.
        """
        self._adopt = adopt

    def report_acks(self, take: Callable[[int], bool]) -> None:
        """Offer each TCP ping's ack to `take`; those that it refuses are left for `has_acked`."""
        self._take_ack = take

    def open_raw(self, peer: SocketAddress) -> StreamId:
        """Queue the opening of a TCP connection to `peer`, and return its id.

        This class does not track it: the caller must read it, enforce limits on it, and close it.
        """
        self._last_id += 1
        self._requests.append(StreamRequest(StreamId(self._last_id), peer))
        return StreamId(self._last_id)

    def write_raw(self, write: StreamWrite) -> None:
        """Queue a write to a TCP connection that the caller manages itself.

        The caller got the connection through `open_raw` or `offer_user_streams`.
        """
        self._writes.append(write)

    def write_message(self, stream_id: StreamId, message: StreamMessage) -> None:
        """Write a message in memberlist's framing, and leave the connection open."""
        self._write(stream_id, encode_stream_message(message), close=False)

    def join(self, peers: Iterable[SocketAddress], *, now: float) -> None:
        """Join peers by exchanging member lists over TCP, `JOIN_CONCURRENCY` at a time.

        Joins run concurrently, because a dead peer takes `tcp_timeout_s` to fail, and a speaker
        announces nothing until it has joined. They go on after the first success, because the peers
        may be in several partitions that do not know each other.
        """
        for peer in peers:
            is_known = peer in self._joining or peer == self._context.address
            if is_known or len(self._waiting) >= MEMBERS_MAX:
                continue
            if len(self._joining) < JOIN_CONCURRENCY:
                self._begin_join(peer, now=now)
            else:
                self._waiting[peer] = None

    def sync(self, peer: SocketAddress, *, now: float) -> None:
        """Exchange complete member lists with one member over TCP (a push/pull)."""
        deadline = now + self._context.settings.tcp_timeout_s
        self._open(_Purpose.SYNC, peer, None, deadline=deadline)

    def ping(self, peer: SocketAddress, ping: Ping, *, deadline: float) -> None:
        """Ping by TCP; `has_acked` returns the outcome."""
        stream = self._open(_Purpose.PING, peer, ping, deadline=deadline)
        stream.sequence = ping.sequence

    def ask_for_keys(self, *, now: float) -> None:
        """Ping members whose key is unknown, `JOIN_CONCURRENCY` at a time."""
        context = self._context
        asking = sum(stream.purpose is _Purpose.KEY for stream in self._streams.values())
        for _ in range(JOIN_CONCURRENCY - asking):
            peer = context.keys.next_to_ask()
            if peer is None:
                return
            ping = Ping(
                sequence=context.next_sequence(),
                node="",
                source=context.address,
                source_node=context.name,
            )
            self._open(_Purpose.KEY, peer, ping, deadline=now + context.settings.probe_interval_s)

    def send_user(self, peer: SocketAddress, data: bytes, *, now: float) -> None:
        """Send a user message, unless too many are under way."""
        sending = sum(stream.purpose is _Purpose.USER for stream in self._streams.values())
        if sending < USER_STREAMS_MAX:
            self._open(_Purpose.USER, peer, User(data=data), deadline=now + USER_STREAM_S)

    def has_acked(self, sequence: int) -> bool:
        """Return whether the TCP ping with this number was acknowledged; then forget all acks."""
        acked = sequence in self._acked
        self._acked.clear()
        return acked

    def on_turn(self, *, now: float) -> None:
        """Do the next step of encoding, decoding or merging a large gossip member list."""
        self._turns.on_turn(now=now)

    def on_accepted(self, source: SocketAddress, *, now: float) -> StreamId | None:
        """Register an incoming TCP connection and return its id; None if there are too many."""
        served = sum(stream.purpose is _Purpose.SERVE for stream in self._streams.values())
        if served + len(self._turns) >= INCOMING_STREAMS_MAX:
            self._drop(DropReason.STREAMS_FULL)
            return None
        stream = self._stream(_Purpose.SERVE, source, None)
        deadline = now + self._context.settings.tcp_timeout_s
        self._context.set_timer(Timer(TimerKind.STREAM, self._last_id), deadline)
        return self._register(stream)

    def on_opened(self, stream_id: StreamId, *, now: float) -> None:
        """Send the message for which an outgoing TCP connection was opened."""
        stream = self._streams.get(stream_id)
        if stream is None or stream.purpose is _Purpose.SERVE:
            return
        if stream.request is not None:
            content = encode_stream_message(stream.request)
            self._write(stream_id, content, close=stream.purpose is _Purpose.USER)
        else:
            is_join = stream.purpose is _Purpose.JOIN
            self._turns.begin(self._send_state(stream_id, is_join=is_join, close=False), now=now)

    def on_bytes(self, stream_id: StreamId, data: bytes, *, now: float) -> None:
        """Parse bytes from a TCP connection, and handle its message once that is complete."""
        stream = self._streams.get(stream_id)
        if stream is None:
            return
        stream.unread += data
        if not stream.is_reading:
            self._turns.begin(self._read(stream_id, stream), now=now)

    def on_closed(self, stream_id: StreamId, *, now: float) -> None:
        """Forget a gossip TCP connection that the peer closed or that broke; its join fails."""
        stream = self._streams.get(stream_id)
        if stream is None:
            return
        if stream.is_reading:
            stream.is_closed = True
            return
        if stream.parser.buffered_bytes:
            self._drop(DropReason.STREAM_CLOSED)
        self._forget(stream_id)
        self._fail_join(stream, JoinFailure.CLOSED, now=now)

    def on_timeout(self, stream_id: StreamId, *, now: float) -> None:
        """Close a gossip TCP connection whose time limit has passed; a join that used it fails."""
        stream = self._streams[stream_id]
        if stream.purpose not in (_Purpose.PING, _Purpose.USER, _Purpose.KEY):
            self._drop(DropReason.STREAM_TIMEOUT)
        self._close(stream_id)
        self._fail_join(stream, JoinFailure.TIMEOUT, now=now)

    def _begin_join(self, peer: SocketAddress, *, now: float) -> None:
        self._waiting.pop(peer, None)
        self._joining.add(peer)
        deadline = now + self._context.settings.tcp_timeout_s
        self._open(_Purpose.JOIN, peer, None, deadline=deadline)

    def _end_join(self, stream: _Stream, *, now: float) -> None:
        """Finish a join and start waiting ones, skipping peers that are members by now."""
        self._joining.discard(stream.peer)
        while self._waiting and len(self._joining) < JOIN_CONCURRENCY:
            peer = next(iter(self._waiting))
            if self._roster.has_live(peer):
                del self._waiting[peer]
                self._context.tell(JoinSucceeded(peer))
            else:
                self._begin_join(peer, now=now)

    def _fail_join(self, stream: _Stream, reason: JoinFailure, *, now: float) -> None:
        if stream.purpose is _Purpose.JOIN:
            self._context.tell(JoinFailed(stream.peer, reason))
            self._end_join(stream, now=now)

    def _read(self, stream_id: StreamId, stream: _Stream) -> Parts[None]:
        stream.is_reading = True
        message = self._feed(stream_id, stream)
        while message is None and (stream.parser.is_busy or stream.unread):
            yield
            message = self._feed(stream_id, stream)
        stream.is_reading = False
        if stream_id not in self._streams:
            return
        if message is None:
            self._make_room(now=self._turns.now)
            if stream.is_closed:
                self.on_closed(stream_id, now=self._turns.now)
        elif stream.purpose is _Purpose.SERVE:
            stream.keyring = stream.parser.opened_by or stream.keyring
            yield from self._serve(stream_id, stream, message)
        else:
            self._close(stream_id)
            yield from self._on_answer(stream, message)
            has_refused = stream.is_repeated or isinstance(message, RemoteError)
            self._context.keys.on_used(
                stream.peer, stream.parser.opened_by, is_only_key=has_refused
            )

    def _feed(self, stream_id: StreamId, stream: _Stream) -> StreamMessage | None:
        """Feed the unread bytes to the parser; None if the message is incomplete or invalid."""
        if stream_id not in self._streams:
            return None
        data, stream.unread = stream.unread, b""
        before = stream.parser.buffered_bytes
        try:
            return stream.parser.feed(data)
        except WireError as error:
            self._on_unreadable(stream_id, stream, reason_of(error), now=self._turns.now)
            return None
        finally:
            self._buffered_bytes += stream.parser.buffered_bytes - before

    def _serve(self, stream_id: StreamId, stream: _Stream, message: StreamMessage) -> Parts[None]:
        match message:
            case PushPull():
                yield from self._send_state(stream_id, is_join=message.is_join, close=True)
                yield from self._merge(message)
                self._note_callers_key(stream, message)
                return
            case Ping() if message.node in ("", self._context.name):
                ack = encode_stream_message(Ack(sequence=message.sequence))
                self._write(stream_id, ack, close=True)
                return
            case Ping():
                self._drop(DropReason.WRONG_NODE)
            case User() if self._adopt(stream_id, message.data, self._turns.now):
                self._forget(stream_id)
                return
            case User():
                self._context.tell(UserMessage(stream.peer, message.data))
            case Ack() | RemoteError():
                self._drop(DropReason.UNEXPECTED)
        self._close(stream_id)

    def _note_callers_key(self, stream: _Stream, state: PushPull) -> None:
        """Note the key of the member that has sent its list, if its IP address identifies it."""
        callers = {entry.address for entry in state.entries if entry.address.ip == stream.peer.ip}
        if len(callers) == 1:
            self._context.keys.on_used(callers.pop(), stream.parser.opened_by)

    def _repeat(self, refused: _Stream) -> None:
        stream = self._open(
            refused.purpose, refused.peer, refused.request, deadline=refused.deadline
        )
        stream.sequence = refused.sequence
        stream.keyring = refused.parser.opened_by
        stream.is_repeated = True

    def _on_answer(self, stream: _Stream, message: StreamMessage) -> Parts[None]:
        if stream.purpose is _Purpose.KEY:
            return
        has_other_key = stream.parser.opened_by not in (None, stream.keyring)
        match message:
            case RemoteError() if has_other_key and not stream.is_repeated:
                self._repeat(stream)
            case Ack() if stream.purpose is _Purpose.PING and message.sequence == stream.sequence:
                if not self._take_ack(message.sequence):
                    self._acked.add(message.sequence)
            case PushPull() if stream.purpose is not _Purpose.PING:
                if not (yield from self._merge(message)):
                    self._fail_join(stream, JoinFailure.INCOMPATIBLE, now=self._turns.now)
                elif stream.purpose is _Purpose.JOIN:
                    self._context.tell(JoinSucceeded(stream.peer))
                    self._end_join(stream, now=self._turns.now)
            case RemoteError():
                self._drop(DropReason.REMOTE_ERROR)
                self._fail_join(stream, JoinFailure.REMOTE_ERROR, now=self._turns.now)
            case _:
                self._drop(DropReason.UNEXPECTED)
                self._fail_join(stream, JoinFailure.MALFORMED, now=self._turns.now)

    def _send_state(self, stream_id: StreamId, *, is_join: bool, close: bool) -> Parts[None]:
        """Send the current member list as a push/pull."""
        state = PushPull(is_join=is_join, entries=self._roster.entries())
        content = yield from encoding(state)
        if stream_id in self._streams:
            self._write(stream_id, content, close=close)

    def _merge(self, state: PushPull) -> Parts[bool]:
        """Merge a received member list into ours; False if the protocol versions do not match."""
        if not self._roster.are_compatible(state.entries):
            return False
        for number, entry in enumerate(state.entries):
            if number and not number % ENTRIES_A_PART:
                yield
            self._roster.merge(entry, now=self._turns.now)
        return True

    def _on_unreadable(
        self, stream_id: StreamId, stream: _Stream, reason: DropReason, *, now: float
    ) -> None:
        self._drop(reason)
        if stream.purpose is _Purpose.SERVE:
            error = encode_stream_message(RemoteError(text=reason.value))
            self._write(stream_id, error, close=True)
            return
        self._close(stream_id)
        self._fail_join(stream, JoinFailure.MALFORMED, now=now)

    def _make_room(self, *, now: float) -> None:
        """Close the connection with the largest buffer if all together exceed their limit."""
        if self._buffered_bytes <= STREAM_BUFFERS_MAX_BYTES:
            return
        longest = max(
            self._streams, key=lambda stream_id: self._streams[stream_id].parser.buffered_bytes
        )
        stream = self._streams[longest]
        self._drop(DropReason.STREAMS_FULL)
        self._close(longest)
        self._fail_join(stream, JoinFailure.CLOSED, now=now)

    def _stream(
        self, purpose: _Purpose, peer: SocketAddress, request: StreamMessage | None
    ) -> _Stream:
        self._last_id += 1
        accepts_plain = not self._context.settings.verify_incoming
        parser = StreamParser(self._context.keyring, accepts_plain=accepts_plain)
        keyring = self._context.keys.keyring_for(peer)
        return _Stream(purpose=purpose, peer=peer, parser=parser, keyring=keyring, request=request)

    def _register(self, stream: _Stream) -> StreamId:
        stream_id = StreamId(self._last_id)
        self._streams[stream_id] = stream
        return stream_id

    def _open(
        self,
        purpose: _Purpose,
        peer: SocketAddress,
        request: StreamMessage | None,
        *,
        deadline: float,
    ) -> _Stream:
        stream = self._stream(purpose, peer, request)
        stream.deadline = deadline
        stream_id = self._register(stream)
        self._context.set_timer(Timer(TimerKind.STREAM, stream_id), deadline)
        self._requests.append(StreamRequest(stream_id, peer))
        return stream

    def _write(self, stream_id: StreamId, content: bytes, *, close: bool) -> None:
        settings = self._context.settings
        stream = self._streams.get(stream_id)
        keyring = self._context.keyring if stream is None else stream.keyring
        data = frame(
            content,
            compress=settings.has_compression and len(content) <= COMPRESS_MAX_BYTES,
            keyring=keyring if settings.verify_outgoing else None,
        )
        self._writes.append(StreamWrite(stream_id, data, close))
        if close:
            self._forget(stream_id)

    def _close(self, stream_id: StreamId) -> None:
        self._writes.append(StreamWrite(stream_id, b"", close=True))
        self._forget(stream_id)

    def _forget(self, stream_id: StreamId) -> None:
        stream = self._streams.pop(stream_id)
        self._buffered_bytes -= stream.parser.buffered_bytes
        self._context.timers.discard(Timer(TimerKind.STREAM, stream_id))

    def _drop(self, reason: DropReason) -> None:
        self._context.drops[reason] += 1
