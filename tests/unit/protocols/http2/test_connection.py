"""One connection against a server of another implementation, and what that would never send."""

import h2.config
import h2.connection
import h2.events
import pytest
from h2.settings import SettingCodes

from ferrolb.protocols.codec import WireError
from ferrolb.protocols.http2 import Answer, ClientConnection, Data, End, Http2Error, Reset
from ferrolb.protocols.http2.connection import CONNECTION_WINDOW_BYTES, STREAM_WINDOW_BYTES

ASKED = [(b":method", b"GET"), (b":scheme", b"https"), (b":authority", b"a"), (b":path", b"/")]
OK = "88"
"""The block of headers that says `:status: 200`."""


class Pair:
    """A client, its server, and the bytes between them."""

    def __init__(self):
        self.client = ClientConnection()
        self.server = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False))
        self.server.initiate_connection()

    def pass_on(self):
        """Return what each side learns."""
        events = self.server.receive_data(self.client.bytes_to_send())
        return self.client.on_bytes(self.server.data_to_send()), events


@pytest.fixture
def pair():
    return Pair()


def frame(kind, flags=0, stream=0, body=""):
    content = bytes.fromhex(body)
    head = len(content).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big")
    return head + content


def test_headers_of_any_length_arrive_both_ways(pair):
    long = ("long", "x" * 40_000)
    stream = pair.client.ask([*ASKED, (b"long", b"x" * 40_000)])
    _, events = pair.pass_on()
    assert (b"long", b"x" * 40_000) in next(
        event.headers for event in events if isinstance(event, h2.events.RequestReceived)
    )
    pair.server.send_headers(stream, [(":status", "100")])
    pair.server.send_headers(stream, [(":status", "200"), long])
    pair.server.send_data(stream, b"a")
    pair.server.send_headers(stream, [("trailer", "x")], end_stream=True)
    answer, *rest = pair.pass_on()[0]
    assert answer == Answer(stream, 200, [(b"long", b"x" * 40_000)])
    assert rest == [Data(stream, b"a"), End(stream)]


def test_each_side_answers_the_pings_of_the_other(pair):
    pair.pass_on()
    pair.client.ping()
    pair.server.ping(b"12345678")
    assert any(isinstance(event, h2.events.PingReceived) for event in pair.pass_on()[1])
    assert any(isinstance(event, h2.events.PingAckReceived) for event in pair.pass_on()[1])


def test_there_is_room_for_as_many_streams_as_the_server_allows(pair):
    assert not pair.client.has_room()  # it has said nothing yet
    pair.server.update_settings({SettingCodes.MAX_CONCURRENT_STREAMS: 1})
    pair.pass_on()
    assert pair.client.has_room()
    stream = pair.client.ask(ASKED)
    assert not pair.client.has_room()
    pair.client.cancel(stream)
    assert pair.client.has_room()


def test_bodies_are_sent_as_far_as_there_is_room(pair):
    assert not pair.client.has_room(1)
    pair.pass_on()
    assert pair.client.has_room(65_535)
    assert not pair.client.has_room(65_536)
    stream = pair.client.ask(ASKED, b"x" * 40_000)
    assert not pair.client.has_room(40_000)
    events = pair.pass_on()[1]
    received = [each for each in events if isinstance(each, h2.events.DataReceived)]
    assert b"".join(each.data for each in received) == b"x" * 40_000
    assert isinstance(events[-1], h2.events.StreamEnded)
    pair.server.acknowledge_received_data(40_000, stream)
    pair.pass_on()
    assert pair.client.has_room(40_000)


def test_without_a_limit_there_is_always_room():
    client = ClientConnection()
    client.on_bytes(frame(4))
    assert client.has_room()


