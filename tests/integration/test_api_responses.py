"""Whatever a server sends, the client returns or raises `ApiError`, and its next request works.

Each response is written byte for byte to a real TLS connection, as HTTP/1.1 or as HTTP/2.
"""

import asyncio
import gzip
import os
import random
import re
import ssl
import zlib
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime

import hpack
import pytest
from hyperframe.frame import DataFrame, Frame, HeadersFrame, SettingsFrame
from tests.support.repetitions import IS_LONG, amount
from tests.support.tls import pem, serving, signed

from ferrolb.platform import kube
from ferrolb.platform.kube.api.client import MAX_OBJECT_BYTES
from ferrolb.platform.kube.login.access import Access

pytestmark = pytest.mark.anyio

PATH = kube.SERVICES.path("default")
BODY = b'{"code":1}\n'


async def watch(client, version="1"):
    options = kube.WatchOptions(resource_version=version, timeout_s=600, silence_s=600)
    async with client.stream_watch(PATH, options) as lines:
        return b"".join([line + b"\n" async for line in lines])


VERBS = {
    "watch": watch,
    "get": lambda client: client.get(PATH),
    "list": lambda client: client.list_page(PATH),
    "create": lambda client: client.create(PATH, {}),
    "update": lambda client: client.update(PATH, {}),
    "patch": lambda client: client.patch(PATH, {}),
    "delete": lambda client: client.delete(PATH),
}


def verbs(draw):
    """Return all verbs in the long profile; otherwise one, and half of the time the watch."""
    return list(VERBS) if IS_LONG else [draw.choice(["watch"] * 5 + list(VERBS))]


async def read_request(reader, writer):
    """Read a whole request; return whether it came by HTTP/2."""
    head = await reader.readuntil(b"\r\n\r\n")
    if not head.startswith(b"PRI"):
        length = re.search(rb"(?i)content-length: (\d+)", head)
        await reader.readexactly(int(length[1]) if length else 0)
        return False
    await reader.readuntil(b"SM\r\n\r\n")
    writer.write(SettingsFrame().serialize())
    while True:
        frame, length = Frame.parse_frame_header(await reader.readexactly(9))
        await reader.readexactly(length)
        if "END_STREAM" in frame.flags:
            return True


class Server:
    """Answers each connection's first request with `response`, and then calls `ending`."""

    def __init__(self, protocol, certificate):
        self.certificate = certificate
        self.is_http2 = protocol == "h2"
        self.response, self.ending, self.access = b"", None, None
        self.connections = set()

    def encode(self, status, body=BODY, headers=(), *, is_http2=None):
        if self.is_http2 if is_http2 is None else is_http2:
            block = hpack.Encoder().encode([(":status", str(status)), *headers])
            frames = [HeadersFrame(1, block, flags=["END_HEADERS"])]
            frames += [DataFrame(1, body[at : at + 16384]) for at in range(0, len(body), 16384)]
            frames[-1].flags.add("END_STREAM")
            return b"".join(frame.serialize() for frame in frames)
        if status == 200:  # as the API server frames it; the others are a balancer's
            framing = b"transfer-encoding:chunked\r\n\r\n%x\r\n%b\r\n0\r\n\r\n" % (len(body), body)
        else:
            framing = b"content-length:%d\r\n\r\n%b" % (len(body), body)
        lines = b"".join(b"%b:%b\r\n" % header for header in headers)
        return b"HTTP/1.1 %d \r\n%b%b" % (status, lines, framing)

    async def serve(self, reader, writer):
        self.connections.add(asyncio.current_task())
        with suppress(OSError, asyncio.IncompleteReadError):
            is_http2 = await read_request(reader, writer)
            writer.write(
                self.encode(200, is_http2=is_http2) if self.response is None else self.response
            )
            if self.ending:
                self.ending(writer)
                await reader.read()
        writer.close()
        with suppress(OSError):
            await writer.wait_closed()

    @asynccontextmanager
    async def client(self, **settings):
        try:
            async with kube.ApiClient(self.access, kube.ClientSettings(**settings)) as client:
                yield client
        finally:
            await asyncio.gather(*self.connections)
            self.connections.clear()

    async def ask(self, verb, response, *, then_recover=False):
        """Return a request's body or its `ApiError`."""
        self.response = response
        async with self.client() as client:
            found = await outcome(VERBS[verb](client))
            assert (client.server_time or datetime.now(UTC)).utcoffset() is not None
            if then_recover:  # the first request may still meet the closed connection
                self.response = self.ending = None
                assert await outcome(client.get(PATH)) == BODY or await client.get(PATH) == BODY
        return found


async def outcome(request):
    try:
        return await request
    except kube.ApiError as error:
        return error


