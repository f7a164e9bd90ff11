"""The state machine of one HTTP/2 connection: streams, flow control, and the frames to send."""

from __future__ import annotations

from dataclasses import dataclass
from struct import Struct
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.protocols.codec import Reader
from ferrolb.protocols.http2.constants import (
    ACK,
    CANCEL,
    CONTINUATION,
    DATA,
    ENABLE_PUSH,
    END_HEADERS,
    END_STREAM,
    GOAWAY,
    HEADER_TABLE_SIZE,
    HEADERS,
    HTTP_1_1_REQUIRED,
    INITIAL_WINDOW_SIZE,
    MAX_CONCURRENT_STREAMS,
    MAX_FRAME_BYTES,
    PADDED,
    PING,
    PREFACE,
    PRIORITY,
    PROTOCOL_ERROR,
    PUSH_PROMISE,
    REFUSED_STREAM,
    RST_STREAM,
    SETTINGS,
    WINDOW_UPDATE,
)
from ferrolb.protocols.http2.errors import Http2Error
from ferrolb.protocols.http2.headers import (
    MAX_LIST_BYTES,
    NO_TABLE,
    TABLE_BYTES,
    HeaderDecoder,
    encode_headers,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.protocols.http2.headers import Header

STREAM_WINDOW_BYTES: Final = 1 << 20
"""The flow-control window of a stream: the memory that a slow reader of a response costs. A
server 50 ms away can still send 20 MB/s."""

CONNECTION_WINDOW_BYTES: Final = 1 << 24
"""The flow-control window of the connection. It is refilled when data arrives, not when it is
read, or a slow reader would hold up the others."""

MAX_WAITING_FRAMES: Final = 10_000
"""The most unsent frames. A server that sends PINGs and reads no ACK would fill the memory."""

_DEFAULT_WINDOW_BYTES: Final = 65_535
_NO_LIMIT: Final = 2**31
_LAST_STREAM: Final = 2**31 - 1
_HEAD: Final = Struct(">BHBBL")
_HEAD_BYTES: Final = _HEAD.size
_SETTING: Final = Struct(">HL")
_INTEGER: Final = Struct(">L")
_STREAM_ID_MASK: Final = 0x7FFF_FFFF
_PING_BYTES: Final = 8
_PRIORITY_BYTES: Final = 5


class Answer(NamedTuple):
    """The status and headers of a response."""

    stream: int
    status: int
    headers: list[Header]


class Data(NamedTuple):
    """A piece of a response's body; call `on_read` when it has been read."""

    stream: int
    data: bytes


class End(NamedTuple):
    """A response is complete (END_STREAM)."""

    stream: int


class Reset(NamedTuple):
    """The server ended a stream before its response was complete, by RST_STREAM or GOAWAY."""

    stream: int
    code: int
    is_refused: bool
    """Whether the server has not processed the request, so that it is safe to retry."""


type Event = Answer | Data | End | Reset


@dataclass(slots=True)
class _Stream:
    unread_bytes: int = 0
    """Received bytes for which no WINDOW_UPDATE has been sent yet."""
    read_bytes: int = 0
    """Bytes that the caller has consumed since the last WINDOW_UPDATE."""
    has_response: bool = False


class ClientConnection:
    """The client's end of an HTTP/2 connection. After each call, send `bytes_to_send()`."""

    def __init__(self) -> None:
        self.max_streams: int | None = None
        """How many streams may be open at a time; None until the server has said so."""
        self.is_leaving = False
        """Whether no new stream may be opened, as after a GOAWAY; open ones go on."""
        self.wants_http1 = False
        """Whether the server demanded HTTP/1.1, or sent PROTOCOL_ERROR before any response."""
        self._has_responded = False
        self._streams: dict[int, _Stream] = {}
        self._next_stream = 1
        self._body_bytes = _DEFAULT_WINDOW_BYTES
        """The server's initial stream window: the longest body that a request may have."""
        self._bodies_bytes = _DEFAULT_WINDOW_BYTES
        """What is left of the server's connection window, for the bodies of all requests."""
        self._table_change = b""
        """An HPACK dynamic table size update that must begin the next header block."""
        self._decoder = HeaderDecoder()
        self._rest = b""
        self._headers: tuple[int, int, bytes] | None = None
        """Stream, flags and beginning of a block of headers that goes on in the next frame."""
        self._received_bytes = 0
        self._outgoing = [PREFACE]
        settings = {ENABLE_PUSH: 0, INITIAL_WINDOW_SIZE: STREAM_WINDOW_BYTES}
        self._send(SETTINGS, b"".join(_SETTING.pack(*pair) for pair in settings.items()))
        self._send_window_update(0, CONNECTION_WINDOW_BYTES - _DEFAULT_WINDOW_BYTES)

    def has_room(self, body_bytes: int = 0) -> bool:
        """Return whether the stream limit and flow control allow a request with this body now."""
        return (
            not self.is_leaving
            and len(self._streams) < (self.max_streams or 0)
            and body_bytes <= min(self._body_bytes, self._bodies_bytes)
        )

    @property
    def has_bytes_to_send(self) -> bool:
        """Whether `bytes_to_send` would return anything."""
        return bool(self._outgoing)

    def bytes_to_send(self) -> bytes:
        """Return the queued frames for the server, and clear the queue."""
        data = b"".join(self._outgoing)
        self._outgoing.clear()
        return data

    def ask(self, headers: Iterable[Header], body: bytes = b"") -> int:
        """Queue an HTTP request on a new stream and return its id; check `has_room` first."""
        stream, self._next_stream = self._next_stream, self._next_stream + 2
        self._streams[stream] = _Stream()
        if stream == _LAST_STREAM:  # numbers are not used again (5.1.1)
            self.is_leaving = True
        block, self._table_change = self._table_change + encode_headers(headers), b""
        kind = HEADERS
        flags = 0 if body else END_STREAM
        while len(block) > MAX_FRAME_BYTES:
            self._send(kind, block[:MAX_FRAME_BYTES], flags, stream)
            kind, flags, block = CONTINUATION, 0, block[MAX_FRAME_BYTES:]
        self._send(kind, block, flags | END_HEADERS, stream)
        self._bodies_bytes -= len(body)
        for start in range(0, len(body), MAX_FRAME_BYTES):
            piece = body[start : start + MAX_FRAME_BYTES]
            is_last = start + len(piece) == len(body)
            self._send(DATA, piece, END_STREAM if is_last else 0, stream)
        return stream

    def ping(self) -> None:
        """Queue a PING frame. Any frame that arrives then shows that the server is alive."""
        self._send(PING, bytes(_PING_BYTES))

    def on_read(self, stream: int, size: int) -> None:
        """Note consumed bytes of a response; send a WINDOW_UPDATE after half a window."""
        state = self._streams.get(stream)
        if state is None:
            return
        state.read_bytes += size
        if state.read_bytes >= STREAM_WINDOW_BYTES // 2:
            self._send_window_update(stream, state.read_bytes)
            state.unread_bytes -= state.read_bytes
            state.read_bytes = 0

    def cancel(self, stream: int) -> None:
        """Send RST_STREAM for a stream whose response is no longer needed."""
        if self._streams.pop(stream, None) is not None:
            self._send(RST_STREAM, _INTEGER.pack(CANCEL), stream=stream)

    def on_bytes(self, data: bytes) -> list[Event]:
        """Decode bytes from the server, in pieces of any size, and return the events.

        Raises:
            WireError: it breaks the protocol; the connection is of no more use.
        """
        data = self._rest + data
        events: list[Event] = []
        start, end = 0, len(data)
        while end - start >= _HEAD_BYTES:
            high, low, kind, flags, stream = _HEAD.unpack_from(data, start)
            size = high << 16 | low
            if size > MAX_FRAME_BYTES:
                raise Http2Error(f"a frame of {size} bytes")
            body = start + _HEAD_BYTES
            if body + size > end:
                break
            start = body + size
            self._on_frame(kind, flags, stream & _STREAM_ID_MASK, data[body:start], events)
        self._rest = data[start:]
        return events

    def _on_frame(
        self, kind: int, flags: int, stream: int, body: bytes, events: list[Event]
    ) -> None:
        if (self._headers is not None) != (kind == CONTINUATION):
            raise Http2Error("headers that do not go on, or go on without a beginning")
        if kind == DATA:
            self._on_data(flags, stream, body, events)
        elif kind in (HEADERS, CONTINUATION):
            self._on_headers(flags, stream, body, events)
        elif kind == RST_STREAM:
            code = Reader(body).u32()
            if code == HTTP_1_1_REQUIRED:
                self.wants_http1 = self.is_leaving = True
            if self._streams.pop(stream, None) is not None:
                is_refused = code in (REFUSED_STREAM, HTTP_1_1_REQUIRED)
                events.append(Reset(stream, code, is_refused))
        elif kind == GOAWAY:
            self._on_goaway(Reader(body), events)
        elif kind == PUSH_PROMISE:
            raise Http2Error("an answer that nobody has asked for")
        elif stream == 0 and not flags & ACK:
            self._on_control(kind, body)

    def _on_data(self, flags: int, stream: int, body: bytes, events: list[Event]) -> None:
        self._received_bytes += len(body)
        if self._received_bytes >= CONNECTION_WINDOW_BYTES // 2:
            self._send_window_update(0, self._received_bytes)
            self._received_bytes = 0
        state = self._streams.get(stream)
        if state is None:  # it was sent before the server knew that we had cancelled
            return
        state.unread_bytes += len(body)
        if state.unread_bytes > STREAM_WINDOW_BYTES:
            raise Http2Error("more data than there is room for")
        data = _strip_padding(body, flags)
        if len(data) < len(body):
            self.on_read(stream, len(body) - len(data))
        if data:
            events.append(Data(stream, data))
        if flags & END_STREAM:
            self._end(stream, events)

    def _on_headers(self, flags: int, stream: int, body: bytes, events: list[Event]) -> None:
        if self._headers is None:
            block = _strip_padding(body, flags)
            if flags & PRIORITY:
                block = block[_PRIORITY_BYTES:]
        else:
            first, before, begun = self._headers
            if stream != first:
                raise Http2Error("headers that go on in another stream")
            flags, block, self._headers = flags | before, begun + body, None
        if len(block) > MAX_LIST_BYTES:
            raise Http2Error(f"headers of more than {MAX_LIST_BYTES} bytes")
        if flags & END_HEADERS:
            self._on_response(stream, self._decoder.decode(block), events)
            if flags & END_STREAM and stream in self._streams:
                self._end(stream, events)
        else:
            self._headers = (stream, flags, block)

    def _on_response(self, stream: int, headers: list[Header], events: list[Event]) -> None:
        """Report a response's headers; ignore informational responses and trailers."""
        state = self._streams.get(stream)
        if state is None or state.has_response:
            return
        status = _status(headers)
        if status >= 200:  # 1xx is informational (RFC 9110 section 15.2)
            state.has_response = self._has_responded = True
            events.append(
                Answer(stream, status, [header for header in headers if header[0][:1] != b":"])
            )

    def _end(self, stream: int, events: list[Event]) -> None:
        if not self._streams.pop(stream).has_response:
            raise Http2Error("an answer without a status")
        events.append(End(stream))

    def _on_control(self, kind: int, body: bytes) -> None:
        """Handle WINDOW_UPDATE, PING and SETTINGS on stream 0.

        A WINDOW_UPDATE for another stream does not matter: a request's body is sent at once.
        """
        if len(self._outgoing) > MAX_WAITING_FRAMES:
            raise Http2Error("questions without end")
        if kind == WINDOW_UPDATE:
            self._bodies_bytes += Reader(body).u32()
        elif kind == PING:
            self._send(PING, body, ACK)
        elif kind == SETTINGS:
            if len(body) % _SETTING.size:
                raise Http2Error("settings of no whole number")
            settings = dict(_SETTING.iter_unpack(body))
            if self.max_streams is None:
                self.max_streams = _NO_LIMIT
            self.max_streams = settings.get(MAX_CONCURRENT_STREAMS, self.max_streams)
            self._body_bytes = settings.get(INITIAL_WINDOW_SIZE, self._body_bytes)
            if settings.get(HEADER_TABLE_SIZE, TABLE_BYTES) < TABLE_BYTES:
                # we do not use the table, but a server may insist on the update (4.3.1)
                self._table_change = NO_TABLE
            self._send(SETTINGS, flags=ACK)

    def _on_goaway(self, reader: Reader, events: list[Event]) -> None:
        """Handle GOAWAY: reset the streams that the server has not processed (6.8)."""
        self.is_leaving = True
        last = reader.u32() & _STREAM_ID_MASK
        code = reader.u32()
        if code == HTTP_1_1_REQUIRED or (code == PROTOCOL_ERROR and not self._has_responded):
            self.wants_http1 = True
        for stream in [number for number in self._streams if number > last]:
            del self._streams[stream]
            events.append(Reset(stream, code, is_refused=True))

    def _send_window_update(self, stream: int, size: int) -> None:
        self._send(WINDOW_UPDATE, _INTEGER.pack(size), stream=stream)

    def _send(self, kind: int, body: bytes = b"", flags: int = 0, stream: int = 0) -> None:
        size = len(body)
        self._outgoing.append(_HEAD.pack(size >> 16, size & 0xFFFF, kind, flags, stream) + body)


def _strip_padding(body: bytes, flags: int) -> bytes:
    if not flags & PADDED:
        return body
    reader = Reader(body)
    padding = reader.u8()
    return reader.take(reader.remaining - padding)


def _status(headers: list[Header]) -> int:
    text = next((value for name, value in headers if name == b":status"), b"")
    if len(text) != 3 or not text.isdigit():
        raise Http2Error("an answer without a status")
    return int(text)