def test_a_server_that_remembers_fewer_headers_is_told_that_none_are_needed(pair):
    pair.server.update_settings({SettingCodes.HEADER_TABLE_SIZE: 0})
    pair.pass_on()
    pair.pass_on()
    for _ in range(2):
        pair.client.ask(ASKED)
        _, events = pair.pass_on()
        assert isinstance(events[0], h2.events.RequestReceived)


def test_no_stream_follows_the_one_with_the_last_number(pair):
    pair.pass_on()
    pair.client._next_stream = 2**31 - 1
    last = pair.client.ask(ASKED)
    assert not pair.client.has_room()
    assert pair.client.on_bytes(frame(1, 5, last, OK)) == [Answer(last, 200, []), End(last)]


def test_what_still_comes_of_a_cancelled_stream_is_passed_over(pair):
    first, second = pair.client.ask(ASKED), pair.client.ask(ASKED)
    pair.pass_on()
    pair.client.cancel(first)
    for stream in (first, second):
        # the second refers to what the first has had remembered
        pair.server.send_headers(stream, [(":status", "200"), ("name", "value")])
        pair.server.send_data(stream, b"a", end_stream=True)
    events, _ = pair.pass_on()
    assert events == [Answer(second, 200, [(b"name", b"value")]), Data(second, b"a"), End(second)]
    pair.client.on_read(second, 1)