@pytest.fixture(params=["http/1.1", "h2"])
async def server(request, tmp_path):
    shown = signed("127.0.0.1")
    server = Server(request.param, pem(shown[0]))
    context = serving(shown, tmp_path)
    context.set_alpn_protocols([request.param, "http/1.1"])
    trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trust.load_verify_locations(cadata=server.certificate.decode())
    async with await asyncio.start_server(server.serve, "127.0.0.1", 0, ssl=context) as listener:
        port = listener.sockets[0].getsockname()[1]
        server.access = Access(server=f"https://127.0.0.1:{port}", tls=trust)
        yield server


@pytest.mark.parametrize("status", [200, 503, *([401, 404, 410, 429] if IS_LONG else [])])
async def test_a_response_that_is_cut_anywhere_is_a_failed_request(server, status):
    draw, whole = random.Random(status), server.encode(status)
    for verb in VERBS:
        found = await server.ask(verb, whole)
        assert found == BODY if status == 200 else found.code == status
    for size in range(len(whole)):
        for verb in verbs(draw):
            found = await server.ask(verb, whole[:size], then_recover=IS_LONG)
            assert isinstance(found, kube.UnreachableError), (verb, whole[:size], found)


def damaged(data, draw):
    for _ in range(draw.randint(1, 3)):
        at = draw.randrange(len(data))
        data = data[:at] + draw.randbytes(draw.randrange(3)) + data[at + draw.randrange(3) :]
    return data


async def test_damaged_and_wrongly_compressed_responses(server):
    draw, packed = random.Random(1), gzip.compress(BODY, mtime=0)
    for _ in range(amount(60, long=2000)):
        body = draw.choice([BODY, packed, packed[:20], damaged(packed, draw), zlib.compress(BODY)])
        coding = draw.choice([b"identity", b"gzip", b"gzip", b"deflate", b"br", b"gzip," * 99])
        status = draw.choice([100, 101, 200, 200, 200, 204, 304, 401, 403, 429, 503, 999])
        response = server.encode(status, body, [(b"content-encoding", coding)])
        response = draw.choice([response, damaged(response, draw)])
        found = await server.ask(draw.choice(verbs(draw)), response, then_recover=True)
        assert not isinstance(found, kube.LoginError), response


ODD = {
    "time without a zone": (503, BODY, (b"date", b"Thu, 01 Jan 2026 00:00:00 -0000")),
    "endless year": (503, BODY, (b"date", b"Thu, 01 Jan 99999999999999999999 00:00:00 GMT")),
    "endless wait": (429, BODY, (b"retry-after", b"9" * 400)),
    "endless wait in the Status": (429, b'{"details":{"retryAfterSeconds":1e300}}'),
    "nested Status": (503, b'{"a":' * 10_000),
    "cookie": (503, BODY, (b"set-cookie", b"a=\xff")),
    "redirect": (302, BODY, (b"location", b"https:x")),
    "redirect to a bad name": (302, BODY, (b"location", b"//xn--/")),
}


@pytest.mark.parametrize("name", ODD)
async def test_odd_content_of_a_refusal(server, name):
    status, body, *headers = ODD[name]
    for verb in verbs(random.Random(name)):
        found = await server.ask(verb, server.encode(status, body, headers), then_recover=True)
        assert not isinstance(found, kube.LoginError)
        assert 0 <= found.retry_after_s <= 300


@pytest.mark.parametrize("status", [200, 503])
async def test_a_damaged_tls_record_inside_the_body(server, status):
    record = b"\x17\x03\x03\x00\x20" + bytes(32)
    server.ending = lambda writer: os.write(writer.get_extra_info("socket").fileno(), record)
    for verb in VERBS:
        for size in (5, -8):
            found = await server.ask(verb, server.encode(status)[:size])
            assert type(found) is kube.UnreachableError, (verb, found)


async def test_unfinished_503_body_times_out(server):
    server.response, server.ending = server.encode(503)[:-1], lambda _: None
    async with server.client(request_timeout_s=0.3) as client:
        assert isinstance(await outcome(watch(client)), kube.UnreachableError)


async def test_a_body_that_inflates_beyond_the_limit(server):
    packed = gzip.compress(bytes(MAX_OBJECT_BYTES + 1))
    found = await server.ask("watch", server.encode(503, packed, [(b"content-encoding", b"gzip")]))
    assert "larger than 32 MiB" in found.message


async def test_a_version_or_page_token_that_fits_no_url(server):
    async with server.client() as client:
        page = client.list_page(PATH, kube.ListOptions(continue_from="x" * 70_000))
        write = client.update(kube.SERVICES.path("default", "x" * 70_000), {})
        found = [await outcome(one) for one in (page, write, watch(client, "1" * 70_000))]
    assert set(map(type, found)) == {kube.BadAnswerError}