def test_the_server_may_send_more_once_something_was_read(pair):
    stream = pair.client.ask(ASKED)
    pair.pass_on()
    pair.server.send_headers(stream, [(":status", "200")])
    assert pair.server.local_flow_control_window(stream) == STREAM_WINDOW_BYTES
    for _ in range(STREAM_WINDOW_BYTES // 16_384):
        pair.server.send_data(stream, bytes(16_384))
    events, _ = pair.pass_on()
    assert pair.server.local_flow_control_window(stream) == 0
    pair.client.on_read(stream, sum(len(each.data) for each in events[1:]))
    pair.pass_on()
    assert pair.server.local_flow_control_window(stream) == STREAM_WINDOW_BYTES


def test_an_answer_that_nobody_reads_takes_no_room_from_the_others(pair):
    pair.pass_on()
    for _ in range(2 * CONNECTION_WINDOW_BYTES // STREAM_WINDOW_BYTES):
        stream = pair.client.ask(ASKED)
        pair.pass_on()
        pair.server.send_headers(stream, [(":status", "200")])
        for _ in range(STREAM_WINDOW_BYTES // 16_384):
            pair.server.send_data(stream, bytes(16_384 - 256), pad_length=255)
        pair.pass_on()
        pair.pass_on()


def test_a_server_that_leaves_ends_only_what_it_has_not_looked_at(pair):
    first, second = pair.client.ask(ASKED), pair.client.ask(ASKED)
    pair.pass_on()
    leaving = frame(7, body="00000001 00000000")
    assert pair.client.on_bytes(leaving) == [Reset(second, 0, is_refused=True)]
    assert not pair.client.has_room()
    assert pair.client.on_bytes(frame(1, 4, first, OK)) == [Answer(first, 200, [])]


@pytest.mark.parametrize(("code", "is_refused"), [(7, True), (2, False)])
def test_a_stream_that_the_server_ends(pair, code, is_refused):
    stream = pair.client.ask(ASKED)
    pair.pass_on()
    pair.server.reset_stream(stream, code)
    assert pair.pass_on()[0] == [Reset(stream, code, is_refused)]


def test_headers_with_a_priority_and_unknown_frames():
    client = ClientConnection()
    stream = client.ask(ASKED)
    assert client.on_bytes(frame(0x42, 0, stream, "00")) == []
    block = f"01 0000000010 {OK} 00"  # padding, priority, headers, padding
    assert client.on_bytes(frame(1, 0x2C, stream, block)) == [Answer(stream, 200, [])]


@pytest.mark.parametrize(
    ("frames", "why"),
    [
        ([b"HTTP/1.1 400 Bad Request\r\n"], "a frame of"),
        ([frame(5, 4, 1, "00000002")], "nobody has asked for"),
        ([frame(9, 4, 1, OK)], "without a beginning"),
        ([frame(1, 0, 1, OK), frame(6, 0, 0, "00" * 8)], "do not go on"),
        ([frame(1, 0, 1, OK), frame(9, 4, 3, OK)], "in another stream"),
        ([frame(1, 0, 1, "00" * 16_000), *[frame(9, 0, 1, "00" * 16_000)] * 4], "more than 65536"),
        ([frame(1, 4, 1, "be")], "not valid HPACK"),
        ([frame(1, 4, 1, "4800")], "without a status"),
        ([frame(0, 1, 1, "00")], "without a status"),
        ([frame(1, 4, 1, OK), *[frame(0, 0, 1, "00" * 16_384)] * 65], "more data than"),
        ([frame(0, 8, 1, "05 00")], "bytes wanted"),
        ([frame(4, 0, 0, "00")], "no whole number"),
        ([frame(6, 0, 0, "00" * 8)] * 10_010, "without end"),
        ([frame(7, 0, 0, "00")], "4 bytes wanted"),
    ],
)
def test_a_server_that_breaks_the_protocol(frames, why):
    client = ClientConnection()
    client.ask(ASKED)
    with pytest.raises(WireError, match=why) as caught:
        client.on_bytes(b"".join(frames))
    assert isinstance(caught.value, Http2Error) or "wanted" in why


def test_the_client_refuses_push_and_offers_1_mib_a_stream_and_16_mib_in_all(pair):
    pair.pass_on()
    settings = pair.server.remote_settings
    assert (settings.enable_push, settings.initial_window_size) == (0, 2**20)
    assert pair.server.outbound_flow_control_window == 2**24


def test_a_streams_window_is_refilled_each_time_that_half_is_read():
    client = ClientConnection()
    stream = client.ask(ASKED)
    client.bytes_to_send()
    for _ in range(3):
        client.on_bytes(frame(0, 0, stream, "00" * 2**14) * 2**5)
        client.on_read(stream, 2**19 - 1)
        assert not client.has_bytes_to_send
        client.on_read(stream, 1)
        assert client.bytes_to_send() == frame(8, 0, stream, f"{2**19:08x}")


def test_a_frame_has_at_most_16384_bytes():
    """RFC 9113 section 4.2."""
    client = ClientConnection()
    assert client.on_bytes(frame(0, 0, 1, "00" * 16_384)) == []
    with pytest.raises(Http2Error, match="a frame of 16385"):
        client.on_bytes(frame(0, 0, 1, "00" * 16_385))


def test_a_server_learns_of_a_cancelled_request(pair):
    stream = pair.client.ask(ASKED)
    pair.client.cancel(stream)
    reset = pair.pass_on()[1][-1]
    assert (reset.stream_id, reset.error_code.name) == (stream, "CANCEL")


@pytest.mark.parametrize(
    ("frames", "wants_http1"),
    [
        pytest.param([frame(3, 0, 1, "0000000d")], True, id="reset: HTTP_1_1_REQUIRED"),
        pytest.param([frame(7, body="00000000 0000000d")], True, id="HTTP_1_1_REQUIRED"),
        pytest.param([frame(7, body="00000000 00000001")], True, id="PROTOCOL_ERROR"),
        pytest.param([frame(1, 4, 1, OK), frame(7, body="00000000 00000001")], False, id="later"),
        pytest.param([frame(7, body="00000000 00000000")], False, id="NO_ERROR"),
    ],
)
def test_which_errors_lead_back_to_http_1(frames, wants_http1):
    client = ClientConnection()
    client.ask(ASKED)
    data = frame(4) + b"".join(frames)
    *_, reset = (event for byte in data for event in client.on_bytes(bytes([byte])))
    assert (client.wants_http1, client.has_room(), reset.is_refused) == (wants_http1, False, True)
